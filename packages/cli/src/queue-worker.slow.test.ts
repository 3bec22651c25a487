/** `kvorum queue work` as a real process. */
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import { startNode } from '@kvorum/server/internal/embedded/index.js';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { CommandProcesses } from './lock/command-processes.js';
import { hasProc, listProcesses, rowFromProc } from './lock/process-table.js';
import { eventually, script } from './testing/demo-process.js';
import { run } from './testing/run.js';

const skip = hasProc() && spawnSync('script', ['--version']).status === 0 ? false : 'needs Linux and script';

/** `wait NAME [TRAP]` writes its pid to the file NAME, and runs until the file `end` exists, or for a minute. */
const WAIT = `#!/bin/sh
eval "$2"; echo $$ >"$1.tmp"; mv "$1.tmp" "$1"; left=600
while [ ! -e end ] && [ $((left -= 1)) -gt 0 ]; do sleep .1; done`;
const FAMILY = `(./wait orphan &)
bash -c 'set -m; ./wait other-group &'
./wait stubborn 'trap "" TERM' &
exec ./wait first 'trap "exit 0" TERM'`;
const family = ['orphan', 'other-group', 'stubborn', 'first'];

const isRunning = (pid: number): boolean => rowFromProc(pid) !== undefined;

/** A node, and a folder in which `command` is the script `./job`. */
async function setUp(t: TestContext, command: string) {
  const node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  const queue = node.queue('q');
  const cwd = await temporaryDirectory();
  const write = (name: string, text = ''): void => writeFileSync(join(cwd, name), text, { mode: 0o755 });
  const read = (name: string): string => readFileSync(join(cwd, name), 'utf8');
  write('wait', WAIT);
  write('job', `#!/bin/sh\n${command}`);
  write('kvorum', `#!/bin/sh\nexec '${process.execPath}' '${script}' "$@"`);
  const seen = new Set<number>();
  t.after(async () => {
    write('end');
    await node.close();
    await eventually('the end of the programs', () => ![...seen].some(isRunning));
  });
  const pidOf = async (name: string): Promise<number> => {
    const pid = await eventually(name, () => existsSync(join(cwd, name)) && Number(read(name)));
    seen.add(pid);
    return pid;
  };
  const start = (program: string, ...args: string[]) => {
    const env = { PATH: `${cwd}:${process.env['PATH']}`, KVORUM_ENDPOINTS: node.clientAddress, SHELL: '/bin/sh' };
    const child = spawn(program, args, { cwd, env, detached: true });
    t.after(() => child.kill('SIGKILL'));
    let output = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += String(chunk)));
    const printed = (text: string) =>
      eventually(
        () => `${text} in: ${output}`,
        () => output.includes(text),
      );
    const code = once(child, 'exit').then(([first]: unknown[]) => first);
    /** Signals that follow each other closely count as one. */
    const signalUntil = (isDone: () => boolean) =>
      eventually('the effect of a signal', () => isDone() || (child.kill('SIGTERM') && false));
    return { child, printed, code, signalUntil, output: () => output };
  };
  const counted = (wanted: object) => {
    const all = JSON.stringify({ waiting: 0, delayed: 0, active: 0, dead: 0, ...wanted });
    return eventually(all, async () => JSON.stringify(await queue.counts()) === all);
  };
  const work = (line: string) => start('kvorum', 'queue', 'work', 'q', ...line.split(' '));
  return { node, queue, write, read, pidOf, start, work, counted };
}

describe('kvorum queue work', { skip, concurrency: 2 }, () => {
  test('the program gets the text of the request, its arguments and its variables, and no shell', async (t) => {
    const rig = await setUp(
      t,
      'cat >"in$KVORUM_JOB_ATTEMPT"; printf "%s|" "$KVORUM_QUEUE" "$KVORUM_JOB_ID" "$@"; [ -e in2 ]',
    );
    const json = `{"id": 18446744073709551615, "text": "$(touch x) ${'ä'.repeat(700_000)}"}`;
    await fetch(`http://${rig.node.clientAddress}/queues/q/jobs?id=a%00;b`, { method: 'POST', body: json });
    const worker = rig.work('--backoff 0 -- ./job $HOME; * --json');
    await rig.counted({});
    assert.ok(rig.read('in1') === json && rig.read('in2') === json);
    await worker.printed('q|"a\\u0000;b"|$HOME;|*|--json|');
    await worker.printed('kvorum: job "a\\u0000;b" failed in attempt 1: exit code 1\n');
    worker.child.kill('SIGTERM');
    assert.equal(await worker.code, 0);
  });

  test('a program need not read its input, and may leave a process with its stderr that has detached', async (t) => {
    const rig = await setUp(t, 'setsid -f ./wait detached; until [ -e detached ]; do sleep .1; done');
    await rig.queue.add('x'.repeat(1_500_000));
    rig.work('-- ./job');
    await rig.counted({});
    assert.ok(isRunning(await rig.pidOf('detached')));
  });

  test('a dead letter says how its program ended, with the end of stderr', async (t) => {
    const rig = await setUp(
      t,
      `case $KVORUM_JOB_ID in
loud) seq 100000 >&2; printf 'the cause\\n\\n' >&2; exit 3;;
node) exec '${process.execPath}' -e 'throw Object.assign(new Error("boom"), { code: 1 })';;
go) printf 'panic: boom\\n\\ngoroutine 1 [running]:\\nmain.main()\\n\\t/main.go:4 +0x25\\n' >&2; exit 2;;
killed) kill -TERM $$;;
slow) echo started >&2; trap 'exit 0' TERM; ./wait slow 2>/dev/null & wait;;
esac`,
    );
    const reasons = {
      loud: 'exit code 3: the cause',
      node: 'exit code 1: Error: boom',
      go: 'exit code 2: panic: boom',
      killed: 'killed by SIGTERM',
      slow: 'stopped at the time limit of 5s: started',
    };
    for (const id of Object.keys(reasons)) await rig.queue.add(1, { id });
    const worker = rig.work('--attempts 1 --concurrency 3 --time-limit 5s -- ./job');
    await rig.counted({ dead: 5 });
    assert.deepEqual(Object.fromEntries((await rig.queue.deadLetters()).map(({ id, error }) => [id, error])), reasons);
    assert.match((await rig.queue.get('loud'))?.stack ?? '', /^[\d\n]{1900,2000}the cause$/);
    assert.equal((await rig.queue.get('killed'))?.stack, undefined);
    assert.equal(isRunning(await rig.pidOf('slow')), false);
    await worker.printed('\n99999\n100000\nthe cause\n');
  });

  test('if the program cannot start, the jobs keep their attempts, and the worker exits', async (t) => {
    const rig = await setUp(t, '');
    rig.write('no-interpreter', '#!/no/such/python\n');
    const ids = await rig.queue.addMany([1, 2, 3], { attempts: 1 });
    for (const program of ['./missing', '/etc/passwd', './no-interpreter', './job/below-a-file']) {
      const worker = rig.work(`--concurrency 2 -- ${program}`);
      assert.equal(await worker.code, 2);
      await worker.printed(`kvorum: cannot run ${program}: `);
      for (const id of ids) {
        const { state, attemptsMade } = (await rig.queue.get(id)) ?? assert.fail();
        assert.deepEqual([state, attemptsMade], ['waiting', 0]);
      }
    }
  });

  test('in a terminal, jobs end one by one, Ctrl-Z is refused, and after Ctrl-C they finish', async (t) => {
    const rig = await setUp(t, '[ $KVORUM_JOB_ID = quick ] || exec ./wait "$KVORUM_JOB_ID"');
    await rig.queue.addMany(['a', 'quick', 'b', 'left'], { id: (value) => String(value) });
    const worker = rig.start('script', '-qec', 'exec kvorum queue work q --concurrency 2 -- ./job', '/dev/null');
    const pids = await Promise.all(['a', 'b'].map(rig.pidOf));
    worker.child.stdin.write('\x1a');
    await worker.printed('cannot be suspended');
    worker.child.stdin.write('\x03');
    await worker.printed('waiting for 2 running jobs');
    assert.ok(pids.every(isRunning));
    rig.write('end');
    assert.equal(await worker.code, 0);
    await rig.counted({ waiting: 1 });
    assert.equal((await rig.queue.get('left'))?.attemptsMade, 0);
  });

  test('further signals end all processes, and the job keeps its attempt even after exit code 0', async (t) => {
    const rig = await setUp(t, FAMILY);
    const id = await rig.queue.add(1, { attempts: 1 });
    const worker = rig.work('-- ./job');
    const pids = await Promise.all(family.map(rig.pidOf));
    await worker.signalUntil(() => !pids.some(isRunning));
    assert.equal(await worker.code, 130);
    await rig.counted({ waiting: 1 });
    assert.equal((await rig.queue.get(id))?.attemptsMade, 0);
  });

  test('while the worker stops, an end by SIGTERM is no attempt, and a failure is one', async (t) => {
    const rig = await setUp(t, `exec ./wait "$KVORUM_JOB_ID" 'trap "exit 1" USR1'`);
    for (const id of ['stopped', 'failed']) await rig.queue.add(1, { id, attempts: 1 });
    const worker = rig.work('--concurrency 2 -- ./job');
    const [stopped, failed] = [await rig.pidOf('stopped'), await rig.pidOf('failed')];
    worker.child.kill('SIGTERM');
    await worker.printed('waiting for 2');
    process.kill(stopped, 'SIGTERM');
    process.kill(failed, 'SIGUSR1');
    assert.equal(await worker.code, 0);
    assert.equal((await rig.queue.get('stopped'))?.attemptsMade, 0);
    assert.equal((await rig.queue.get('failed'))?.state, 'dead');
  });

  for (const [how, words] of [
    ['revoked', 'was lost'],
    ['unreachable', 'is about to expire'],
    ['killed', ''],
  ] as const) {
    test(`${how}: a lost job ends all its processes, and is not done`, async (t) => {
      const rig = await setUp(t, FAMILY);
      await rig.queue.add(1, { id: 'a' });
      await rig.queue.add(2, { id: 'b' });
      const worker = rig.work('--ttl 6s -- ./job');
      const pids = await Promise.all(family.map(rig.pidOf));
      await rig.queue.pause();
      if (how === 'unreachable') await rig.node.close();
      else if (how === 'revoked')
        for (const { id } of await rig.node.leases())
          await fetch(`http://${rig.node.clientAddress}/leases/${id}`, { method: 'DELETE' });
      else worker.child.kill('SIGKILL');
      // A process that has left the first one's group is known to the guard only after the next look.
      const ending = how === 'killed' ? pids.filter((_, at) => family[at] !== 'other-group') : pids;
      await eventually('the end of the processes', () => !ending.some(isRunning));
      if (how !== 'killed') await worker.printed(`kvorum: job a ${words}: stopping ./job\n`);
      if (how !== 'unreachable') return void (await rig.counted({ waiting: 2 }));
      await worker.signalUntil(() => worker.child.exitCode !== null || worker.child.signalCode !== null);
    });
  }

  test('a worker whose output nobody reads still stops a lost job', async (t) => {
    const rig = await setUp(t, 'yes >&2 & exec ./wait first');
    await rig.queue.add(1);
    rig.start('sh', '-c', 'kvorum queue work q --ttl 3s -- ./job 2>&1 | (./wait reader; kill -s KILL 0)');
    const [first] = [await rig.pidOf('first'), await rig.pidOf('reader')];
    await rig.node.close();
    await eventually('the end of the program', () => !isRunning(first));
  });

  test('with a rate, the other jobs wait', async (t) => {
    const rig = await setUp(t, '');
    await rig.queue.addMany([1, 2, 3, 4, 5]);
    const worker = rig.work('--concurrency 5 --rate 2/1h -- ./job');
    await rig.counted({ waiting: 3 });
    worker.child.kill('SIGTERM');
    assert.equal(await worker.code, 0);
    await rig.counted({ waiting: 3 });
  });

  test('a worker whose user has only another queue exits, and runs nothing', async (t) => {
    const rig = await setUp(t, 'echo ran');
    await rig.queue.add(1);
    for (const [path, body] of Object.entries({
      roles: { name: 'other' },
      'roles/other/grant': { access: 'readwrite', prefix: 'queues/q2/' },
      users: { name: 'ann', password: 'secret-ann', roles: ['other'] },
      enable: { password: 'secret-root' },
    }))
      await fetch(`http://${rig.node.clientAddress}/auth/${path}`, { method: 'POST', body: JSON.stringify(body) });
    rig.write('password', 'secret-ann');
    const worker = rig.work('--user ann --password-file password -- ./job');
    assert.equal(await worker.code, 9);
    await worker.printed('queues/q/');
    assert.doesNotMatch(worker.output(), /^ran$/m);
  });

  test('it runs as many programs at once as it may, and each job once', async (t) => {
    const rig = await setUp(t, 'read n; echo $n >>started; [ $n -ge 20 ] || exec ./wait $n');
    const values = Array.from({ length: 60 }, (_, at) => at);
    await rig.queue.addMany(values);
    const worker = rig.work('--concurrency 20 -- ./job');
    for (const at of values.slice(0, 20)) await rig.pidOf(String(at));
    await rig.counted({ waiting: 40, active: 20 });
    rig.write('end');
    await rig.counted({});
    assert.deepEqual(
      rig
        .read('started')
        .trim()
        .split('\n')
        .map(Number)
        .sort((a, b) => a - b),
      values,
    );
    assert.equal(worker.output(), '');
  });
});

test('commands that look at their processes together share one list', { skip }, async () => {
  let lists = 0;
  const list = () => {
    lists += 1;
    return listProcesses();
  };
  const all = Array.from(
    { length: 10 },
    () => new CommandProcesses(['cat'], process.env, { isBackground: true, list }),
  );
  const look = () => all.map((processes) => processes.look());
  assert.deepEqual(
    look(),
    all.map(({ first }) => [first.pid]),
  );
  for (const { first } of all) first.stdin?.end();
  await Promise.all(all.map(({ first }) => once(first, 'exit')));
  assert.deepEqual(look().flat(), []);
  for (const processes of all) processes.close();
  assert.equal(lists, 2);
});

test('kvorum queue work refuses wrong arguments before it connects', async () => {
  for (const line of [
    'q',
    'q ./job',
    'q --',
    '-- ./job',
    '-- sh job',
    'q x -- ./job',
    'q --concurrency 0 -- a',
    'q --ttl 30 -- a',
    'q --rate 10 -- a',
    'q --time-limit 30d -- a',
  ])
    assert.equal((await run(['queue', 'work', ...line.split(' ')])).code, 2, line);
});
