/**
 * Programs of a release without results share a queue, its rate and its schedule with new ones that use results, progress,
 * `replace`, `runNow` and `clear`.
 */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../lib/until.mjs';

const ROUNDS = 40;
const RATE = { limit: 4, per: 400 };
const WAIT_MS = 45_000;

/** Resolves with a summary. */
export async function requireResultsBeside(lab, release, name) {
  const queueOf = async (version) => (await lab.client(version)).queue(name, { attempts: 2, backoff: 0 });
  const [oldQueue, newQueue] = [await queueOf(release), await queueOf()];
  const notes = { running: new Set(), endedBy: new Map(), attempts: 0, problems: [], progress: 0 };
  await requireClear(oldQueue, newQueue);
  await oldQueue.repeat('tick', 'tick', { every: 100, overlap: 'skip' });
  const stop = new AbortController();
  const onError = (error) => error.message === 'it failed' || notes.problems.push(error);
  const options = { concurrency: 2, rate: RATE, signal: stop.signal, onError };
  const beganMs = performance.now();
  const workers = [
    (await queueOf(release)).work((job) => attempt(job, 'old', notes), options),
    (await queueOf()).work((job) => attempt(job, 'new', notes), { ...options, keep: '1h' }),
  ];
  const waits = [];
  const collectOutcome = (id, value) =>
    waits.push(outcomeOf(newQueue, id, notes).then((outcome) => ({ value, outcome })));
  const replaced = [];
  try {
    for (let round = 0; round < ROUNDS; round += 1) {
      const [adder, id] = [round % 3 === 0 ? newQueue : oldQueue, `job/${round}`];
      await adder.add(`first ${round}`, { id, delay: round % 4 === 0 ? '1h' : 0 });
      await sleep(10 * (round % 5));
      const updateId = await newQueue.add(`update ${round}`, { id, replace: true });
      collectOutcome(updateId, `update ${round}`);
      if (updateId !== id) collectOutcome(id, `first ${round}`);
      if (round % 4 === 0) replaced.push(`first ${round}`);

      const value = `${round % 7 === 0 ? 'bad' : 'early'} ${round}`;
      const earlyId = await adder.add(value, { delay: '1h', ...(round % 2 === 0 && { id: `early/${round}` }) });
      collectOutcome(earlyId, value);
      assert.equal(await newQueue.runNow(earlyId), true);

      collectOutcome(await adder.add(`cleared ${round}`, { delay: '1h' }), `cleared ${round}`);
      assert.equal(await newQueue.clear('delayed'), 1);
      // With a backlog, `replace` would meet no held job.
      if (round % 2 === 0) await Promise.all(waits);
    }
    for (const { value, outcome } of await Promise.all(waits)) {
      const by = notes.endedBy.get(value);
      assert.equal(by === undefined, value.startsWith('cleared'), `${value} was ended by: ${by}`);
      const wanted = by === 'new' ? `result of ${value}` : 'JOB_NOT_FOUND';
      assert.equal(outcome, value.startsWith('bad') ? 'JOB_FAILED' : wanted, `the wait for ${value}`);
    }
    assert.ok(await newQueue.removeRepeating('tick'));
    assert.equal(await newQueue.clear('dead'), Math.ceil(ROUNDS / 7));
    const isEmpty = async () => Object.values(await oldQueue.counts()).every((count) => count === 0) || undefined;
    assert.ok(await until(WAIT_MS, isEmpty), 'the queue becomes empty');
  } finally {
    stop.abort();
    await Promise.all(workers);
  }
  assert.deepEqual([notes.problems, replaced.filter((value) => notes.endedBy.has(value))], [[], []]);
  const allowed = RATE.limit * Math.ceil((performance.now() - beganMs) / RATE.per);
  assert.ok(notes.attempts <= allowed, `${notes.attempts} attempts, but the rate allows ${allowed}`);
  const ended = (isSo) => [...notes.endedBy].filter(isSo).length;
  const counts = {
    waits: waits.length,
    'jobs by the old worker': ended(([, by]) => by === 'old'),
    'by the new one': ended(([, by]) => by === 'new'),
    ticks: ended(([name]) => name.startsWith('tick')),
    'updates of held jobs': waits.length - 3 * ROUNDS,
    'progress values': notes.progress,
  };
  const summary = Object.entries(counts)
    .map(([what, count]) => `${count} ${what}`)
    .join(', ');
  assert.ok(!Object.values(counts).includes(0), `a case was not reached: ${summary}`);
  return `${summary}, ${notes.attempts} of ${allowed} allowed attempts`;
}

/** The job that an old worker holds stays, and the ids of the others become free. */
async function requireClear(oldQueue, newQueue) {
  for (const id of ['held', 'a', 'b']) await oldQueue.add(id, { id });
  const held = await oldQueue.take();
  assert.notEqual(await newQueue.add('update', { id: 'held', replace: true }), 'held');
  assert.deepEqual([await newQueue.runNow('held'), await newQueue.clear('waiting')], [false, 3]);
  await held.done();
  await oldQueue.add('again', { id: 'a' });
  assert.equal(await newQueue.clear('waiting'), 1);
}

async function attempt(job, version, notes) {
  const { value } = job;
  const name = value === 'tick' ? job.id : value;
  // All ticks have one value, so this also checks `overlap`.
  if (notes.running.has(value) || notes.endedBy.has(name)) notes.problems.push(`${name} runs twice`);
  notes.running.add(value);
  notes.attempts += 1;
  if (version === 'new') void job.progress(job.id);
  await sleep(40);
  notes.running.delete(value);
  const isBad = value.startsWith('bad');
  if (!isBad || job.attempt === 2) notes.endedBy.set(name, version);
  if (isBad) throw new Error('it failed');
  return `result of ${value}`;
}

/** The result, or the code of the error. */
async function outcomeOf(queue, id, notes) {
  const follow = async () => {
    for await (const value of queue.progress(id, { timeoutMs: WAIT_MS })) {
      assert.equal(value, id);
      notes.progress += 1;
    }
  };
  const [outcome] = await Promise.all([
    queue.result(id, { timeoutMs: WAIT_MS }).catch(({ code }) => code),
    follow().catch((error) => notes.problems.push(error)),
  ]);
  return outcome;
}
