/** For the tests of examples/python/kvorum.py: a node in memory, two proxies that stand for nodes, and programs. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { startNode } from 'kvorum';
import { waitFor } from '../../packages/grpc/dist/node/testing/wait-for.js';
import { FaultyProxy } from './faulty-proxy.mjs';
import { PYTHON, pythonEnvironment } from './python.mjs';

const PRELUDE = `
import json, os, sys, threading, time
import kvorum
kv = kvorum.Client()
def attempt(call):
    try:
        return call()
    except kvorum.Error as error:
        return f"{error.code} {error.may_have_happened}"
`;

export const until = (probe, what) => waitFor(probe, what, { timeoutMs: 30_000, pollMs: 20 });

/** `python(code)` starts a program that knows the proxies `first` and `second`, in this order. */
export async function startRig(t) {
  const node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  const proxies = [await FaultyProxy.start(node.clientAddress), await FaultyProxy.start(node.clientAddress)];
  t.after(() => {
    for (const proxy of proxies) proxy.close();
    return node.close();
  });
  const [first, second] = proxies;
  const python = (code) => startPython(t, code, { KVORUM_ENDPOINTS: `${first.address},${second.address}` });
  const setAll = (state) => {
    for (const proxy of proxies) proxy.set(state);
  };
  return { node, first, second, python, setAll };
}

/** Starts a program that has the client `kv`, and ends it with the test. `attempt(call)` turns an error into text. */
function startPython(t, code, variables) {
  const child = spawn(PYTHON, ['-c', PRELUDE + code], { env: pythonEnvironment(variables) });
  t.after(() => child.kill('SIGKILL'));
  const closed = once(child, 'close');
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const program = {
    child,
    log: '',
    closed,
    async line() {
      const { value } = await lines.next();
      return value ?? assert.fail(`Python has ended with ${(await closed).join()}:\n${program.log}`);
    },
    /** Answers an `input()`. */
    enter: (text = '') => child.stdin.write(`${text}\n`),
    /** Resolves with the remaining lines, when it has ended with code 0. */
    async rest() {
      const rest = await Array.fromAsync(lines);
      assert.deepEqual(await closed, [0, null], program.log);
      return rest;
    },
    stop(signal = 'SIGTERM') {
      child.kill(signal);
      return program.rest();
    },
  };
  child.stderr.setEncoding('utf8').on('data', (text) => (program.log += text));
  return program;
}
