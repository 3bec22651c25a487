/** With rights on, an operator gets the keys of kept shards by typing what kvorum prints. */
import assert from 'node:assert/strict';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { silentLog } from '@kvorum/server/internal/env/silent-log.js';
import { hasWarning } from '@kvorum/server/internal/env/warnings.js';
import type { RightsStore } from '@kvorum/server/internal/rights/rights-store.js';
import { addUser, enable, tokenOf } from '@kvorum/server/internal/rights/testing/closed-node.js';
import { startCluster } from '@kvorum/server/internal/testing/cluster.js';
import { misreadPut } from '@kvorum/server/internal/testing/misread.js';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { run } from '../testing/run.js';

const WAIT_MS = 60_000;

test('the keys of two shards that were set aside can be loaded, and a later repair gets a folder of its own', async (t) => {
  let rights: RightsStore | undefined;
  // Node 1 alone has the value `Wrong`.
  const misread = (_: number, entry: Uint8Array) =>
    (Buffer.from(entry).includes('wrong') && misreadPut(entry, 0x20)) || entry;
  let keptShards = 0;
  const warn = (line: string): void => {
    if (line.startsWith('set a replica aside')) keptShards += 1;
  };
  const options = {
    log: { ...silentLog, warn },
    clientAddress: '127.0.0.1:0',
    heartbeatMs: 100,
    electionTimeoutMs: 1_000,
  };
  const cluster = await startCluster(3, options, (id) => ({
    comparison: { entries: 5, ms: 200 },
    ...(id === 1 && { misread, inspect: (_, store) => void (rights = store) }),
  }));
  t.after(() => cluster.close());
  const node = cluster.nodes.get(1) ?? assert.fail();
  await node.ready(WAIT_MS);
  await node.cluster.keyspaces.create('orders', { shards: 4 });
  assert.ok(rights !== undefined);
  await addUser(rights, 'root');
  await enable(rights);
  const env = { KVORUM_ENDPOINTS: cluster.nodes.get(2)?.clientAddress ?? '', KVORUM_AUTH_TOKEN: tokenOf('root') };
  const kvorum = async (line: string): Promise<string> => {
    const { code, out, err } = await run(line.split(' '), { env });
    assert.ok(code === 0 || line === 'health', `${line}: ${out}${err}`);
    return out;
  };
  const outvote = async (key: string): Promise<void> => {
    const before = keptShards;
    await kvorum(`put ${key} wrong --keyspace orders`);
    await waitFor(() => keptShards > before || undefined, `the repair of ${key}`, { timeoutMs: WAIT_MS });
  };
  const file = join(await temporaryDirectory(), 'saved');
  const saveCommands = async () =>
    [...(await kvorum('health')).matchAll(/kvorum (recover --save FILE --data-dir \S+)\./g)].map(([, line = '']) =>
      line.replace('FILE', file).replace('DIR_OF_NODE_1', cluster.dataDir(1)),
    );

  // Each of these keys is in another shard.
  await outvote('a');
  await outvote('b');
  const [save = '', ...more] = await saveCommands();
  assert.deepEqual(more, []);
  const printed = await kvorum(save);
  await outvote('c');
  await kvorum(
    /^ +kvorum (keyspace restore .* kept-orders --allow-missing)$/m.exec(printed)?.[1] ?? assert.fail(printed),
  );
  for (const key of ['a', 'b']) {
    // The log has the right value, and the store may have the other one.
    assert.match(await kvorum(`get ${key} --keyspace kept-orders`), /^wrong/i);
    assert.equal((await kvorum(`get ${key} --keyspace orders`)).trim(), 'wrong');
  }
  assert.equal((await kvorum('export --keyspace kept-orders')).match(/wrong/gi)?.length, 2);

  const [, later = ''] = await saveCommands();
  await rm(save.split(' ').at(-1) ?? '', { recursive: true });
  await rm(file);
  assert.match(await kvorum(later), /kept-orders/);
  await rm(later.split(' ').at(-1) ?? '', { recursive: true });
  await waitFor(() => !hasWarning(node.status(), 'DATA_KEPT') || undefined, 'the end of the warning', {
    timeoutMs: WAIT_MS,
  });
});
