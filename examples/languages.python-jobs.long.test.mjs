// The jobs of python/kvorum.py, with a real node. Two proxies in front of it stand for nodes that fail.
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { startRig, until } from '../test/lib/python-rig.mjs';
import { pythonProblem } from '../test/lib/python.mjs';

const untilState = (queue, id, state) =>
  until(async () => (await queue.get(id))?.state === state, `${id} to be ${state}`);

describe('the jobs of the Python module', { skip: pythonProblem, concurrency: 2 }, () => {
  test('each way to end a job', async (t) => {
    const { node, python } = await startRig(t);
    const worker = python(`
import asyncio
async def later():
    await asyncio.sleep(0)
    return "awaited"
def run(job):
    if job.group == "fails": print(job.value, job.attempt)
    match job.value:
        case "fields": return [job.id, job.attempt, job.group]
        case "async": return later()
        case "second" if job.attempt == 2: return job.attempt
        case "postpone": raise kvorum.Postpone(3600)
        case "bury": raise kvorum.Bury("no such\\ncustomer")
        case "large progress": job.progress("x" * 16383)
        case "nothing": return job.progress("x" * 16382)
        case "hang":
            try: time.sleep(1000)
            except Exception: return "caught"
    raise KeyError("zwölf")
kvorum.Client(prefix="app/").work("a/b ?", run, attempts=2, backoff=0, keep=60, time_limit=1.5)`);
    const queue = node.prefix('app/').queue('a/b ?');
    const resultOf = async (value, options) => queue.result(await queue.add(value, options));
    assert.deepEqual(await resultOf('fields', { id: 'one', group: 'g' }), ['one', 1, 'g']);
    assert.deepEqual(await Promise.all(['async', 'second', 'nothing'].map((value) => resultOf(value))), [
      'awaited',
      2,
      undefined,
    ]);
    await untilState(queue, await queue.add('postpone'), 'delayed');
    for (const [value, error, attempts] of [
      ['bury', 'Bury: no such customer', 1],
      ['other', "KeyError: 'zwölf'", 2],
      ['large progress', 'ValueError: the progress is above 16 KiB of JSON; store the data elsewhere', 2],
      ['hang', 'TimeLimit: the job has run for 1.5 s', 2],
    ]) {
      const id = await queue.add(value, { group: 'fails' });
      await untilState(queue, id, 'dead');
      const letter = await queue.get(id);
      assert.equal(letter.error, error);
      for (let attempt = 1; attempt <= attempts; attempt += 1) assert.equal(await worker.line(), `${value} ${attempt}`);
      assert.match(letter.stack, /Traceback .*, in run\n/s);
    }
    assert.deepEqual(await worker.stop(), []);
  });

  test('a cancelled task and a time limit in a task group fail the job, and not the worker', async (t) => {
    const { node, python } = await startRig(t);
    const worker = python(`
import asyncio
async def hang(): time.sleep(1000)
async def run(job):
    async with asyncio.TaskGroup() as group:
        task = group.create_task(hang())
        if job.value == "cancel": task.cancel()
    await task
kv.work("q", run, attempts=1, time_limit=1)`);
    const queue = node.queue('q');
    for (const [id, stack] of [
      ['cancel', /CancelledError/],
      ['hang', /TimeLimit: the job has run for 1 s/],
    ]) {
      await untilState(queue, await queue.add(id, { id }), 'dead');
      assert.match((await queue.get(id)).stack, stack);
    }
    assert.deepEqual(await worker.stop(), []);
  });

  test('a job can terminate a process that it has forked', async (t) => {
    const { node, python } = await startRig(t);
    const worker = python(`
import multiprocessing
forks = multiprocessing.get_context("fork")
def run(job):
    began = forks.Event()
    (child := forks.Process(target=lambda: began.set() or [time.sleep(0.1) for _ in range(100)])).start()
    began.wait()
    child.terminate()
    child.join()
    return child.exitcode
kv.work("q", run, keep=60)`);
    const queue = node.queue('q');
    assert.equal(await queue.result(await queue.add(1)), -15);
    assert.deepEqual(await worker.stop(), []);
  });

  test('a result that cannot be stored is dropped, and its job runs once', async (t) => {
    const { node, python } = await startRig(t);
    const worker = python(`
results = {"set": {1}, "nan": float("nan"), "large": "x" * 2_000_000, "above": "x" * (2**20 - 1), "fits": "x" * (2**20 - 2)}
kv.work("q", lambda job: print(job.value) or results[job.value], keep=60, backoff=0)`);
    const queue = node.queue('q');
    const dropped = ['set', 'nan', 'large', 'above'];
    for (const value of dropped) await assert.rejects(queue.result(await queue.add(value)), { code: 'RESULT_DROPPED' });
    assert.equal((await queue.result(await queue.add('fits'))).length, 2 ** 20 - 2);
    assert.deepEqual(await worker.stop(), [...dropped, 'fits']);
  });

  test('a job that outlives its time limit where no signal reaches it goes to another worker', async (t) => {
    const { node, python } = await startRig(t);
    const queue = node.queue('q');
    await queue.add('stuck');
    const worker = python(`
import signal
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGALRM])
kv.work("q", lambda job: print("began") or print(job.cancelled.wait()) or input(), timeout=2, time_limit=0.5)`);
    assert.deepEqual([await worker.line(), await worker.line()], ['began', 'True']);
    assert.equal((await until(() => queue.take(), 'the job')).attempt, 2);
  });

  test('progress and the name arrive; a cancel is noticed within 5 s, and the group waits for the function', async (t) => {
    const { node, python } = await startRig(t);
    const queue = node.queue('q');
    const [id] = await queue.addMany(['first', 'second'], { group: 'g' });
    const worker = python(`
def run(job):
    print(job.value)
    if job.value == "first":
        for step in range(1000): job.progress({"step": step})
        print(job.cancelled.wait())
        input()
kv.work("q", run)`);
    assert.equal(await worker.line(), 'first');
    await until(async () => (await queue.get(id)).progress?.step === 999, 'the progress');
    assert.match(JSON.stringify((await queue.get(id)).worker), new RegExp(`\\b${worker.child.pid}\\b`));
    await queue.remove(id, { force: true });
    const cancelledMs = performance.now();
    assert.equal(await worker.line(), 'True');
    assert.ok(performance.now() - cancelledMs < 5_000);
    assert.equal(await queue.take({ wait: '2s' }), undefined);
    worker.enter();
    assert.equal(await worker.line(), 'second');
    assert.deepEqual(await worker.stop(), []);
  });

  for (const fault of ['silent', 'down']) {
    test(`a job outlasts its timeout, and stays held when its node is ${fault}`, async (t) => {
      const { node, python, first, second } = await startRig(t);
      const queue = node.queue('q');
      const id = await queue.add(1);
      const worker = python(`
kv.work("q", lambda job: print("began") or input() or [job.attempt, job.cancelled.is_set()], timeout=4, keep=60)`);
      await worker.line();
      first.set(fault);
      await until(() => second.requests.filter((line) => line.includes('/extend')).length >= 5, 'five extensions');
      worker.enter();
      assert.deepEqual(await queue.result(id), [1, false]);
      await worker.stop();
    });
  }

  test('in an outage, a job that returns early is not done, and the worker goes on afterwards', async (t) => {
    const { node, python, setAll } = await startRig(t);
    const queue = node.queue('q');
    const id = await queue.add(1);
    const worker = python(`
runs = []
def run(job):
    runs.append(print("began"))
    return "whole" if len(runs) > 1 else print(job.cancelled.wait())
kv.work("q", run, timeout=2, keep=60)`);
    await worker.line();
    setAll('down');
    assert.equal(await worker.line(), 'True');
    await until(() => worker.log.includes('release in the queue q has failed'), 'the end of one call');
    setAll('open');
    assert.equal(await queue.result(id), 'whole');
    setAll('down');
    await until(() => worker.log.includes('take in the queue q has failed'), 'a failed take');
    assert.deepEqual(await worker.stop(), ['began']);
  });

  test('a job whose ending has lost its answer runs once', async (t) => {
    const { node, python, first } = await startRig(t);
    const caught = first.catchAnswer(/\/done/);
    const [, last] = await node.queue('q').addMany([1, 2]);
    const worker = python('kv.work("q", lambda job: print(job.value), keep=60)');
    (await caught).lose();
    await node.queue('q').result(last);
    assert.deepEqual(await worker.stop(), ['1', '2']);
  });

  for (const signal of ['SIGTERM', 'SIGINT']) {
    test(`at ${signal}, the worker finishes its job, and takes no other`, async (t) => {
      const { node, python } = await startRig(t);
      const queue = node.queue('q');
      const [id, next] = await queue.addMany([1, 2]);
      const worker = python('kv.work("q", lambda job: print("began") or input(), keep=60)\nprint("returned")');
      await worker.line();
      worker.child.kill(signal);
      worker.enter('finished');
      assert.deepEqual(await worker.rest(), ['returned']);
      assert.deepEqual([await queue.result(id), (await queue.get(next)).state], ['finished', 'waiting']);
    });
  }

  test('a job that arrives after SIGTERM is released, and loses no attempt', async (t) => {
    const { node, python, first } = await startRig(t);
    const caught = first.catchAnswer(/\/take/);
    await node.queue('q').add(1);
    const worker = python('kv.work("q", print)');
    const { pass } = await caught;
    const stopped = worker.stop();
    pass();
    assert.deepEqual(await stopped, []);
    assert.equal((await node.queue('q').take()).attempt, 1);
  });

  test('an idle worker stops within seconds, and a second signal ends a busy one', async (t) => {
    const { node, python, first } = await startRig(t);
    const idle = python('kv.work("empty", print)');
    await until(() => first.requests.some((line) => line.includes('/take')), 'a take');
    const stoppedMs = performance.now();
    await idle.stop();
    assert.ok(performance.now() - stoppedMs < 5_000);
    await node.queue('q').add(1);
    const busy = python('kv.work("q", lambda job: print("began") or input())');
    await busy.line();
    await until(() => !busy.child.kill('SIGINT'), 'its end');
    assert.deepEqual(await busy.closed, [null, 'SIGINT']);
  });

  test('add, repeat and result pass their options on, and name a wrong one', async (t) => {
    const { node, python } = await startRig(t);
    const program = python(`
kv.add("q", 1, id="a", delay=3600)
print(kv.add("q", 2**63, id="a", delay=3600, priority=3, attempts=7, backoff=0.5, replace=True))
kv.repeat("q", "nightly", 1, cron="30 2 * * *", time_zone="Europe/Berlin", overlap="skip")
kv.repeat("ticks", "often", "tick", every=0.1)
print(attempt(lambda: kv.add("q", 1, priorty=1)), attempt(lambda: kv.result("q", "none")))
print(attempt(lambda: kv.work("q", print, rate="fast")))
try: kv.result("q", "a", wait=0.1)
except TimeoutError as error: print(error)
kv.work("ticks", lambda job: print(job.value))`);
    for (const line of [
      'a',
      'INVALID_ARGUMENT False JOB_NOT_FOUND False',
      'INVALID_ARGUMENT False',
      'the job a is not done after 0.1 s',
      'tick',
      'tick',
    ])
      assert.equal(await program.line(), line);
    const { value, state, priority } = await node.queue('q').get('a');
    assert.deepEqual([value, state, priority], [2n ** 63n, 'delayed', 3]);
    const [{ cron, timeZone }] = await node.queue('q').repeating();
    assert.deepEqual([cron, timeZone], ['30 2 * * *', 'Europe/Berlin']);
    await program.stop();
  });
});
