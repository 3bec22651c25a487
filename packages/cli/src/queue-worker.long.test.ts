/** `kvorum queue work` as a real process. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { describe, test } from 'node:test';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { CommandProcesses } from './lock/command-processes.js';
import { listProcesses } from './lock/process-table.js';
import { PROCESS_WAIT } from './testing/demo-process.js';
import { run } from './testing/run.js';
import { family, FAMILY, isRunning, setUp, skip } from './testing/worker-rig.js';

describe('kvorum queue work', { skip, concurrency: 2 }, () => {
  test('the program gets the text of the request, its arguments and its variables, and no shell', async (t) => {
    const rig = await setUp(
      t,
      'cat >"in$KVORUM_JOB_ATTEMPT"; printf "%s|" "$KVORUM_QUEUE" "$KVORUM_JOB_ID" "$KVORUM_JOB_GROUP" "$@"; [ -e in2 ]',
    );
    const json = `{"id": 18446744073709551615, "text": "$(touch x) ${'ä'.repeat(700_000)}"}`;
    await fetch(`http://${rig.node.clientAddress}/queues/q/jobs?id=a%00;b`, { method: 'POST', body: json });
    const worker = rig.work('--backoff 0 -- ./job $HOME; * --json');
    await rig.counted({});
    assert.ok(rig.read('in1') === json && rig.read('in2') === json);
    await worker.printed('q|"a\\u0000;b"||$HOME;|*|--json|');
    await worker.printed('kvorum: job "a\\u0000;b" failed in attempt 1: exit code 1\n');
    worker.child.kill('SIGTERM');
    assert.equal(await worker.code, 0);
  });

  test('the program gets the group of its job', async (t) => {
    const rig = await setUp(t, 'echo "group $KVORUM_JOB_GROUP"');
    await rig.queue.add(1, { group: 'ann' });
    await rig.work('-- ./job').printed('group ann\n');
  });

  test('stdin is a private file without a name, and --keep stores stdout or says why not', async (t) => {
    const rig = await setUp(t, 'eval "$KVORUM_JOB_ID"');
    const worker = rig.work('--keep 1h --attempts 1 -- ./job');
    const resultOf = async (script: string) => rig.queue.resultJson(await rig.queue.add(['ä'], { id: script }));
    const digits = (count: number) => `head -c ${count} /dev/zero | tr -c 1 1`;
    for (const [script, json] of [
      ['cat /dev/stdin', '["ä"]'],
      ['stat -L -c %a,%h /dev/stdin', '"600,0"'],
      ['echo [ 18446744073709551615 ]', '[ 18446744073709551615 ]'],
      ['echo 1; echo log >&2; echo 2', '"1\\n2"'],
      ['echo', '""'],
      ['true', ''],
      [digits(1_048_576), '1'.repeat(1_048_576)],
    ] as const)
      assert.ok((await resultOf(script)) === json, script);
    for (const [script, why] of [
      [digits(1_048_577), 'has 1048577 bytes'],
      ['echo /w== | base64 -d', 'is not UTF-8'],
    ] as const) {
      await assert.rejects(resultOf(script), { code: 'RESULT_DROPPED' });
      await worker.printed(`kvorum: job ${script}: the job is done, but its result was not stored: the output ${why}`);
    }
    await assert.rejects(resultOf('echo 1; exit 3'), { code: 'JOB_FAILED' });
    await rig.counted({ dead: 1 });
  });

  test('--keep warns only if a detached process holds stdout, and lets that process write on', async (t) => {
    const rig = await setUp(
      t,
      `echo 1; [ $KVORUM_JOB_ID = held ] || exec >/dev/null
setsid -f ./late; until [ -e $KVORUM_JOB_ID ]; do sleep .1; done`,
    );
    rig.write('late', '#!/bin/sh\n./wait $KVORUM_JOB_ID; head -c 3000000 /dev/zero && ./wait $KVORUM_JOB_ID-wrote');
    const worker = rig.work('--keep 1h -- ./job');
    for (const id of ['redirected', 'held']) {
      assert.equal(await rig.queue.resultJson(await rig.queue.add(1, { id })), '1');
      await rig.pidOf(id);
    }
    await worker.printed('redirect its stdout\n');
    assert.match(worker.output(), /^kvorum: job held: a detached process still has stdout open, .*\n$/);
    rig.write('end');
    await Promise.all(['redirected-wrote', 'held-wrote'].map(rig.pidOf));
  });

  test('without a folder for files, jobs come through a socket, with one warning', async (t) => {
    const rig = await setUp(t, 'cat >&2');
    await rig.queue.addMany([1, 2, 3]);
    const worker = rig.start('env', ...'TMPDIR=missing kvorum queue work q -- ./job'.split(' '));
    await worker.printed('123');
    assert.match(worker.output(), /^kvorum: cannot write a file in missing: .* set TMPDIR to a writable folder\n123$/);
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

  test('after a second signal, the worker does not wait for a node that is gone', { timeout: 50_000 }, async (t) => {
    const rig = await setUp(t, `exec ./wait "$KVORUM_JOB_ID" 'trap "exit 0" USR1'`);
    for (const id of ['done', 'stopped']) await rig.queue.add(1, { id });
    const worker = rig.work('--concurrency 2 --ttl 10m --timeout 1m -- ./job');
    const [done, stopped] = [await rig.pidOf('done'), await rig.pidOf('stopped')];
    await rig.node.close();
    process.kill(done, 'SIGUSR1');
    await waitFor(() => !isRunning(done), 'the end of the first job', PROCESS_WAIT);
    await worker.signalUntil(() => !isRunning(stopped));
    assert.equal(await worker.code, 130);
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

  test('with a rate, the other jobs wait', async (t) => {
    const rig = await setUp(t, '');
    await rig.queue.addMany([1, 2, 3, 4, 5]);
    const worker = rig.work('--concurrency 5 --rate 2/1h -- ./job');
    await rig.counted({ waiting: 3 });
    worker.child.kill('SIGTERM');
    assert.equal(await worker.code, 0);
    await rig.counted({ waiting: 3 });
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
    () => new CommandProcesses(['cat'], process.env, { background: { stdin: 'pipe', stdout: 'inherit' }, list }),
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
    'q --keep 10 -- a',
    'q --rate 10 -- a',
    'q --time-limit 30d -- a',
  ])
    assert.equal((await run(['queue', 'work', ...line.split(' ')])).code, 2, line);
});
