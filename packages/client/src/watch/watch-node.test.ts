/** Watches on a real node. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startServer } from '@kvorum/server';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { ClientError } from '../base/errors.js';
import { connect } from '../connect.js';
import type { WatchEvent } from './watch-types.js';

test('a watch of a real node: new changes, old changes, and compacted ones', async (t) => {
  const node = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  t.after(() => node.close());
  const client = await connect(node.status().clientAddress ?? '');
  t.after(() => client.close());
  const { revision } = await client.set('a/1', 'one');

  const now = client.watch({ prefix: 'a/', prevKv: true });
  assert.equal(await now.started(), revision + 1);
  await client.set('b/1', 'other');
  await client.set('a/1', 'two');
  await client.delete('a/1');
  const seen: unknown[] = [];
  /** Programs can name the type: `event.type` tells TypeScript whether there is a value. */
  const valueOf = (event: WatchEvent): string | undefined => (event.type === 'put' ? event.kv.text() : event.kv);
  for await (const event of now.events()) {
    seen.push([event.type, event.revision - revision, valueOf(event), event.prevKv?.text()]);
    if (seen.length === 2) break;
  }
  assert.deepEqual(seen, [
    ['put', 2, 'two', 'one'],
    ['delete', 3, undefined, 'two'],
  ]);

  const before = client.watch({ start: 'a', end: 'c', fromRevision: revision });
  const { value: first } = await before.next();
  assert.deepEqual(
    [first?.revision, first?.events.map(({ revision: at }) => at - revision)],
    [revision + 3, [0, 1, 2, 3]],
  );

  await node.kv.compact(revision + 2);
  const gone = client.watch({ fromRevision: revision });
  await assert.rejects(
    gone.next(),
    (error) => error instanceof ClientError && error.code === 'COMPACTED' && error.compactRevision === revision + 2,
  );

  const waiting = assert.rejects(before.next(), (error) => error instanceof ClientError && error.code === 'CANCELLED');
  await client.close();
  await waiting;
});

test('a watch without changes survives a compaction and a restart of its node', async (t) => {
  const dataDir = await temporaryDirectory();
  const first = await startServer({ dataDir, clientAddress: '127.0.0.1:0' });
  t.after(() => first.close());
  const { clientAddress = '' } = first.status();
  const client = await connect(clientAddress);
  t.after(() => client.close());
  const watch = client.watch({ prefix: 'quiet/' });
  await watch.started();
  const quiet = watch.next();
  let revision = 0;
  for (const value of ['1', '2', '3']) ({ revision } = await client.set('busy', value));
  await first.kv.compact(revision);
  await first.close();
  const second = await startServer({ dataDir, clientAddress });
  t.after(() => second.close());
  await client.set('quiet/a', '1');
  assert.equal((await quiet).value?.revision, revision + 1);
  await client.close();
});

test("more watches than fit on a connection all begin, and don't block other calls", async (t) => {
  const node = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  t.after(() => node.close());
  const client = await connect(node.clientAddress);
  t.after(() => client.close());
  const connections = async (): Promise<string | undefined> =>
    /^kvorum_grpc_open_connections (\d+)$/m.exec(await node.metricsText())?.[1];
  const watches = Array.from({ length: 300 }, (_, at) => client.watch({ key: `k${at}` }));
  await Promise.all(watches.map((watch) => watch.started()));
  assert.equal(await connections(), '3');
  await client.set('k299', 'one');
  assert.equal((await watches[299]?.next())?.value?.events[0]?.kv?.text(), 'one');
  await Promise.all(watches.map((watch) => watch.close()));
  assert.equal((await client.get('k299'))?.text(), 'one');
});
