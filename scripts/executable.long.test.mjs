// Runs the executable with no `node` on the PATH and no usable folder for temporary files.
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, mkdirSync, readFileSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { freePorts } from '../packages/server/dist/testing/free-ports.js';
import { makeScratch } from '../test/cluster/lib/scratch.mjs';
import { executable } from '../test/lib/executable.mjs';
import { requireSoon } from '../test/lib/until.mjs';
import { root } from './lib/root.mjs';
import { version } from './lib/version.mjs';

const cwd = makeScratch();
const env = { PATH: join(cwd, 'bin'), HOME: cwd, TMPDIR: '/nonexistent' };
const file = join(cwd, 'installed');
const write = (name, content) => writeFileSync(join(cwd, name), content);
after(() => rmSync(cwd, { recursive: true }));

function run(words, more = {}) {
  return spawnSync('kvorum', words, { cwd, env: { ...env, ...more }, encoding: 'utf8', timeout: 60_000 });
}

/** The output of a command that must succeed. */
function kvorum(line, more) {
  const { status, stdout, stderr } = run(line.split(' '), more);
  assert.equal(status, 0, `kvorum ${line}\n${stderr}`);
  assert.doesNotMatch(stderr, /Warning/);
  return stdout;
}

/** Starts a command that ends with the test. */
function start(t, line) {
  const child = spawn('kvorum', line.split(' '), { cwd, env });
  const ended = once(child, 'close');
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (bytes) => (output += bytes));
  const stop = (signal = 'SIGINT') => {
    child.kill(signal);
    return ended;
  };
  t.after(() => stop());
  const prints = (pattern) =>
    requireSoon(() => pattern.exec(output), pattern, { timeoutMs: 90_000 }).catch((error) =>
      assert.fail(`${error}\n${output}`),
    );
  return { prints, stop, ended };
}

describe('the executable', { skip: process.platform !== 'linux' && 'needs Linux' }, () => {
  before(async () => {
    copyFileSync(await executable(), file);
    mkdirSync(env.PATH);
    symlinkSync(file, join(env.PATH, 'kvorum'));
    // LMDB's loader looks for this file beside a `node`. In a shared folder, anybody could put one there.
    const planted = `prebuilds/linux-${process.arch}`;
    mkdirSync(join(cwd, planted), { recursive: true });
    write(`${planted}/node.napi.glibc.node`, 'not the file in the archive');
  });

  test('says what it contains, and has the licence of each locked dependency', () => {
    const runtime = `Node.js ${process.versions.node}`;
    for (const word of ['--version', '-v', 'version'])
      assert.equal(kvorum(word), `${version} (${runtime}, linux-${process.arch}; --licenses lists the libraries)\n`);
    const [, ...parts] = kvorum('--licenses').split(/^==== (.+) ====\n\n/m);
    const textOf = (title) => parts[parts.findIndex((part) => part.startsWith(title)) + 1];
    assert.match(textOf(runtime), /^Node\.js is licensed.*- V8, located at/s);
    assert.match(textOf('LICENSE'), /Apache License/);
    const { packages } = JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8'));
    const listed = textOf('Packages')
      .trim()
      .split('\n')
      .map((line) => line.split(' '));
    for (const [path, itsVersion] of listed) {
      assert.deepEqual([path, packages[path].version, packages[path].dev], [path, itsVersion, undefined]);
      // A package with only native files belongs to the package that loads them.
      const owner = path.replace(/@([\w-]+)\/\1-linux-\w+$/, '$1');
      assert.ok(
        parts.some((part) => part.toLowerCase().startsWith(`${owner}/licen`)),
        `no licence of ${path}`,
      );
    }
    for (const name of Object.keys(packages[''].dependencies))
      assert.ok(
        listed.some(([path]) => path === `node_modules/${name}`),
        name,
      );
  });

  test('takes no flag of Node.js and runs no script, but follows NODE_OPTIONS', () => {
    write('preload.mjs', 'console.log("preloaded")');
    for (const word of ['--inspect', '-e', '--node-options=--inspect', join(cwd, 'preload.mjs')])
      assert.match(run([word]).stderr, /^kvorum: unknown (option|command) /);
    assert.match(kvorum('-v', { NODE_OPTIONS: '--import ./preload.mjs' }), /^preloaded\n/);
    assert.match(run(['get', 'a', '--wrong'], { npm_command: 'run' }).stderr, /: kvorum get --help/);
  });

  test('has the commands of the package, and makes certificates', () => {
    const ofPackage = spawnSync(process.execPath, [join(root, 'lib/bin.js'), 'completion', 'bash'], { env });
    assert.equal(kvorum('completion bash'), String(ofPackage.stdout));
    kvorum('certs create --node node-1=127.0.0.1');
    assert.match(readFileSync(join(cwd, 'certs/node-1.crt'), 'utf8'), /BEGIN CERTIFICATE/);
  });

  test('runs the demo with its dashboard, a worker and an import', async (t) => {
    const [port] = await freePorts(9);
    const demo = start(t, `demo --port ${port} --peer-port ${port + 3} --gossip-port ${port + 6}`);
    await demo.prints(/Ctrl-C/);
    const at = `-e 127.0.0.1:${port}`;
    const page = await (await fetch(`http://127.0.0.1:${port}/ui/`)).text();
    const names = page.match(/[\w-]+\.(js|css|svg)(?=")/g);
    assert.equal(names.length, 3);
    for (const name of names) {
      const served = await (await fetch(`http://127.0.0.1:${port}/ui/${name}`)).text();
      assert.equal(served, readFileSync(join(root, 'lib/ui', name), 'utf8'));
    }
    kvorum('demo kill leader');
    kvorum('demo start');
    write('keys.csv', 'key,value\ngreeting,hello\n');
    kvorum(`import keys.csv ${at}`);
    const worker = start(t, `queue work greetings --keep 1m ${at} -- kvorum get greeting ${at}`);
    const { id } = JSON.parse(kvorum(`queue add greetings 1 --json ${at}`));
    assert.match(kvorum(`queue result greetings ${id} --wait 1m ${at}`), /hello/);
    assert.deepEqual(
      [await worker.stop(), await demo.stop()],
      [
        [0, null],
        [0, null],
      ],
    );
  });

  test('serves while its file is replaced, and finds out that a store crashes LMDB', async (t) => {
    const serve = 'serve --data-dir data --client-address 127.0.0.1:0 --peer-address 127.0.0.1:0 --log-format pretty';
    const node = start(t, serve);
    const [, address] = await node.prints(/is ready: (\S+?),/);
    const lines = Array.from({ length: 200 }, (_, n) => `key-${n},${`value-${n}.`.padEnd(500, 'x')}\n`);
    write('many.csv', `key,value\n${lines.join('')}`);
    kvorum(`import many.csv -e ${address}`);
    renameSync(file, `${file}.old`);
    write('installed', 'another version');
    assert.match(await (await fetch(`${address}/ui/`)).text(), /<html/);
    assert.deepEqual(await node.stop(), [0, null]);
    renameSync(`${file}.old`, file);

    const store = 'data/shards/shard-1/store-1/data.mdb';
    const bytes = readFileSync(join(cwd, store));
    for (let at; (at = bytes.indexOf('value-100.')) >= 0;) bytes.fill(0, at - (at % 4096), at - (at % 4096) + 4096);
    write(store, bytes);
    assert.equal(run(serve.split(' ')).signal, 'SIGABRT');
    const { status, stderr } = run(serve.split(' '));
    assert.match(stderr, /store-1 is damaged: the check that reads the whole store crashed with SIGABRT/);
    assert.equal(status, 6);
  });
});
