import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { JsonText } from '@kvorum/client/internal/recipes/queue/formats/job-json.js';
import { startNode } from '@kvorum/server/internal/embedded/index.js';
import { run } from '../testing/run.js';

async function start(t: TestContext) {
  const node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  t.after(() => node.close());
  const env: Record<string, string> = { KVORUM_ENDPOINTS: node.clientAddress ?? '' };
  const kvorum = (line: string, stdin = '') => run(line.split(' '), { env, stdin });
  const ok = async (line: string, stdin = '') => {
    const { code, out, err } = await kvorum(line, stdin);
    assert.equal(code, 0, `${line}: ${err}`);
    return out.replaceAll(/20[\d-]{8}T[\d:]{8}Z/g, 'YYYY-MM-DDThh:mm:ssZ');
  };
  return { node, env, kvorum, ok };
}

test('adds, shows, pauses and retries', async (t) => {
  const { node, kvorum, ok } = await start(t);
  assert.equal(
    await ok('queue add q - --id a --delay 1h --priority 3 --attempts 2 --backoff 5s', '{"to": "ann"}\n'),
    'a\n',
  );
  assert.equal(await ok('queue add q 1 --id a --delay -5s --json'), '{"id":"a","added":false}\n');
  await node.queue('q').repeat('nightly', 1, { cron: '30 2 * * *', overlap: 'skip' });
  for (const id of 'bc') await node.json.set(`queues/q/dead/${id}`, { value: 'v', error: 'no\n at x', time: 1.8e12 });
  assert.match(await ok('queue pause q'), / yes\n$/);
  assert.deepEqual((await ok('queue show q --limit 1')).split('\n'), [
    'QUEUE  WAITING  DELAYED  ACTIVE  DEAD  OLDEST  PAUSED',
    'q      0        1        0       2     -       yes',
    '',
    'JOB  STATE    PRIORITY  TIME                  VALUE         ERROR',
    'a    delayed  3         YYYY-MM-DDThh:mm:ssZ  {"to":"ann"}',
    'b    dead     0         YYYY-MM-DDThh:mm:ssZ  "v"           no',
    '(there are more jobs; list them with --state)',
    '',
    'REPEATING  SCHEDULE          OVERLAP  NEXT                  VALUE',
    'nightly    30 2 * * * (UTC)  skip     YYYY-MM-DDThh:mm:ssZ  1',
    '',
  ]);
  assert.match(await ok('queue show q a'), /\nattempts allowed {2}2\nbackoff +5s\n/);
  assert.equal(await ok('queue retry q b'), 'dead letters retried: 1\n');
  assert.deepEqual(await kvorum('queue retry q b'), {
    code: 1,
    out: '',
    err: 'kvorum: the queue "q" has no dead letter with the id "b"\n',
  });
  assert.equal(await ok('queue retry q --all --json'), '{"retried":1}\n');
  await ok('queue resume q');
  assert.equal(await node.queue('q').isPaused(), false);
});

test('shows the stack of a dead letter, and deletes dead letters by age or all', async (t) => {
  const { node, ok } = await start(t);
  const letter = { value: 1, error: 'no', stack: 'Error: no\n    at send (mail.js:1:1)' };
  for (const [id, time] of Object.entries({ old: Date.now() - 7_200_000, new: Date.now(), unknown: undefined }))
    await node.json.set(`queues/q/dead/${id}`, { ...letter, time });
  await node.queue('q').add('waiting');
  assert.match(await ok('queue show q old'), /\nstack +Error: no\n +at send \(mail.js:1:1\)\n$/);
  assert.equal(await ok('queue delete-dead q --older-than 1h'), 'dead letters deleted: 1\n');
  assert.equal(await ok('queue delete-dead q --all --json'), '{"deleted":2}\n');
  assert.deepEqual(await node.queue('q').counts(), { waiting: 1, delayed: 0, active: 0, dead: 0 });
});

test('remove cancels one job, and tells a running one from a missing one', async (t) => {
  const { node, kvorum, ok } = await start(t);
  const queue = node.queue('q');
  await queue.addMany(['running', 'a', 'b', 'c'], { id: String });
  await queue.take();
  assert.equal(await ok('queue remove q a'), 'job a removed\n');
  assert.equal(await ok('queue cancel q b --json'), '{"id":"b"}\n');
  for (const [id, err] of Object.entries({
    a: 'kvorum: the queue "q" has no job with the id "a"\n',
    running:
      'kvorum: a worker holds the job "running"\n  To cancel the running job, add --force. Otherwise try again when its attempt has ended.\n',
  }))
    assert.deepEqual(await kvorum(`queue remove q ${id}`), { code: 1, out: '', err });
  await queue.add('second', { id: 'running', replace: true });
  const { code, out, err } = await kvorum('queue remove q running --json');
  assert.match(`${code} ${out}${err}`, /^1 (?=.*the other job for this id was deleted).*"mayHaveHappened":true/);
  assert.deepEqual(await queue.counts(), { waiting: 1, delayed: 0, active: 1, dead: 0 });
});

test('--max-age fails for an old job', async (t) => {
  const { node, kvorum, ok } = await start(t);
  await node.set(`queues/q/jobs/${(Date.now() - 3 * 3_600_000).toString(36).padStart(9, '0')}abcdefgh`, '1');
  assert.match(await ok('queue list --max-age 4h'), / 3h +no\n$/);
  const { code, err } = await kvorum('queue list q empty --max-age 2h');
  assert.deepEqual([code, err.split('\n')[0]], [1, 'kvorum: jobs have waited longer than 2h in: q']);
});

for (const shards of [undefined, 2]) {
  test(`list finds a queue among the jobs of another; shards: ${shards ?? 'none'}`, async (t) => {
    const { node, ok } = await start(t);
    await node.cluster.keyspaces.create('s', { shards });
    const jobs = {
      '{mail}': 1_500,
      '{mail}/jobs/x': 2,
      '{mail}/jobs/x/jobs/y': 300,
      '{mail}/order/z': 1,
      '{next}/a': 3,
    };
    for (const [name, count] of Object.entries(jobs))
      await node.keyspace('s').queue(name).addMany(Array(count).fill(0));
    const { queues } = JSON.parse(await ok('queue list --keyspace s --json')) as {
      queues: { name: string; waiting: number }[];
    };
    const { '{mail}': mail, ...others } = jobs;
    // In a sharded keyspace, `mail` and `{mail}` are the same queue.
    const expected = shards === undefined ? jobs : { mail, ...others };
    assert.deepEqual(Object.fromEntries(queues.map(({ name, waiting }) => [name, waiting])), expected);
  });
}

test('in a sharded keyspace below a prefix, a grant on one queue is enough', async (t) => {
  const { node, env, kvorum, ok } = await start(t);
  await node.cluster.keyspaces.create('s', { shards: 2 });
  const app = node.keyspace('s').prefix('app/');
  await app.queue('a').addMany(Array.from({ length: 1_002 }, (_, at) => at));
  await app.queue('{t}/b').pause();
  const at = '--keyspace s --prefix app/';
  assert.match(await ok(`queue list ${at}`), /\na +1002 .* no\n\{t\}\/b +0 .* yes\n$/);
  await ok('role add r');
  await ok(`role grant r read ${at}queues/{a}/`);
  await ok('user add u --role r --no-password');
  const token = await ok('token create t --for u');
  await ok('auth enable', 'secret');
  env['KVORUM_AUTH_TOKEN'] = token;
  assert.match((await kvorum(`queue list ${at}`)).err, /Add the names of the queues/);
  await ok(`queue show a ${at}`);
  const lines = (await ok(`queue show a --state waiting --limit 1001 --json ${at}`)).trim().split('\n');
  assert.equal(lines.length, 1_001);
  assert.match(lines.at(-1) ?? '', /"value":1000,/);
  for (const line of ['pause a', 'add a 1', 'remove a 1', 'show b'])
    assert.equal((await kvorum(`queue ${line} ${at}`)).code, 9, line);
});

test('no control character of a program reaches the terminal', async (t) => {
  const { node, kvorum } = await start(t);
  const text = 'a\u001b[2J\u009b\r';
  const queue = node.queue(text);
  await queue.add(text, { id: text });
  await (await queue.take())?.bury(new Error(text));
  await queue.repeat(text, text, { every: '1h' });
  for (const line of [
    'list',
    `show ${text}`,
    `show ${text} ${text}`,
    `show ${text} x${text}`,
    `result ${text} ${text}`,
    `result ${text} x${text}`,
    `run-now ${text} ${text}`,
    `remove ${text} ${text}`,
    `add ${text} 1 --id ${text}`,
  ]) {
    for (const json of ['', ' --json']) {
      const { out, err } = await kvorum(`queue ${line}${json}`);
      assert.match(out + err, /^[ -~\n]*u001b[ -~\n]*$/);
    }
  }
});

test('wrong arguments change nothing', async (t) => {
  const { node, kvorum } = await start(t);
  const adds = ['hello', '-', '1 --replace', '1 --delay 5', '1 --priority 10', '1 --id='].map(
    (rest) => `add q ${rest}`,
  );
  const deletes = ['', ' --all --older-than 1d', ' --older-than 7', ' a --all'].map((rest) => `delete-dead q${rest}`);
  for (const line of [
    ...adds,
    ...deletes,
    'pause ',
    'clear q --yes',
    'clear q --state active --yes',
    'result q a --wait 5',
    'run-now q',
    'remove q',
    'retry q',
    'retry q a --all',
    'show q a --limit 1',
    'show q --state done',
  ]) {
    assert.equal((await kvorum(`queue ${line}`)).code, 2, line);
  }
  assert.equal(await node.count(), 0);
});

test('show keeps the digits of numbers that another language has added', async (t) => {
  const { node, ok } = await start(t);
  const body = '{\n  "id": 18446744073709551615,\n  "to": "\\u00e4 \\" $& \u009b"\n}';
  await fetch(`http://${node.clientAddress}/queues/q/jobs?id=a`, { method: 'POST', body });
  await node.set('queues/q/jobs/by-hand', 'not "json');
  for (const line of ['q', 'q a', 'q --state waiting'].flatMap((each) => [each, `${each} --json`])) {
    const out = await ok(`queue show ${line}`);
    assert.ok(out.includes('{"id":18446744073709551615,"to":"ä \\" $& \\u009b"}'), out);
    if (line.endsWith('--json')) for (const json of out.trim().split('\n')) JSON.parse(json);
  }
  assert.match(await ok('queue show q by-hand --json'), /"value":"not \\"json"/);
});

test('the command and HTTP show the digits of a bigint in a repeating job and in progress', async (t) => {
  const { node, ok } = await start(t);
  const [queue, value, json] = [node.queue('q'), { id: 2n ** 64n - 1n }, '{"id":18446744073709551615}'];
  await queue.repeat('r', value, { every: '1h' });
  for (const line of ['q', 'q --json']) assert.ok((await ok(`queue show ${line}`)).includes(json), line);
  const [id, stop, shown] = [await queue.add(1), new AbortController(), [] as string[]];
  const progress = queue.progress(id);
  await queue.work(
    async (job) => {
      stop.abort();
      await job.progress(value);
      await progress.next();
      for (const line of [id, `${id} --json`, '--state active']) shown.push(await ok(`queue show q ${line}`));
      shown.push(await (await fetch(`http://${node.clientAddress}/queues/q/job?id=${id}`)).text());
    },
    { signal: stop.signal },
  );
  await progress.return(undefined);
  assert.deepEqual(
    shown.map((out) => out.includes(json)),
    [true, true, true, true],
  );
});

test('replaces a job, runs it now, shows its progress, and prints its result with all digits', async (t) => {
  const { node, kvorum, ok } = await start(t);
  const queue = node.queue('q');
  const json = '{"n":18446744073709551615,"a b":1.10}';
  await ok('queue add q 1 --id a');
  assert.equal(await ok('queue add q - --id a --replace --delay 1h', `${json.replace(',', ',\n ')}\n`), 'a\n');
  const err = 'kvorum: job a is still delayed\n  Wait again, or check that a worker is running.\n';
  for (const wait of ['0', '1ms', '100ms'])
    assert.deepEqual(await kvorum(`queue result q a --wait ${wait}`), { code: 1, out: '', err });
  const result = ok('queue result q a');
  assert.equal(await ok('queue run-now q a'), 'job a is due now\n');
  assert.equal((await kvorum('queue run-now q a')).code, 1);
  const stop = new AbortController();
  let shown: string[] = [];
  await queue.work(
    async (job) => {
      void job.progress(0);
      for await (const _ of queue.progress('a')) break;
      stop.abort();
      shown = await Promise.all(['queue show q', 'queue show q a', 'export'].map((line) => ok(line)));
      return new JsonText(job.json);
    },
    { keep: '1h', signal: stop.signal },
  );
  const [table = '', lines = '', exportWhileActive = ''] = shown;
  assert.match(table, / PROGRESS\na +active .*\} {2}0\n$/);
  assert.match(lines, /\nprogress +0\n/);
  assert.equal(await result, `${json}\n`);
  assert.equal(await ok('queue result q a --wait 0 --json'), `{"id":"a","result":${json}}\n`);
  assert.equal(await ok('queue result q a --wait 2d'), `${json}\n`);
  assert.equal((await kvorum('queue result q b')).code, 1);
  assert.match(await ok('queue list'), /PAUSED\nq +0 +0 +0 +0 +- +no\n$/);

  for (const name of ['active', 'done']) await node.cluster.keyspaces.create(name);
  await ok('import - --keyspace active', exportWhileActive);
  assert.equal(await node.keyspace('active').count({ prefix: 'queues/q/progress/' }), 0);
  assert.equal((await node.keyspace('active').queue('q').get('a'))?.state, 'waiting');
  await ok('import - --keyspace done', (await kvorum('export')).out);
  assert.equal(await ok('queue result q a --keyspace done'), `${json}\n`);
  assert.match(await ok('export --keyspace done'), /results\/a".*"expiresAt"/);
});

test('clear deletes only after the name is typed, or with --yes', async (t) => {
  const { node, kvorum, ok } = await start(t);
  await node.queue('q').addMany([1, 2]);
  await node.queue('q').add(3, { delay: '1h' });
  for (const [flag, typed] of [
    ['', ''],
    ['', 'y\n'],
    [' --json', 'q\n'],
  ])
    assert.equal((await kvorum(`queue clear q --state waiting${flag}`, typed)).code, 2);
  assert.deepEqual(await kvorum('queue clear q --state waiting', 'q\n'), {
    code: 0,
    out: 'waiting jobs deleted: 2\n',
    err: 'This deletes all waiting jobs (now 2) of the queue q for good.\nType its name to go on: \n',
  });
  assert.equal(await ok('queue clear q --state delayed --yes --json'), '{"deleted":1}\n');
});

test('adds jobs to a group, shows them, and copies them with export and import', async (t) => {
  const { node, ok } = await start(t);
  for (const id of 'abc') await ok(`queue add q 1 --id ${id} --group ann`);
  assert.deepEqual((await ok('queue show q --state waiting --limit 2')).split('\n'), [
    'JOB  STATE    GROUP  PRIORITY  TIME                  VALUE',
    'a    waiting  ann    0         YYYY-MM-DDThh:mm:ssZ  1',
    'b    waiting  ann    0         YYYY-MM-DDThh:mm:ssZ  1',
    '',
  ]);
  assert.match(await ok('queue show q c'), /\ngroup +ann\n/);
  await ok('import - --prefix copy/', await ok('export'));
  const rows = (await node.list({ prefix: 'copy/' }).toArray()).sort((a, b) => a.modRevision - b.modRevision);
  assert.deepEqual(
    rows.slice(-2).map((row) => row.keyText().split('/')[3]),
    ['jobs', 'groups'],
  );
  const copy = node.prefix('copy/').queue('q');
  await copy.add(1, { id: 'd', group: 'ann' });
  for (const id of 'abcd') {
    const job = await copy.take({ wait: 0 });
    assert.deepEqual([job?.id, await copy.take({ wait: 0 })], [id, undefined]);
    await job?.done();
  }
});
