/**
 * Writes test/fixtures/chains.json.gz: the keys of jobs that were replaced while a worker held them, after that worker has
 * crashed. Run it for a new format, after `npm run build`.
 */
import { testNode } from '../packages/server/dist/embedded/test-node.js';
import { writeFixture } from './lib/fixtures.mjs';

const kv = await testNode();
const program = kv.prefix('');
const queue = program.queue('q');
const replace = (id) => queue.add(`${id}: new`, { id, replace: true });
const held = {};
for (const id of ['done', 'cleared', 'dropped', 'waiting']) {
  await queue.add(`${id}: old`, { id });
  held[id] = await queue.take();
}
await replace('done');
await (await queue.take()).done();
await replace('cleared');
await queue.clear('waiting');
await replace('dropped');
await held.dropped.retry();
await replace('waiting');
await program.close();
await kv.advance('1m');
writeFixture(
  'chains',
  (await kv.list().toArray()).map((row) => [row.keyText(), row.text()]),
);
await kv.close();
