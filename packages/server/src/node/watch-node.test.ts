import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { TestEventSource } from '../api/http/testing/event-source.js';
import type { Server } from './server.js';
import { startServer } from './start.js';
import { temporaryDirectory } from '../testing/temporary-directory.js';

async function start(t: TestContext): Promise<{ readonly node: Server; readonly port: number }> {
  const node = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  t.after(() => node.close());
  await node.ready();
  return { node, port: Number(node.clientAddress?.split(':').at(-1)) };
}

test('an EventSource on a complete node sees every write once, over connections that are lost at any time', async (t) => {
  const { node, port } = await start(t);
  const source = new TestEventSource(port, '/kv/?watch&prefix=w/');
  await source.until(() => source.types.length > 0);
  const wanted: string[] = [];
  for (let round = 0; round < 30; round += 1) {
    const writes = Array.from({ length: 10 }, async (_, at) => {
      const key = `w/${at}`;
      const { revision } = await node.put(key, `${round}`);
      wanted.push(`put ${key}=${round}@${revision}`);
      await node.put(`other/${at}`, 'not wanted');
    });
    source.drop();
    await source.until(() => source.state === 'connecting');
    source.reconnect();
    await source.until(() => source.state === 'open');
    await Promise.all(writes);
  }
  await source.until(() => source.events.length >= wanted.length);
  const revisionOf = (event: string): number => Number(event.split('@')[1]);
  assert.deepEqual(
    source.events,
    wanted.toSorted((a, b) => revisionOf(a) - revisionOf(b)),
  );
  source.drop();
});

test('an EventSource whose missed events were compacted gets the compact revision', async (t) => {
  const { node, port } = await start(t);
  const source = new TestEventSource(port, '/kv/k?watch');
  await source.until(() => source.types.length > 0);
  await node.put('k', '1');
  await source.until(() => source.events.length === 1);
  source.drop();
  await source.until(() => source.state === 'connecting');
  for (const value of ['2', '3', '4']) await node.put('k', value);
  await node.kv.compact(5);
  source.reconnect();
  await source.until(() => source.types.includes('compacted') && source.state === 'connecting');
  assert.deepEqual(JSON.parse(source.messages.at(-1)?.data ?? ''), {
    error: {
      code: 'COMPACTED',
      message: 'the watch cannot continue, because the history before revision 5 was deleted by compaction',
      field: 'Last-Event-ID',
      compactRevision: 5,
    },
  });
  source.reconnect();
  await source.until(() => source.state === 'closed');
  assert.equal(source.status, 204);
});

test('a stopping node ends its EventSources with STOPPED', async (t) => {
  const { node, port } = await start(t);
  const source = new TestEventSource(port, '/kv/?watch');
  await source.until(() => source.types.length > 0);
  const startMs = performance.now();
  await node.close();
  assert.ok(performance.now() - startMs < 4_000, 'the drain time was not used up');
  await source.until(() => source.state === 'connecting');
  assert.deepEqual(source.types, ['progress', 'failure']);
  assert.match(source.messages.at(-1)?.data ?? '', /"code":"STOPPED"/);
});

test('a watch of unchanged keys continues after a compaction and a restart of its node', async (t) => {
  const dataDir = await temporaryDirectory();
  const begin = async (clientAddress: string): Promise<Server> => {
    const node = await startServer({ dataDir, clientAddress });
    t.after(() => node.close());
    await node.ready();
    return node;
  };
  const first = await begin('127.0.0.1:0');
  const address = first.clientAddress ?? '';
  const source = new TestEventSource(Number(address.split(':').at(-1)), '/kv/?watch&prefix=quiet/');
  await source.until(() => source.types.length > 0);
  let revision = 0;
  for (const value of ['1', '2', '3']) ({ revision } = await first.put('busy', value));
  assert.deepEqual(await first.kv.compact(revision), { revision, compactRevision: revision });
  await first.close();
  await source.until(() => source.state === 'connecting');
  const second = await begin(address);
  source.reconnect();
  await source.until(() => source.state === 'open');
  await second.put('quiet/a', '1');
  await source.until(() => source.events.length > 0);
  assert.deepEqual(source.events, [`put quiet/a=1@${revision + 1}`]);
  source.drop();
});
