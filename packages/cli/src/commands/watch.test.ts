import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { freePorts } from '@kvorum/server/internal/testing/free-ports.js';
import { KvorumError } from '@kvorum/protocol';
import { type Server, startServer } from '@kvorum/server';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { exitCodes } from '../exit-codes.js';
import { startFakeKv } from '../testing/fake-kv.js';
import { startMemoryNode } from '../testing/memory-node.js';
import { run, start } from '../testing/run.js';
import { createTestTerminal } from '../testing/test-terminal.js';

test('watch from a revision: exact output for keys, prefixes, ranges and previous values', async (context) => {
  const at = ['-e', await startMemoryNode(context)];
  await run(['put', 'a', 'one', ...at]);
  await run(['put', 'b/1', 'two\nlines', ...at]);
  await run(['put', 'a', 'two', ...at]);
  await run(['del', 'a', ...at]);
  await run(['put', 'c', '-', ...at], { stdin: Buffer.from([0xff]) });
  const from = ['watch', '--from-revision', '1', ...at];
  const watched = async (...args: string[]): Promise<string> => {
    const { code, out, err } = await run([...from, ...args]);
    assert.equal(code, 0, err);
    assert.match(err, args.includes('--json') ? /^$/ : /^watching .*, from revision 1; stop with Ctrl-C\n$/);
    return out;
  };
  const all = '2\tput\ta\tone\n3\tput\tb/1\t"two\\nlines"\n4\tput\ta\ttwo\n5\tdelete\ta\n6\tput\tc\tbase64:/w==\n';
  assert.equal(await watched('--limit', '5'), all);
  assert.equal(await watched('--limit', '2', 'a'), '2\tput\ta\tone\n4\tput\ta\ttwo\n');
  assert.equal(await watched('--limit', '1', '--prefix', 'b/'), '3\tput\tb/1\t"two\\nlines"\n');
  assert.equal(
    await watched('--limit', '2', '--range', 'b', '--json'),
    [
      '{"type":"put","key":"b/1","value":"two\\nlines","modRevision":3,"createRevision":3,"version":1}\n',
      '{"type":"put","key":"c","valueBase64":"/w==","modRevision":6,"createRevision":6,"version":1}\n',
    ].join(''),
  );
  assert.equal(
    await watched('--limit', '3', '--range', 'a', 'b', '--prev'),
    ['2\tput\ta\tone\n', '4\tput\ta\ttwo\twas one\n', '5\tdelete\ta\twas two\n'].join(''),
  );
  const json = (await watched('a', '--limit', '3', '--prev', '--json')).trimEnd().split('\n');
  assert.equal(
    json[2],
    '{"type":"delete","key":"a","modRevision":5,"prev":{"value":"two","modRevision":4,"createRevision":2,"version":2}}',
  );
});

test('watch runs a program for each change, with the new value on its standard input', async (context) => {
  const at = ['-e', await startMemoryNode(context)];
  const folder = await temporaryDirectory();
  await run(['put', 'k', 'one\ntwo', ...at]);
  await run(['del', 'k', ...at]);
  const file = join(folder, 'seen');
  const script = `{ echo "$KVORUM_WATCH_EVENT_TYPE $KVORUM_WATCH_KEY $KVORUM_WATCH_REVISION"; cat; } >> '${file}'; exit "$1"`;
  const from = ['watch', '--from-revision', '1', '--limit', '2', ...at];
  const { code, out, err } = await run([...from, 'k', '--', 'sh', '-c', script, 'sh', '3']);
  assert.deepEqual([code, out], [0, '']);
  assert.match(
    err,
    /^sh failed with exit code 3 at revision 2; the watch continues\nsh failed with exit code 3 at revision 3; the watch continues\n$/m,
  );
  assert.equal(await readFile(file, 'utf8'), 'put k 2\none\ntwodelete k 3\n');
  const absent = await run([...from, '--prefix', 'k', '--', './no-such-program']);
  assert.equal(absent.code, exitCodes.usage.code);
  assert.match(absent.err, /cannot run \.\/no-such-program/);
  assert.equal((await run(['watch', 'a', 'b', ...at])).code, exitCodes.usage.code);
});

test('the first line says what is watched', async (context) => {
  const at = ['-e', await startMemoryNode(context)];
  for (const key of ['k', 'k/', '???']) await run(['put', key, 'v', ...at]);
  for (const [args, subject] of [
    [['k'], 'the key k'],
    [['k/'], 'the key k/ (for all keys below it: --prefix k/)'],
    [['--base64', 'Pz8/'], 'the key Pz8/'],
    [['--prefix', 'k'], 'keys that begin with k'],
    [['--range', 'a'], 'keys from a'],
    [['--range', 'a', 'z'], 'keys from a to z (excluded)'],
    [[], 'all keys'],
    [['--prefix', '', '--', 'true'], 'all keys'],
    [['--', 'k'], "the key k (to run it as a command for all changes: kvorum watch --prefix '' -- k)"],
  ] as const) {
    const { code, err } = await run(['watch', '--from-revision', '1', '--limit', '1', ...at, ...args]);
    assert.deepEqual([code, err], [0, `watching ${subject}, from revision 1; stop with Ctrl-C\n`]);
  }
});

test('a single word after -- is a key, not a program', async (context) => {
  const at = ['-e', await startMemoryNode(context)];
  for (const key of ['-k', 'true']) {
    await run(['put', ...at, '--', key, 'value']);
    const { code, out } = await run(['watch', '--from-revision', '1', '--limit', '1', ...at, '--', key]);
    assert.deepEqual([code, out.split('\t').slice(1)], [0, ['put', key, 'value\n']]);
  }
});

test('Ctrl-C ends a watch with exit code 0', async (context) => {
  const at = ['-e', await startMemoryNode(context)];
  for (const flags of [[], ['--json']]) {
    const terminal = createTestTerminal();
    const running = start(['watch', '--prefix', 'k', '--from-revision', '1', ...flags, ...at], terminal);
    await run(['put', 'k', 'v', ...at]);
    await terminal.printed('k');
    terminal.signal('SIGINT');
    assert.equal(await running, exitCodes.ok.code, terminal.err());
  }
});

test('a watch continues if any node fails, with each change once', async (context) => {
  const folder = await temporaryDirectory();
  const [port = 0] = await freePorts(6);
  const ids = [1, 2, 3];
  const peers = Object.fromEntries(ids.map((id) => [id, `127.0.0.1:${port + id - 1}`]));
  const startOne = (nodeId: number): Promise<Server> =>
    startServer({
      nodeId,
      peers,
      dataDir: join(folder, `node-${nodeId}`),
      clientAddress: `127.0.0.1:${port + 2 + nodeId}`,
      diskReserveBytes: 0,
      walSegmentBytes: 1 << 20,
    });
  const nodes = new Map(await Promise.all(ids.map(async (id) => [id, await startOne(id)] as const)));
  context.after(() => Promise.all([...nodes.values()].map((node) => node.close())));
  // A new cluster starts once all its nodes have met.
  await Promise.all([...nodes.values()].map((node) => node.ready(30_000)));
  const endpoints = ids.map((id) => `127.0.0.1:${port + 2 + id}`).join(',');
  const at = ['--endpoints', endpoints, '--timeout', '30s'];
  const terminal = createTestTerminal();
  const running = start(['watch', '--prefix', 'k', '--from-revision', '1', ...at], terminal);
  for (const id of ids) {
    await nodes.get(id)?.close();
    assert.equal((await run(['put', `k${id}`, 'v', ...at])).err, '');
    await terminal.printed(`\tk${id}\tv\n`);
    nodes.set(id, await startOne(id));
    await nodes.get(id)?.ready(30_000);
  }
  terminal.signal('SIGTERM');
  assert.equal(await running, 0, terminal.err());
  assert.equal(terminal.out(), '2\tput\tk1\tv\n3\tput\tk2\tv\n4\tput\tk3\tv\n');
});

test('exit 2: wrong arguments are refused before anything is sent', async () => {
  const cases: [string[], RegExp][] = [
    [['k', '--prefix', 'a'], /give only one of these: a key, --prefix or --range/],
    [['--range', 'a', 'b', 'c'], /--range needs one or two keys/],
    [['--from-revision', '0'], /Allowed: an integer from 1/],
    [[''], /the key is empty/],
  ];
  for (const [args, expected] of cases) {
    const { code, err } = await run(['watch', ...args]);
    assert.equal(code, exitCodes.usage.code, args.join(' '));
    assert.match(err, expected);
  }
});

test('exit 1: if the changes were deleted, the error says where to start', async (context) => {
  const watch = new KvorumError('COMPACTED', 'revision 3 has been compacted', { compactRevision: 9 });
  const endpoint = await startFakeKv(context, { watch });
  const { code, err } = await run(['watch', '--from-revision', '3', '-e', endpoint]);
  assert.equal(code, exitCodes.failed.code);
  assert.match(err, /^kvorum: .*compacted.*\n {2}To catch up, start kvorum watch without --from-revision/);
  const json = await run(['watch', '--from-revision', '3', '-e', endpoint, '--json']);
  assert.deepEqual(JSON.parse(json.err).error.compactRevision, 9);
});

test('the example of the help and the manual keeps its file when the key is deleted', {
  skip: process.platform === 'win32',
}, async (context) => {
  const at = ['-e', await startMemoryNode(context)];
  const [line = '', script] =
    /kvorum watch config\/app -- sh -c '(.*)'/.exec((await run(['watch', '--help'])).out) ?? [];
  assert.ok((await readFile(new URL('../../../../docs/cli.md', import.meta.url), 'utf8')).includes(`\n${line}\n`));
  const folder = await temporaryDirectory();
  await writeFile(join(folder, 'reload'), '#!/bin/sh\necho "[$(cat app.json)]" >> reloads\n', { mode: 0o755 });
  for (const words of ['put config/app 1', 'del config/app', 'put config/app 2', 'del config/app'])
    await run([...words.split(' '), ...at]);
  const watch = ['watch', 'config/app', '--from-revision', '1', '--limit', '4', ...at];
  const { code, err } = await run([...watch, '--', 'sh', '-c', `cd "$0"; ${script}`, folder], {
    env: { PATH: process.env['PATH'] ?? '' },
  });
  assert.deepEqual([code, err.includes('failed')], [0, false], err);
  const files = await Promise.all(['app.json', 'reloads'].map((name) => readFile(join(folder, name), 'utf8')));
  assert.deepEqual(files, ['2', '[1]\n[2]\n']);
});
