import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { freePorts } from '../packages/server/dist/testing/free-ports.js';
import { root } from './lib/root.mjs';

/** Starts a demo of one node in its own process group, without a terminal; resolves when it is ready. */
async function start(context, clone = root) {
  const dir = mkdtempSync(join(tmpdir(), 'kvorum-start-'));
  const [port] = await freePorts(12);
  const ports = ['--port', port, '--peer-port', port + 4, '--gossip-port', port + 8].map(String);
  const args = [join(clone, 'scripts', 'start.mjs'), '--dir', join(dir, 'demo'), '--nodes', '1', ...ports];
  const child = spawn(process.execPath, args, { detached: true, stdio: ['ignore', 'pipe', 'inherit'] });
  const ended = once(child, 'close');
  const { pid } = child;
  assert.ok(pid !== undefined, 'it was not started');
  context.after(async () => {
    if (child.exitCode === null) process.kill(-pid, 'SIGKILL');
    await ended;
    rmSync(dir, { recursive: true, force: true });
  });
  const demo = { pid, port, out: '', ended };
  await new Promise((resolve, reject) => {
    child.stdout.setEncoding('utf8').on('data', (chunk) => {
      demo.out += chunk;
      if (demo.out.includes('Ctrl-C stops all nodes')) resolve();
    });
    ended.then(() => reject(new Error(`it ended early: ${demo.out}`)), reject);
  });
  return demo;
}

for (const [whom, sign] of [
  ['the whole process group', -1],
  ['the script alone', 1],
]) {
  test(`npm start without a terminal: one SIGINT to ${whom} drains the nodes`, async (context) => {
    const demo = await start(context);
    process.kill(sign * demo.pid, 'SIGINT');
    assert.deepEqual(await demo.ended, [0, null]);
    assert.match(demo.out, /stopping all nodes/);
    assert.doesNotMatch(demo.out, / ended/);
  });
}

/** A clone with installed packages and compiled code, but without what other commands have built. */
function cloneWithoutLib(context) {
  const clone = mkdtempSync(join(tmpdir(), 'kvorum-clone-'));
  context.after(() => rmSync(clone, { recursive: true, force: true }));
  for (const name of [
    'packages',
    'scripts',
    'package.json',
    'package-lock.json',
    'tsconfig.json',
    'tsconfig.base.json',
  ])
    cpSync(join(root, name), join(clone, name), { recursive: true, preserveTimestamps: true });
  const modules = join(clone, 'node_modules');
  mkdirSync(join(modules, '@kvorum'), { recursive: true });
  for (const name of readdirSync(join(root, 'node_modules')).filter((entry) => entry !== '@kvorum'))
    symlinkSync(join(root, 'node_modules', name), join(modules, name));
  for (const name of readdirSync(join(clone, 'packages')))
    symlinkSync(join(clone, 'packages', name), join(modules, '@kvorum', name));
  return clone;
}

test('npm start in a fresh clone has the dashboard', async (context) => {
  const { port } = await start(context, cloneWithoutLib(context));
  const page = await fetch(`http://127.0.0.1:${port}/ui/`);
  assert.equal(page.status, 200);
  assert.match(await page.text(), /<script type="module" src="main-\w+\.js"/);
});
