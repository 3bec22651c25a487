/**
 * Writes test/fixtures/groups.json.gz: the keys of jobs in groups, with a moved head, parked jobs, options and a dead
 * letter. Run it for a new format, after `npm run build`.
 */
import { testNode } from '../packages/server/dist/embedded/test-node.js';
import { writeFixture } from './lib/fixtures.mjs';

const kv = await testNode();
const queue = kv.queue('q');
await queue.addMany(['a1', 'a2', 'a3'], { group: 'tenant/a', id: (value) => `id/${String(value)}`, attempts: 7 });
await (await queue.take()).bury('no');
await queue.addMany(['b1', 'b2'], { group: 'b%' });
writeFixture(
  'groups',
  (await kv.list().toArray()).map((row) => [row.keyText(), row.text()]),
);
await kv.close();
