/** A new cluster of fixed peers with a missing node: every status names it, with the reason. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { silentLog } from '../env/silent-log.js';
import { startServer } from './start.js';
import { freePorts } from '../testing/free-ports.js';
import { silentPort } from '../testing/silent-port.js';

const small = { storage: 'memory', clientAddress: '127.0.0.1:0', connectTimeoutMs: 200 } as const;
const at = (port = 0): string => `127.0.0.1:${port}`;

test('health, readiness, status and log name the node that a new cluster waits for', async (t) => {
  const [closed, foreign, ...ports] = await freePorts(8);
  const unknownPeer = await startServer({ ...small, nodeId: 3, peers: { 3: at(foreign), 9: at(closed) } });
  t.after(() => unknownPeer.close());
  const check = async (what: string, third: string, why: string): Promise<void> => {
    const peers = { 1: at(ports.pop()), 2: at(ports.pop()), 3: third };
    const lines: string[] = [];
    const log = { ...silentLog, warn: (line: string) => void lines.push(line) };
    const nodes = await Promise.all([1, 2].map((nodeId) => startServer({ ...small, nodeId, peers, log })));
    t.after(() => Promise.all(nodes.map((node) => node.close())));
    const [node = assert.fail()] = nodes;
    const names = new RegExp(`node 3 \\(${third}.*${why}`);
    const named = (texts: readonly string[]) => texts.some((text) => names.test(text)) || undefined;
    await waitFor(() => named(node.status().warnings), `its status, ${what}`);
    const { status, warnings } = await node.cluster.health();
    assert.deepEqual([status, warnings.length], ['down', 1], what);
    assert.match(warnings.join(), names, what);
    const ready = await fetch(`http://${node.clientAddress}/readyz`);
    assert.equal(ready.status, 503);
    assert.match(await ready.text(), names, what);
    await assert.rejects(node.ready(100), names);
    await waitFor(() => named(lines), `its log, ${what}`);
  };
  const silent = await silentPort(t);
  await Promise.all([
    check('nobody listens', at(closed), 'connection refused'),
    check('packets are dropped', at(silent), 'no answer'),
    check('a node of another cluster', at(foreign), 'cluster'),
  ]);
});
