// Tests the adapters with the real libraries, and their examples, in a folder outside the repository with the packed kvorum.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { cpSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { after, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { startNode } from 'kvorum';
import { npmCommand, run, tool } from '../scripts/lib/run.mjs';
import { isOfAdapter, snippetsOf } from '../test/docs/snippets.mjs';

/** Each adapter is assigned to the type that its library declares. */
const TYPED = `
import session from 'express-session';
import { Keyv, type KeyvStoreAdapter } from 'keyv';
import { connect } from 'kvorum/client';
import { kvorumStore } from 'kvorum/express-session';
import { KeyvKvorum } from 'kvorum/keyv';
import kvorumDriver from 'kvorum/unstorage';
import { createStorage, type Driver } from 'unstorage';

const client = await connect(process.argv[2]);
const adapter: KeyvStoreAdapter = new KeyvKvorum(client);
const driver: Driver = kvorumDriver({ kv: client });
const store: session.Store = kvorumStore(session, client);
const keyv = new Keyv({ store: adapter, namespace: 'a' });
const storage = createStorage({ driver });
await keyv.set('b', { c: [1] });
await storage.setItem('b', { c: [2] });
const cookie = new session.Cookie();
await new Promise((resolve) => store.set('b', { cookie }, resolve));
const kept = await new Promise<boolean>((resolve) => store.get('b', (_, found) => resolve(found?.cookie.path === '/')));
console.log(JSON.stringify([await keyv.get('b'), await storage.getItem('b'), kept]));
await client.close();
`;
const TSCONFIG = {
  compilerOptions: { target: 'es2023', module: 'nodenext', strict: true, skipLibCheck: true, types: ['node'] },
  files: ['typed.ts'],
};

const folder = dirname(fileURLToPath(import.meta.url));
const application = mkdtempSync(join(tmpdir(), 'kvorum-example-'));
after(() => rmSync(application, { recursive: true, force: true }));

/** Undefined, or why npm could not install the packages. */
async function install(...packages) {
  writeFileSync(join(application, 'package.json'), '{ "private": true, "type": "module" }');
  const packed = await run(process.execPath, [join(folder, '..', 'scripts', 'pack.mjs')]);
  const [, path] = /npm install "?(.*\.tgz)/.exec(packed.output) ?? assert.fail(packed.output);
  const file = join(application, basename(path));
  renameSync(path, file);
  const { command, prefix } = npmCommand();
  const quick = ['--prefer-offline', '--ignore-scripts', '--no-audit', '--no-fund', '--fetch-retries=0'];
  const args = [...prefix, 'install', ...quick, file, ...packages];
  const { code, output } = await run(command, args, { cwd: application });
  return code === 0 ? undefined : `npm can't install ${packages.join(', ')}: ${output.trim().split('\n')[0]}`;
}

const skip = await install(
  'express@5',
  'express-session@1',
  'express-rate-limit@8',
  'keyv@5',
  'unstorage@1',
  '@types/express-session@1',
);

test('adapters with their libraries', { skip }, async (t) => {
  const node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  t.after(() => node.close());
  const address = node.clientAddress;
  const main = (name) => {
    cpSync(join(folder, name), join(application, name), { recursive: true });
    return join(application, name, 'main.mjs');
  };

  await t.test('the adapters match the types of the libraries, and work', async () => {
    writeFileSync(join(application, 'typed.ts'), TYPED);
    writeFileSync(join(application, 'tsconfig.json'), JSON.stringify(TSCONFIG));
    const compiled = await run(process.execPath, [tool('typescript', 'bin', 'tsc'), '-p', application]);
    assert.equal(compiled.output, '');
    const { output } = await run(process.execPath, [join(application, 'typed.js'), address]);
    assert.equal(output, '[{"c":[1]},{"c":[2]},true]\n');
  });

  await t.test('the adapters of docs/recipes.md run as pasted, without environment variables', async () => {
    const listen = ".listen(0, '127.0.0.1', function () { console.log(`http://127.0.0.1:${this.address().port}`); })";
    const answers = [];
    for (const { heading, code } of snippetsOf('recipes').filter(isOfAdapter)) {
      const file = join(application, `snippet-${heading}.mjs`);
      writeFileSync(file, code.replace('localhost:2379', address).replace('.listen(8080)', listen));
      const child = spawn(process.execPath, [file], { env: {}, stdio: ['ignore', 'pipe', 'inherit'] });
      t.after(() => child.kill('SIGKILL'));
      const { value: line } = await createInterface({ input: child.stdout })[Symbol.asyncIterator]().next();
      answers.push(code.includes('.listen(') ? await (await fetch(line)).text() : line);
    }
    assert.deepEqual(answers, ['{ age: 41 }', '1', 'hello', '{ age: 41 }']);
  });

  await t.test('cache: the second process has the result of the first', async () => {
    const answers = [];
    for (const _ of [1, 2]) answers.push((await run(process.execPath, [main('cache'), 'Rome', address])).output);
    const [degrees] = /^\d+/.exec(answers[0]) ?? assert.fail(answers[0]);
    const sources = ['the slow service', 'the cache'];
    assert.deepEqual(
      answers,
      sources.map((source) => `${degrees} degrees in Rome, says ${source}\n`),
    );
  });

  await t.test('express sessions: two processes share sessions', async () => {
    const urls = [];
    for (const _ of [1, 2]) {
      const child = spawn(process.execPath, [main('express-sessions'), '0', address], {
        stdio: ['ignore', 'pipe', 'inherit'],
      });
      t.after(() => child.kill('SIGKILL'));
      urls.push((await createInterface({ input: child.stdout })[Symbol.asyncIterator]().next()).value);
    }
    const first = await fetch(urls[0]);
    const [cookie] = first.headers.get('set-cookie').split(';');
    const answers = [await first.text()];
    for (const path of [urls[1], urls[0], `${urls[1]}/logout`, urls[0]]) {
      answers.push(await (await fetch(path, { headers: { cookie } })).text());
    }
    assert.deepEqual(answers, ['visit 1\n', 'visit 2\n', 'visit 3\n', 'bye\n', 'visit 1\n']);
  });
});
