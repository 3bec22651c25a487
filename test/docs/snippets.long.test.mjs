/**
 * The snippets of the pages for applications run as pasted: each on an empty node, without environment variables.
 * examples/adapters.long.test.mjs runs those of the adapters, scripts/docs-examples.long.test.mjs the tests, and a
 * scene the one for TLS.
 */
import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { transformSync } from 'esbuild';
import { startNode } from 'kvorum';
import { connect } from 'kvorum/client';
import { readmeApplication } from '../../scripts/lib/readme.mjs';
import { root } from '../../scripts/lib/root.mjs';
import { run } from '../../scripts/lib/run.mjs';
import { PATH } from '../kubernetes/lib/requirements.mjs';
import { commandLines } from './command-lines.mjs';
import { isOfAdapter, snippetsOf } from './snippets.mjs';

/** What the snippets under these headings print. The others print nothing. */
const PRINTED = {
  'The client': ['hello'],
  'Order of calls': ['1234'],
  'Keys that expire, and leases': ['others may take over'],
  Watches: ['put jobs/1 print'],
  Mirrors: ['3', 'prices/tea 3'],
  'Sharded keyspaces': ['{ann}/logins', '{ann}/name', '{ann}/online'],
  Elections: ['only one program does this'],
  'Shared settings': ['maxItems 10 20', '20'],
  Queues: ['sent to ann@example.org'],
  Alerting: ['queue_oldest_waiting_seconds{queue="emails"} 0'],
  'Repeating jobs': ['nightly', 'refresh'],
  'Results and progress': ['49'],
  'Limiting the rate': ['sent to +15550100'],
  'A node in your process': ['hello'],
  'Whether to try again': ['sold out'],
};

const folder = mkdtempSync(join(tmpdir(), 'kvorum-snippets-'));
after(() => rmSync(folder, { recursive: true }));
mkdirSync(join(folder, 'node_modules'));
symlinkSync(root, join(folder, 'node_modules', 'kvorum'), 'junction');
symlinkSync(join(root, 'node_modules', 'zod'), join(folder, 'node_modules', 'zod'), 'junction');

const sections = new Map();
for (const { heading, code } of ['client', 'recipes', 'queues', 'embedding', 'errors'].flatMap(snippetsOf)) {
  if (['TLS', 'Testing your code', 'Socket.IO'].includes(heading) || isOfAdapter({ code })) continue;
  sections.set(heading, [...(sections.get(heading) ?? []), code]);
}
let files = 0;

for (const [heading, snippets] of sections) {
  test(`the snippets of "${heading}" run`, async (t) => {
    const node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0' });
    const kv = await connect(node.clientAddress);
    t.after(() => kv.close().then(() => node.close()));
    // These sections tell the reader to create their keyspace.
    if (heading === 'Keyspaces') await node.cluster.keyspaces.create('sessions');
    if (heading === 'Sharded keyspaces') await node.cluster.keyspaces.create('users', { shards: 16 });

    const printed = [];
    const process = Object.assign(new EventEmitter(), { env: {} });
    const log = (...words) => {
      printed.push(words.join(' '));
      // A program that runs until it is stopped has now shown that it works.
      process.emit('SIGTERM');
    };
    globalThis.given = { kv, process, console: { log } };
    for (const snippet of snippets) {
      const code = snippet
        .replace('localhost:2379', node.clientAddress)
        .replace("'./data'", JSON.stringify(join(folder, 'data')));
      const given = `const { console, process, ${code.includes('const kv =') ? '' : 'kv'} } = globalThis.given;`;
      const file = join(folder, `${++files}.mjs`);
      writeFileSync(file, transformSync(`${given}\n${code}`, { loader: 'ts' }).code);
      await import(pathToFileURL(file));
    }
    assert.deepEqual(printed, PRINTED[heading] ?? []);
  });
}

test("the README's etcdctl reads what its program has written", async (t) => {
  const env = { PATH };
  if ((await run('etcdctl', ['version'], { env })).code !== 0) return t.skip('needs etcdctl');
  const node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  t.after(() => node.close());
  const written = await run(process.execPath, [
    '--input-type=module',
    '-e',
    readmeApplication(() => node.clientAddress),
  ]);
  assert.equal(written.code, 0, written.output);
  const { command } = commandLines().find(({ name }) => name.startsWith('README: etcdctl'));
  const [program, ...args] = command.replace('localhost:30080', node.clientAddress).split(' ');
  assert.equal((await run(program, args, { env })).output, 'greeting\nhello\n');
});
