/**
 * Writes test/fixtures/endings.json.gz: the keys of jobs that have failed, lost their result or were cancelled, as rows of
 * key, value and ttl. Run it for a new format, after `npm run build`.
 */
import { testNode } from '../packages/server/dist/embedded/test-node.js';
import { writeFixture } from './lib/fixtures.mjs';

/** The stack of a real error would name the folders of this machine. */
const errorOf = (message) =>
  Object.assign(new Error(message), { stack: `Error: ${message}\n    at charge (shop.js:7:3)` });

const kv = await testNode();
const queue = kv.queue('q');
const producer = kv.queue('q', { attempts: 2, backoff: '1h' });

await queue.add('dropped', { id: 'dropped/1' });
const stop = new AbortController();
const working = queue.work(() => 'x'.repeat(2 ** 20), { keep: '1h', signal: stop.signal, onError: () => stop.abort() });
await working;

await producer.add('old', { id: 'plain/1' });
await (await queue.take()).bury(errorOf('no money'));
await producer.add('old in a group', { id: 'grouped/1', group: 'tenant/a' });
await (await queue.take()).bury('no card');

await producer.add('in a backoff', { id: 'failed/1' });
await (await queue.take()).retry({ delay: '1h', error: errorOf('no answer') });

await queue.addMany(['cancelled', 'next'], { group: 'tenant/b', id: (value) => `${String(value)}/1` });
const program = kv.prefix('');
await program.queue('q').take();
await queue.remove('cancelled/1', { force: true });
await program.close({ timeoutMs: 0 });
await kv.advance('1m');

await producer.add('new', { id: 'plain/1' });
await queue.add('new in a group', { id: 'grouped/1', group: 'tenant/a' });

const rows = await kv.getMany((await kv.list().toArray()).map((row) => row.key));
writeFixture(
  'endings',
  rows.map((row) => [row.keyText(), row.text(), row.ttlMs ?? null]),
);
await kv.close();
