import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { freePorts } from '@kvorum/server/internal/testing/free-ports.js';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { exitCodes } from '../exit-codes.js';
import { isAlive, PROCESS_WAIT, script, signalGroup, startDemo } from '../testing/demo-process.js';
import { run } from '../testing/run.js';

async function demoArgs(): Promise<{ dir: string; port: number; args: string[] }> {
  const dir = join(await temporaryDirectory(), 'demo');
  const [port = 0] = await freePorts(12);
  const ports = ['--port', `${port}`, '--peer-port', `${port + 4}`, '--gossip-port', `${port + 8}`];
  return { dir, port, args: ['--dir', dir, ...ports] };
}

async function read(url: string): Promise<string> {
  return (await fetch(url)).text();
}

test('a demo: run its commands, kill the leader, restart it, remove a node, Ctrl-C, and the data remains', async (context) => {
  const { dir, port, args } = await demoArgs();
  const demo = startDemo(context, args);
  await demo.printed(/NODE +ROLE +URL +PID\n( +[123] +(leader|follower) +http:\S+ +\d+\n){3}/);
  await demo.printed(/Ctrl-C stops all nodes.+keyspace users is ready/s);
  assert.ok(!demo.out().includes('\u001b'), 'plain lines without a terminal');
  const curls = demo.out().matchAll(/^ {2}curl (?:-X (\w+) )?(\S+\/kv\/\S+)(?: -d (\S+))?$/gm);
  const answers = [];
  for (const [, method = 'GET', url = '', body = null] of curls) {
    const response = await fetch(url, { method, body });
    answers.push(`${method} ${response.status} ${await response.text()}`);
  }
  assert.deepEqual(answers, ['PUT 200 ', 'GET 200 world', 'DELETE 200 ']);
  assert.equal(await read(`http://127.0.0.1:${port}/Set/hello/world`), "Set key 'hello' to value 'world'\n");
  assert.equal(await read(`http://127.0.0.1:${port + 2}/Get/hello`), 'world');

  const second = await run(['demo', ...args]);
  assert.equal(second.code, exitCodes.cannotStart.code);
  assert.match(second.err, /a demo already runs in .* \(process \d+\)/);

  const killed = await run(['demo', 'kill', 'leader', '--dir', dir, '--json']);
  assert.equal(killed.code, 0, killed.err);
  const { node } = JSON.parse(killed.out);
  await demo.printed(new RegExp(`\\d\\d:\\d\\d:\\d\\d {2}node ${node} was killed\\n`));
  await demo.printed(/node \d is leader \(term \d+\)\n/);
  const again = await run(['demo', 'kill', `${node}`, '--dir', dir]);
  assert.deepEqual([again.code, again.err], [1, `kvorum: node ${node} is not running\n`]);
  assert.equal((await run(['demo', 'start', `${node}`, '--dir', dir])).out, `node ${node} started\n`);
  await demo.printed(new RegExp(`node ${node} caught up\n`));
  assert.equal((await run(['demo', 'kill', '4', '--dir', dir])).code, exitCodes.usage.code);

  const added = await run(['demo', 'add', '--dir', dir]);
  assert.deepEqual([added.out, added.err], [`node 4 joined, at http://127.0.0.1:${port + 3}\n`, '']);
  await demo.printed(/node 4 is a learner\n/);
  await demo.printed(/node 4 has 6 of its 6 replicas of keyspaces \([\d.]+ KiB\)\n/);
  assert.equal(await read(`http://127.0.0.1:${port + 3}/Get/hello`), 'world');

  // Not earlier: after 30 s it counts as dead, and the new node would get all of its replicas.
  assert.equal((await run(['demo', 'stop', '2', '--dir', dir])).out, 'node 2 stopped\n');
  await demo.printed(/node 2 stopped\n/);
  const removed = await run(['remove', '2', '-e', `127.0.0.1:${port}`]);
  assert.equal(removed.out, 'node 2 was removed\n', removed.err);
  assert.equal((await run(['demo', 'start', '2', '--dir', dir])).code, 0);
  await demo.printed(/node 2 has joined again as node 5\n/);
  assert.equal((await run(['demo', 'stop', '5', '--dir', dir])).out, 'node 5 stopped\n');

  assert.equal((await run(['demo', 'start', '--dir', dir])).out, 'node 5 started\n');
  assert.equal((await run(['demo', 'start', '--dir', dir])).out, 'all nodes are running\n');

  const env = { KVORUM_ENDPOINTS: `${port},${port + 2}`, KVORUM_USER: 'root', KVORUM_PASSWORD: 'secret' };
  assert.equal((await run(['auth', 'enable'], { env, stdin: 'secret' })).err, '');
  assert.equal((await run(['demo', 'stop', '5', '--dir', dir])).out, 'node 5 stopped\n');
  assert.equal((await run(['demo', 'start', '--dir', dir])).out, 'node 5 started\n');
  await demo.printed(/node 5 stopped\n.*node 5 stopped\n.*node 5 caught up\n/s);
  assert.equal((await run(['auth', 'disable'], { env })).err, '');

  signalGroup(demo.pid, 'SIGINT');
  // npm passes on a signal that the terminal has already sent. This one differs, or the system might merge the two.
  process.kill(demo.pid, 'SIGTERM');
  await demo.printed(/stopping all nodes/);
  assert.equal(await demo.ended, exitCodes.ok.code, demo.err());
  assert.ok(!demo.out().includes(' ended'), 'the nodes drained');

  assert.equal((await run(['demo', ...args, '--nodes', '5'])).code, exitCodes.usage.code);
  const next = startDemo(context, ['--dir', dir]);
  await next.printed(new RegExp(`^Starting 4 nodes on ports ${port} to ${port + 3}, as last time .*\n`));
  await next.printed(/NODE +ROLE +URL +PID\n( +[1534] +\w+ +http:\S+ +\d+\n){4}/);
  await next.printed(/Ctrl-C stops all nodes/);
  assert.equal(await read(`http://127.0.0.1:${port + 1}/Get/hello`), 'world');
  const left = await run(['leave', '4', '-e', `127.0.0.1:${port}`]);
  assert.equal(left.code, 0, left.err);
  await next.printed(/node 4 ended: it was removed from the cluster\n/);
  signalGroup(next.pid, 'SIGTERM');
  assert.equal(await next.ended, 0);
  assert.match(next.out(), /node 5 started\n/);
  assert.ok(!next.out().includes('node 2'), next.out());
});

test('printed commands work if any node is down, and if too many are, the error says what to do', async (context) => {
  const { dir, args } = await demoArgs();
  const demo = startDemo(context, args);
  await demo.printed(/Ctrl-C stops all nodes.+ in a browser/s);
  const printed = demo.out().match(/(?<=^ {2}kvorum ).+$/gm) ?? [];
  const wordsOf = (start: string): string[] =>
    printed.find((line) => line.startsWith(start))?.split(' ') ?? assert.fail(`${start} in ${demo.out()}`);
  const startLine = wordsOf(`demo --dir ${dir} start`);
  const killLine = wordsOf(`demo --dir ${dir} kill leader`);
  const [, killed] = /^node (\d) was killed\n$/.exec((await run(killLine)).out) ?? assert.fail();
  assert.match((await run(wordsOf('put '))).out, /^ok/);
  assert.equal((await run(wordsOf('get '))).out, 'world');
  assert.equal((await run(wordsOf('get user/'))).out, '{"name":"User 7","email":"user7@example.com"}');
  assert.match((await run(wordsOf('keyspace locate '))).out, /^slot \d+, in shard \d .* on nodes 1, 2 and 3/);
  assert.match((await run(wordsOf('keyspace describe '))).out, /^keyspace users: degraded, 8 shards/);
  assert.equal((await run(startLine)).out, `node ${killed} started\n`);
  for (const _ of [1, 2]) assert.match((await run(killLine)).out, /^node \d was killed\n$/, 'after an election');
  const refused = await run(killLine);
  const hint = `Start the nodes with: kvorum demo --dir ${dir} start`;
  assert.equal(refused.err, `kvorum: no leader: 2 of 3 nodes are down; start at least 1 of them\n  ${hint}\n`);
  const { code, out } = await run([...startLine, '--json']);
  assert.deepEqual([code, JSON.parse(out).nodes.length], [0, 2], out);
});

test('a demo adds one node at a time, says how to start its nodes, and keeps the port of its dashboard', async (context) => {
  const { dir, port, args } = await demoArgs();
  const demo = startDemo(context, [...args, '--nodes', '1']);
  const [, dashboard] = await demo.printed(/Dashboard: (\S+)\n/);
  const adds = await Promise.all([1, 2].map(() => run(['demo', 'add', '--dir', dir])));
  assert.deepEqual(adds.map(({ out, err }) => out + err).sort(), [
    'kvorum: another node is being added; wait until it has joined\n',
    `node 2 joined, at http://127.0.0.1:${port + 1}\n`,
  ]);
  assert.match((await run(['demo', 'add', '--dir', dir])).out, /^node 3 joined/);
  for (const node of ['1', '2', '3']) await run(['demo', 'kill', node, '--dir', dir]);
  const [, line = ''] = await demo.printed(/node 3 was killed\n\S+ {2}all nodes are down\. .*: kvorum (.*)\n/);
  assert.equal((await run(line.split(' '))).code, 0);
  signalGroup(demo.pid, 'SIGINT');
  await demo.ended;
  assert.equal(demo.out().match(/all nodes are down/g)?.length, 1);
  const next = startDemo(context, ['--dir', dir]);
  assert.equal((await next.printed(/Dashboard: (\S+)\n/))[1], dashboard);
});

test('the directory of an earlier version still works with its fixed nodes, and says so', async (context) => {
  const { dir, port, args } = await demoArgs();
  await mkdir(dir);
  await writeFile(join(dir, 'demo.json'), `{"format":1,"nodes":3,"peerPort":${port + 4}}\n`);
  const demo = startDemo(context, args);
  await demo.printed(
    /earlier version, with a fixed set of nodes.*\n.*start over \(this deletes the data\): .* --fresh/,
  );
  await demo.printed(/Ctrl-C stops all nodes/);
  assert.ok(!demo.out().includes('demo add'));
  assert.equal(await read(`http://127.0.0.1:${port}/Set/hello/world`), "Set key 'hello' to value 'world'\n");
  const added = await run(['demo', 'add', '--dir', dir]);
  assert.match(added.err, /cannot add nodes: .*\n {2}Start over with: kvorum demo --fresh/);
  signalGroup(demo.pid, 'SIGINT');
  assert.equal(await demo.ended, 0);
  assert.match(await readFile(join(dir, 'demo.json'), 'utf8'), /"format":1,"nodes":3/);
});

test('if the supervisor is killed, its nodes end, and the next demo can start', async (context) => {
  const { dir, args } = await demoArgs();
  const demo = startDemo(context, [...args, '--json', '--nodes', '2']);
  await demo.printed(/"event":"ready".*\n/);
  const ready = demo
    .out()
    .split('\n')
    .find((line) => line.includes('"event":"ready"'));
  const pids: number[] = JSON.parse(ready ?? '').nodes.map(({ pid }: { pid: number }) => pid);
  assert.equal(pids.filter(isAlive).length, 2);
  process.kill(demo.pid, 'SIGKILL');
  await demo.ended;
  await waitFor(() => !pids.some(isAlive), 'the nodes to end', PROCESS_WAIT);
  assert.ok(existsSync(join(dir, 'control')) || process.platform === 'win32', 'what it left');
  const gone = await run(['demo', 'kill', '1', '--dir', dir]);
  assert.equal(gone.code, exitCodes.failed.code);
  assert.match(gone.err, /no demo runs in .*\n {2}Start a demo with: kvorum demo/);
  const next = startDemo(context, [...args, '--fresh', '--nodes', '1']);
  await next.printed(/Ctrl-C stops all nodes/);
  process.kill(next.pid, 'SIGINT');
  assert.equal(await next.ended, 0);
});

test('a node that got SIGTERM is still part of the next start', {
  skip: process.platform === 'win32',
}, async (context) => {
  const { dir, args } = await demoArgs();
  const demo = startDemo(context, [...args, '--json', '--nodes', '1']);
  const [, node = ''] = await demo.printed(/"event":"ready".*"pid":(\d+)/);
  process.kill(Number(node), 'SIGTERM');
  await demo.printed(/"event":"ended","node":1,"exitCode":0,"message":"see /);
  process.kill(demo.pid, 'SIGINT');
  assert.equal(await demo.ended, 0);
  const next = startDemo(context, ['--dir', dir]);
  await next.printed(/node 1 is leader/);
  process.kill(next.pid, 'SIGINT');
  assert.equal(await next.ended, 0);
});

test('SIGTERM for npx ends the demo', { skip: process.platform === 'win32' }, async (context) => {
  const { args } = await demoArgs();
  // As npx does, in a shell that does not pass on signals.
  const command = ['-c', '"$0" "$@"; exit', process.execPath, script, 'demo', '--nodes', '1', ...args];
  const env = { ...process.env, npm_lifecycle_event: 'npx' };
  const shell = spawn('sh', command, { detached: true, stdio: ['ignore', 'pipe', 'inherit'], env });
  context.after(() => signalGroup(shell.pid ?? assert.fail(), 'SIGKILL'));
  let out = '';
  shell.stdout.setEncoding('utf8').on('data', (chunk: string) => (out += chunk));
  // 'close' fires only after the demo has closed its output, too.
  const ended = once(shell, 'close');
  await waitFor(() => out.includes('Ctrl-C stops all nodes'), 'the demo to start', PROCESS_WAIT);
  shell.kill();
  await ended;
  assert.match(out, /node 1 stopped\n$/);
});

test('exit 130: a second Ctrl-C kills a node that hangs', async (context) => {
  const { args } = await demoArgs();
  const demo = startDemo(context, [...args, '--json', '--nodes', '1']);
  const [, node = ''] = await demo.printed(/"event":"ready".*"pid":(\d+)/);
  process.kill(Number(node), 'SIGSTOP');
  await waitFor(
    () => {
      // One more signal could reach the demo while it exits, and replace its exit code.
      if (!isAlive(Number(node))) return true;
      signalGroup(demo.pid, 'SIGINT');
      return false;
    },
    'the node to be killed',
    PROCESS_WAIT,
  );
  assert.equal(await demo.ended, exitCodes.interrupted.code);
});

test('exit 3: an error about a port in use names its number, purpose and option', async () => {
  const { dir, port, args } = await demoArgs();
  for (const [offset, words] of [
    [1, 'HTTP port of node 2'],
    [6, 'peer port of node 3'],
    [8, 'gossip port of node 1'],
  ] as const) {
    const server = createServer();
    await new Promise<void>((resolve) => server.listen(port + offset, '127.0.0.1', resolve));
    const { code, err } = await run(['demo', ...args]);
    await new Promise((resolve) => server.close(resolve));
    assert.equal(code, exitCodes.cannotStart.code);
    assert.ok(err.startsWith(`kvorum: port ${port + offset} (${words}) is in use`), err);
    assert.match(err, offset === 1 ? /--port/ : offset === 6 ? /--peer-port/ : /--gossip-port/);
    assert.ok(!existsSync(dir), 'a refused demo leaves no folder');
  }
});

test('invalid ports are refused', async () => {
  const dir = join(await temporaryDirectory(), 'demo');
  const high = await run(['demo', '--dir', dir, '--port', '65534']);
  assert.deepEqual(
    [high.code, high.err.trim()],
    [2, 'kvorum: --port: 65534 is out of range; allowed: 1 to 65533, because 3 nodes need 3 consecutive ports'],
  );
  assert.equal((await run(['demo', '--dir', dir, '--port', '2000', '--peer-port', '2002'])).code, 2);
  assert.ok(!existsSync(dir), 'a refused demo leaves no folder');
});
