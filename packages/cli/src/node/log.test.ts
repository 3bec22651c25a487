import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFile, truncate } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { Writable } from 'node:stream';
import { type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import type { Log } from '@kvorum/server';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import type { LogLevelName } from '../config/process-options.js';
import { createLog } from './log.js';

async function collect(level: LogLevelName): Promise<{ lines: Record<string, unknown>[]; log: Log }> {
  const lines: Record<string, unknown>[] = [];
  const stream = new Writable({
    write(line, _encoding, done) {
      lines.push(JSON.parse(String(line)));
      done();
    },
  });
  return { lines, log: await createLog(stream, { level, format: 'json', isTty: false }) };
}

test('a line has level, time, bindings, fields and message, and is written at once', async () => {
  const { lines, log } = await collect('info');
  log.child({ shard: 1 }).warn('slow disk', { ms: 12.5, id: 2n ** 60n, isLeader: true, peer: undefined, last: null });
  assert.equal(lines.length, 1);
  const { time, ...rest } = lines[0] ?? {};
  assert.match(String(time), /^\d{4}-\d\d-\d\dT[\d:.]+Z$/);
  const fields = { ms: 12.5, id: String(2n ** 60n), isLeader: true, last: null };
  assert.deepEqual(rest, { level: 40, shard: 1, ...fields, msg: 'slow disk' });
});

test('the level is respected, and isDebug says whether debug lines are logged', async () => {
  const info = await collect('info');
  info.log.debug('no');
  info.log.info('yes');
  assert.deepEqual([info.log.isDebug, info.lines.map((line) => line['msg'])], [false, ['yes']]);
  assert.equal((await collect('debug')).log.isDebug, true);
});

/** A process that logs to stderr on request and returns the number of lost lines. The shell runs `setup` first. */
function startLogging(context: TestContext, setup = ':') {
  const script = fileURLToPath(new URL('../testing/log-lines.js', import.meta.url));
  const child = spawn('sh', ['-c', `${setup}; exec "$0" "$1"`, process.execPath, script]);
  context.after(() => child.kill('SIGKILL'));
  const answers = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const log = async (line: string): Promise<number> => {
    child.stdin.write(`${line}\n`);
    return Number((await answers.next()).value);
  };
  return { child, log };
}

/** Logs until this many lines are lost. */
async function logUntilLost(log: (line: string) => Promise<number>, lines: number): Promise<void> {
  let lost = 0;
  for (let line = 0; lost < lines && line < 2000; line += 1) lost = await log('x'.repeat(1000));
  assert.equal(lost, lines);
}

const NOTICE = 'log lines were lost because they could not be written';

test('if the reader ends, lines are lost and counted, and the process continues', async (context) => {
  const { child, log } = startLogging(context);
  assert.equal(await log('read'), 0);
  child.stderr.destroy();
  assert.deepEqual([await log('lost'), await log('lost')], [1, 2]);
  child.stdin.end();
  assert.deepEqual(await once(child, 'close'), [0, null]);
});

test('after a blocked reader, the next one sees how many lines were lost', async (context) => {
  const pipe = join(await temporaryDirectory(), 'pipe');
  spawnSync('mkfifo', [pipe]);
  const idle = spawn('sh', ['-c', 'exec sleep 60 <"$0"', pipe]);
  const { child, log } = startLogging(context, `exec 2>'${pipe}'`);
  await logUntilLost(log, 3);
  idle.kill();
  await once(idle, 'exit');
  const reader = spawn('cat', [pipe]);
  let reported: number | undefined;
  createInterface({ input: reader.stdout }).on('line', (line) => {
    if (line.includes(NOTICE)) reported = JSON.parse(line).lines;
  });
  let lost = 0;
  while (reported === undefined) lost = await log('again');
  assert.ok(lost > 3);
  assert.equal(reported, lost);
  child.stdin.end();
  assert.deepEqual(await once(child, 'close'), [0, null]);
});

test('if the log is full until it is truncated, later lines are complete, and one has the number of lost lines', async (context) => {
  const path = join(await temporaryDirectory(), 'log');
  // A limit on the file size acts like a full disk: the last line is cut, then writes fail.
  const { child, log } = startLogging(context, `ulimit -f 16; exec 2>>'${path}'`);
  await logUntilLost(log, 3);
  await truncate(path, 1500);
  for (const line of ['first', 'second']) assert.equal(await log(line), 3);
  child.stdin.end();
  await once(child, 'close');
  const lines = (await readFile(path, 'utf8'))
    .split('\n')
    .slice(2)
    .filter((line) => line !== '');
  const reported = lines.map((line) => JSON.parse(line)).map(({ level, msg, lines }) => ({ level, msg, lines }));
  assert.deepEqual(reported, [
    { level: 30, msg: 'first', lines: undefined },
    { level: 40, msg: NOTICE, lines: 3 },
    { level: 30, msg: 'second', lines: undefined },
  ]);
});
