/** Further cases of `queue-worker.long.test.ts`. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { PROCESS_WAIT } from './testing/demo-process.js';
import { family, FAMILY, isRunning, setUp, skip } from './testing/worker-rig.js';

describe('kvorum queue work', { skip, concurrency: 2 }, () => {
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

  test('a cancelled job gets SIGTERM and then SIGKILL, and the other job goes on', async (t) => {
    const rig = await setUp(
      t,
      `trap 'echo "$KVORUM_JOB_ID got SIGTERM" >&2; ./wait stubborn' TERM; ./wait "$KVORUM_JOB_ID" & wait`,
    );
    await rig.queue.addMany(['wrong', 'wanted'], { id: String });
    const worker = rig.work('--concurrency 2 --ttl 15s -- ./job');
    const [wrong, wanted] = [await rig.pidOf('wrong'), await rig.pidOf('wanted')];
    assert.equal(await rig.queue.remove('wrong', { force: true }), true);
    await rig.counted({ active: 1 });
    await worker.printed('kvorum: job wrong was cancelled: stopping ./job\n');
    await worker.printed('wrong got SIGTERM\n');
    assert.deepEqual([wrong, await rig.pidOf('stubborn'), wanted].map(isRunning), [false, false, true]);
    rig.write('end');
    await rig.counted({});
    assert.doesNotMatch(worker.output(), /failed|wanted/);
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
      await waitFor(() => !ending.some(isRunning), 'the end of the processes', PROCESS_WAIT);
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
    await waitFor(() => !isRunning(first), 'the end of the program', PROCESS_WAIT);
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
