/**
 * The client and the command on Windows. main.mjs runs this file in a folder with the installed package. The node is in
 * memory, because Wine's file system says little about that of Windows.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { after, test } from 'node:test';
import { startNode } from 'kvorum';
import { connect } from 'kvorum/client';

const node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0' });
const client = await connect(node.clientAddress);
after(() => client.close().then(() => node.close()));

const isWine = 'WINEPREFIX' in process.env;

mkdirSync('jobs');
writeFileSync('print.cjs', 'console.log(JSON.stringify(process.argv.slice(2)))');
// Passes its arguments on, as npm.cmd does.
writeFileSync('jobs/print.cmd', `@"${process.execPath}" print.cjs %*\r\n`);

function start(...args) {
  const env = { ...process.env, KVORUM_ENDPOINTS: node.clientAddress };
  let child;
  const ended = new Promise((resolve) => {
    const onEnd = (_error, out, err) => resolve({ code: child.exitCode, out, err });
    child = execFile(process.execPath, ['node_modules/kvorum/lib/bin.js', ...args], { env }, onEnd);
  });
  return { child, ended };
}

async function kvorum(...args) {
  const { code, out, err } = await start(...args).ended;
  assert.equal(code, 0, err);
  return out.trim();
}

test(`the client writes, watches, locks and takes a job, with Node.js ${process.version}`, async () => {
  assert.equal(process.platform, 'win32');
  const large = 'é'.repeat(200_000);
  const { revision } = await client.set('large', large);
  for await (const { kv } of client.watch({ key: 'large', fromRevision: revision }).events()) {
    assert.equal(kv.text(), large);
    break;
  }
  await (await client.lock('a')).release();
  await client.queue('jobs').add('job');
  await (await client.queue('jobs').take()).done();
});

test('put, export, import and get', async () => {
  await kvorum('put', 'greeting', 'grüß dich');
  await kvorum('export', 'greeting', '--output', 'jobs\\keys.jsonl');
  await client.delete('greeting');
  await kvorum('import', 'jobs\\keys.jsonl');
  assert.equal(await kvorum('get', 'greeting'), 'grüß dich');
});

test('backup', async () => {
  await kvorum('backup', 'jobs\\kvorum.backup');
  await kvorum('backup', 'verify', 'jobs\\kvorum.backup');
});

test('lock passes spaces, quotes and the signs of the shell to a .cmd file', async () => {
  const args = ['a b', '', 'folder\\', 'a&b', 'a | b', '>c', '(^)', 'say "hi"', "it's", '"&mkdir made&"'];
  assert.equal(await kvorum('lock', 'a', '--', 'jobs\\print.cmd', ...args), JSON.stringify(args));
});

test('the name of a .cmd file can have a space', { skip: isWine && "Wine's cmd.exe cuts it there" }, async () => {
  copyFileSync('jobs/print.cmd', 'my job.cmd');
  assert.equal(await kvorum('lock', 'a', '--', 'my job.cmd', 'a'), '["a"]');
});

test('an argument that a .cmd file would run or change is refused, but another program gets it', async () => {
  const args = ['a\n&mkdir made', '%OS%'];
  for (const arg of args) {
    const { code, err } = await start('lock', 'a', '--', 'jobs/print', arg).ended;
    assert.deepEqual([code, existsSync('made')], [2, false]);
    assert.match(err, /cannot run jobs\/print: a batch file/);
  }
  assert.equal(await kvorum('lock', 'a', '--', process.execPath, 'print.cjs', ...args), JSON.stringify(args));
});

test('lock finds a .cmd file without its extension, and ends with its exit code', async () => {
  writeFileSync('fail.cmd', '@exit 7\r\n');
  assert.equal((await start('lock', 'a', '--', 'fail').ended).code, 7);
  const { code, err } = await start('lock', 'a', '--', 'absent').ended;
  assert.equal(code, 2);
  assert.match(err, /cannot run absent: no such file/);
});

test('watch runs a .cmd file', async () => {
  const { revision } = await client.set('changed', '1');
  const flags = ['--from-revision', `${revision}`, '--limit', '1'];
  assert.match(await kvorum('watch', 'changed', ...flags, '--', 'jobs/print', 'a&b'), /\["a&b"\]$/);
});

test('a lost lock ends a .cmd file, and the program that it has started', async (t) => {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.after(() => server.close());
  writeFileSync('wait.cjs', `require('node:net').connect(${server.address().port}, '127.0.0.1').resume()`);
  writeFileSync('wait.cmd', `@"${process.execPath}" wait.cjs\r\n`);
  const { child } = start('lock', 'lost', '--', 'wait.cmd');
  const [socket] = await once(server, 'connection');
  t.after(() => socket.destroy());
  // The connection of a killed process is reset.
  const closed = new Promise((resolve) => socket.on('error', resolve).on('close', resolve).resume());
  const exited = once(child, 'exit');
  await client.deletePrefix('locks/lost/');
  assert.deepEqual(await exited, [1, null]);
  if (isWine) t.diagnostic("not checked for that program: Wine's taskkill has no /t");
  else await closed;
});
