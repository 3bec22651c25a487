/** Finding and stopping a job with `kvorum queue`. */
import assert from 'node:assert/strict';
import { hostname } from 'node:os';
import { test, type TestContext } from 'node:test';
import { BACKLOG_GROUPS_MAX } from '@kvorum/client/internal/recipes/queue/reading/backlog.js';
import { startNode } from '@kvorum/server/internal/embedded/index.js';
import { run } from '../testing/run.js';

async function start(t: TestContext) {
  const node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  t.after(() => node.close({ timeoutMs: 0 }));
  const kvorum = (line: string) =>
    run(`queue ${line}`.split(' '), { env: { KVORUM_ENDPOINTS: node.clientAddress ?? '' } });
  /** The printed lines, with a bar between columns, and words in place of what differs between runs. */
  const lines = async (line: string) => {
    const { code, out, err } = await kvorum(line);
    assert.equal(code, 0, `${line}: ${err}`);
    return out
      .replaceAll(`${hostname()}, process ${process.pid}`, 'THIS')
      .replaceAll(/20[\d-]{8}T[\d:]{8}Z/g, 'DATE')
      .replaceAll(/\b\d+m?s\b/g, 'AGE')
      .replaceAll(/ {2,}/g, '|')
      .trimEnd()
      .split('\n');
  };
  const json = async (line: string) => JSON.parse((await kvorum(`${line} --json`)).out);
  return { node, queue: node.queue('q'), kvorum, lines, json };
}

test('show names the worker of an active job, and marks one that cancel --force has cancelled', async (t) => {
  const { queue, kvorum, lines, json } = await start(t);
  await queue.addMany(['a', 'b', 'c'], { id: String });
  const [first] = [await queue.take(), await queue.take()];
  assert.deepEqual(await lines('show q a'), [
    'id|a',
    'state|active',
    'worker|THIS',
    'started|DATE',
    'running for|AGE',
    'priority|0',
    'due|DATE',
    'attempts made|1',
    'value|"a"',
  ]);
  assert.deepEqual(await json('show q a'), await queue.get('a'));
  assert.deepEqual(await lines('cancel q a --force'), [
    'job a removed; if it was running, its worker is told to stop it',
  ]);
  assert.deepEqual((await lines('show q')).slice(2), [
    '',
    'JOB|STATE|RUNNING|WORKER|PRIORITY|TIME|VALUE',
    'a|cancelled, still running|AGE|THIS|0|DATE|"a"',
    'b|active|AGE|THIS|0|DATE|"b"',
    'c|waiting|-|-|0|DATE|"c"',
  ]);
  assert.equal((await json('show q')).jobs[0].cancelled, true);
  await first?.done();
  assert.deepEqual(await lines('show q a'), ['id|a', 'state|cancelled']);
  assert.deepEqual(await kvorum('result q a'), { code: 1, out: '', err: 'kvorum: job a was cancelled while it ran\n' });
  assert.equal(JSON.parse((await kvorum('result q a --json')).err).error.code, 'JOB_CANCELLED');
});

test('show tells a done job from one without a result, and from one that never existed', async (t) => {
  const { queue, kvorum, lines, json } = await start(t);
  const results: Record<string, unknown> = { kept: { n: 1 }, empty: undefined, large: 'x'.repeat(2_000_000) };
  await queue.addMany(Object.keys(results), { id: String });
  const stop = new AbortController();
  const working = queue.work(({ id }) => results[id], { keep: '1h', signal: stop.signal, onError: () => undefined });
  await assert.rejects(queue.result('large'), { code: 'RESULT_DROPPED' });
  stop.abort();
  await working;
  assert.deepEqual(await lines('show q kept'), ['id|kept', 'state|done', 'result|{"n":1}']);
  assert.deepEqual(await json('show q kept'), { id: 'kept', state: 'done', result: { n: 1 } });
  assert.deepEqual(await json('show q empty'), { id: 'empty', state: 'done' });
  assert.match((await lines('show q large')).join(), /^id\|large,state\|done,error\|.*Do not add job large again/);
  const { code, err } = await kvorum('result q large --json');
  assert.deepEqual([code, JSON.parse(err).error.code], [1, 'RESULT_DROPPED']);
  assert.deepEqual(await kvorum('show q other'), {
    code: 1,
    out: '',
    err: 'kvorum: the queue "q" has no job with the id "other"\n',
  });
});

test('show has the former id of a dead letter', async (t) => {
  const { queue, lines } = await start(t);
  await queue.add(1, { id: 'a' });
  await (await queue.take())?.bury('no');
  await queue.add(2, { id: 'a' });
  const { id } = (await queue.list('dead')).jobs[0] ?? assert.fail();
  assert.deepEqual((await lines(`show q ${id}`)).slice(0, 3), [`id|${id}`, 'former id|a', 'state|dead']);
  assert.deepEqual(await lines('show q --state dead'), [
    'JOB|FORMER ID|STATE|PRIORITY|TIME|VALUE|ERROR',
    `${id}|a|dead|0|DATE|1|no`,
  ]);
});

test('show says when jobs wait and none is active, unless the queue is paused', async (t) => {
  const { queue, lines } = await start(t);
  const steps = [
    () => undefined,
    () => queue.addMany([1, 2]),
    () => queue.pause(),
    () => queue.resume(),
    () => queue.take(),
  ];
  const said: boolean[] = [];
  for (const step of steps) {
    await step();
    said.push((await lines('show q')).some((line) => line.startsWith('Jobs are waiting, but none is active.')));
  }
  assert.deepEqual(said, [false, true, false, true, false]);
});

test('show and clear with --group leave the other groups out', async (t) => {
  const { queue, kvorum, lines } = await start(t);
  for (const id of ['a1', 'a2', 'b1']) await queue.add(0, { id, group: id.slice(0, 1) });
  const table = ['JOB|STATE|GROUP|PRIORITY|TIME|VALUE', 'a1|waiting|a|0|DATE|0', 'a2|waiting|a|0|DATE|0'];
  assert.deepEqual((await lines('show q --group a')).slice(1), ['q|2|0|0|0|AGE|no', '', ...table]);
  assert.deepEqual(await lines('show q --group a --state waiting'), table);
  assert.equal((await kvorum('show q a1 --group a')).code, 2);
  assert.deepEqual(await lines('clear q --group a --state waiting --yes'), ['waiting jobs deleted: 2']);
  assert.deepEqual(
    (await queue.list('waiting')).jobs.map(({ id }) => id),
    ['b1'],
  );
});

test('list says when it has not read all groups, and --max-age reads them', async (t) => {
  const { node, queue, lines, json } = await start(t);
  await queue.add(0, { group: 'g' });
  const head = (await node.get('queues/q/groups/g'))?.text() ?? assert.fail();
  await node.setMany(
    Array.from({ length: BACKLOG_GROUPS_MAX + 1 }, (_, at) => [`queues/q/groups/h${at}`, head] as const),
  );
  assert.deepEqual((await lines('list q')).slice(1), [
    'q|1|0|0|0|>=AGE|no',
    '(>=: the queue has too many groups to read them all; kvorum queue list --max-age reads all)',
  ]);
  assert.equal((await json('list q')).queues[0].oldestWaitingIsPartial, true);
  assert.deepEqual((await lines('list q --max-age 1h')).slice(1), ['q|1|0|0|0|AGE|no']);
});
