/** A real node that the users shop and blog share. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { Agent, get } from 'node:http';
import { connect as connectHttp2 } from 'node:http2';
import type { TestContext } from 'node:test';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { type StartOptions, startServer } from '@kvorum/server';
import { addUser, enable, tokenOf } from '@kvorum/server/internal/rights/testing/closed-node.js';
import type { RightsStore } from '@kvorum/server/internal/rights/rights-store.js';
import type { ShardLoop } from '@kvorum/server/internal/shard/shard-loop.js';
import { run } from './run.js';

export async function start(t: TestContext, options: StartOptions = {}, ca?: string) {
  let inner: [ShardLoop, RightsStore] | undefined;
  const ports = { clientAddress: '127.0.0.1:0', peerAddress: '127.0.0.1:0' };
  const node = await startServer(
    { storage: 'memory', ...ports, ...options },
    { inspect: (...all) => void (inner = all) },
  );
  t.after(() => node.close());
  await node.ready();
  const [loop, rights] = inner ?? assert.fail();
  for (const user of ['shop', 'blog']) await addUser(rights, user, ['readwrite', ''], 'observe');
  await rights.change({ kind: 'setPassword', user: 'shop', passwordHash: 'of no password' });
  await addUser(rights, 'root');
  await enable(rights);
  const url = `${ca === undefined ? 'http' : 'https'}://${node.clientAddress}`;
  const kvorum = (line: string, user = 'root') =>
    run([...line.split(' '), ...(ca === undefined ? [] : ['--ca', ca])], {
      env: { KVORUM_ENDPOINTS: url, KVORUM_AUTH_TOKEN: tokenOf(user) },
    });
  const cleanUp = async (count: number) => {
    const { out } = await kvorum('health --json');
    const [, largest, commands = ''] =
      /largest user is shop, with (\d+)\. [^:]+: ([^"]+)/.exec(out) ?? assert.fail(out);
    assert.equal(Number(largest), count);
    for (const command of commands.split(' && '))
      assert.equal((await kvorum(command.replace('kvorum ', ''))).code, 0, command);
    await waitFor(() => node.status().warnings.length === 0 || undefined, 'the warnings to end');
  };
  return { node, loop, rights, url, kvorum, cleanUp };
}

/** Both resolve with the status, and leave their new connection open. */
export function overHttp1(url: string, path: string, user: string): Promise<number | undefined> {
  const options = { agent: new Agent({ keepAlive: true }), headers: { authorization: tokenOf(user) } };
  return new Promise((resolve, reject) => {
    get(url + path, options, (answer) => resolve(answer.resume().statusCode)).on('error', reject);
  });
}

export async function overHttp2(url: string, path: string, user: string, ca?: string): Promise<number | undefined> {
  const session = connectHttp2(url, { ca: ca && (await readFile(ca)) }).on('error', () => undefined);
  const [headers] = await once(session.request({ ':path': path, authorization: tokenOf(user) }).resume(), 'response');
  return headers[':status'];
}
