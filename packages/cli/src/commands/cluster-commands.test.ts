import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import { test } from 'node:test';
import { KvorumError } from '@kvorum/protocol';
import { fakeHealth, fakeMember } from '@kvorum/server/internal/membership/testing/fake-cluster-service.js';
import { startTestApi, type TestApi } from '@kvorum/server/internal/api/http/testing/test-api.js';
import { warn, warningFields } from '@kvorum/server/internal/env/warnings.js';
import { exitCodes } from '../exit-codes.js';
import { startFrozenEndpoint } from '../testing/frozen-endpoint.js';
import { type Ran, run } from '../testing/run.js';

function ask(api: TestApi, ...args: string[]): Promise<Ran> {
  return run([...args, '-e', `127.0.0.1:${api.port}`]);
}

test('members: roles, states and removed nodes', async (t) => {
  const api = await startTestApi(t);
  const { view } = api.cluster;
  api.cluster.view = {
    ...view,
    members: [
      fakeMember(1, { isLeader: true, zone: 'a' }),
      fakeMember(2, { state: 'leaving' }),
      fakeMember(3, { gossip: 'dead', isConnected: false }),
      fakeMember(5, { membership: 'learner', pin: 'learner', isConnected: false }),
      fakeMember(6, { membership: 'none', gossip: undefined, clientAddress: '' }),
    ],
    removed: [...view.removed, { nodeId: 7, incarnation: '00000000000000f7', why: 'left' }],
  };
  const { code, out } = await ask(api, 'members');
  assert.equal(code, 0);
  assert.equal(
    out,
    `cluster test: 3 of 3 voters

NODE  ROLE             STATE                 PEER           CLIENT         ZONE  VERSION
1     leader           alive                 10.0.0.1:2380  10.0.0.1:2379  a     0.1.0
2     voter            leaving, alive        10.0.0.2:2380  10.0.0.2:2379  -     0.1.0
3     voter            dead                  10.0.0.3:2380  10.0.0.3:2379  -     0.1.0
5     learner, pinned  alive, not connected  10.0.0.5:2380  10.0.0.5:2379  -     0.1.0
6     joining          connected             10.0.0.6:2380  -              -     0.1.0

removed: node 4 (replaced), 7 (left, or was down too long)
`,
  );
  const json = await ask(api, 'members', '--json');
  assert.deepEqual(JSON.parse(json.out), JSON.parse(JSON.stringify(api.cluster.view)));
});

test('members: round trips, if nodes are far apart', async (t) => {
  const api = await startTestApi(t);
  const members = [
    fakeMember(1, { roundTripsMs: { 2: 0.4, 3: 150.4 } }),
    fakeMember(2),
    fakeMember(3, { roundTripsMs: { 1: 149.6 } }),
  ];
  api.cluster.view = { ...api.cluster.view, members };
  assert.equal(
    (await ask(api, 'members')).out.split('\n\n')[2],
    `ROUND TRIP  TO 1    TO 2    TO 3
from 1      -       0.4 ms  150 ms
from 2      -       -       -
from 3      150 ms  -       -`,
  );
});

test('members --voters sets the number of voters, then shows the progress', async (t) => {
  const api = await startTestApi(t);
  const noted = /\n\nThe cluster adjusts the number of voters in the background, .*\n$/;
  for (const [voters, head] of [
    ['5', 'cluster test: 3 of 5 voters\n'],
    ['1', 'cluster test: 3 voters, target 1\n'],
  ] as const) {
    const { out } = await ask(api, 'members', '--voters', voters);
    assert.ok(out.startsWith(head), out);
    assert.match(out, noted);
  }
  assert.doesNotMatch((await ask(api, 'members', '--voters', '3')).out, noted);
  assert.equal((await ask(api, 'members', '--voters', '4')).code, exitCodes.usage.code);
});

test('health: a healthy cluster', async (t) => {
  const api = await startTestApi(t);
  const bare = { lagEntries: 0, syncMs: undefined, gossipHealthScore: undefined };
  const well = { ...api.cluster.report, summary: 'All is well.' };
  for (const [report, out] of [
    [
      { ...well, nodes: [fakeHealth(1, { role: 'leader', ...bare }), fakeHealth(2, { role: 'learner', ...bare })] },
      `NODE  STATE  ROLE     BEHIND
1     ready  leader   0
2     ready  learner  0

All is well.
`,
    ],
    [
      { ...well, nodes: [fakeHealth(1, { role: 'leader' }), fakeHealth(2), fakeHealth(3)] },
      `NODE  STATE  ROLE      BEHIND  SYNC P50  SYNC P99
1     ready  leader    0       0.5 ms    2 ms
2     ready  follower  0       0.5 ms    2 ms
3     ready  follower  0       0.5 ms    2 ms

All is well.
`,
    ],
  ] as const) {
    api.cluster.report = report;
    assert.deepEqual(await ask(api, 'health'), { code: 0, out, err: '' });
  }
});

test('health: a table, then warnings; exit code 1 if something needs attention', async (t) => {
  const api = await startTestApi(t);
  const nodes = [
    fakeHealth(1, { role: 'leader' }),
    fakeHealth(2, {
      role: 'preCandidate',
      lagEntries: 12_345,
      isReady: false,
      syncMs: undefined,
      gossipHealthScore: 2,
    }),
    fakeHealth(3, { error: 'no answer within 2000 ms', lagEntries: undefined, syncMs: undefined }),
  ];
  const warnings = warningFields(
    warn('NODE_DOWN', 'node 3 (10.0.0.3:2380) does not answer (no answer within 2000 ms): start it'),
  );
  const summary = 'The cluster works, but needs attention. If one more voter fails, the cluster goes down.';
  api.cluster.report = { ...api.cluster.report, status: 'degraded', summary, toleratedFailures: 0, nodes, ...warnings };
  const degraded = await ask(api, 'health', '--timeout', '2000');
  assert.deepEqual(api.cluster.asked.at(-1), ['health', 2000]);
  assert.equal(degraded.code, exitCodes.failed.code);
  assert.equal(
    degraded.out,
    `NODE  STATE      ROLE       BEHIND  SYNC P50  SYNC P99  GOSSIP SCORE
1     ready      leader     0       0.5 ms    2 ms      -
2     not ready  candidate  12,345  -         -         2
3     no answer  -          -       -         -         -

${summary}

- node 3 (10.0.0.3:2380) does not answer (no answer within 2000 ms): start it

Codes: NODE_DOWN
`,
  );
  assert.equal(degraded.err, 'kvorum: the cluster is not healthy: see above\n');
  const json = await ask(api, 'health', '--json');
  assert.deepEqual(JSON.parse(json.out), JSON.parse(JSON.stringify(api.cluster.report)));
  assert.equal(JSON.parse(json.err).error.code, 'DEGRADED');
});

test('rebalance names a repair that waits for room, and --wait fails', async (t) => {
  const api = await startTestApi(t);
  const idle = { isPaused: false, movesLeft: 0, bytesLeft: 0, msLeft: 0, moves: [], splits: [] };
  api.cluster.keyspaces.rebalance = async () => ({ ...idle, waitingForRoom: 2 });
  const [shown, waited] = [await ask(api, 'rebalance'), await ask(api, 'rebalance', '--wait')];
  assert.deepEqual([shown.code, shown.out], [0, 'No moves left. No node has room to repair 2 shards.\n']);
  assert.deepEqual(
    [waited.code, waited.err],
    [exitCodes.failed.code, 'kvorum: a repair waits for room\n  To see what to add: kvorum health\n'],
  );
});

test('leave and demote print what gets worse, and go on', async (t) => {
  const api = await startTestApi(t);
  api.cluster.room = { hasRoom: true, summary: '', notes: ['it gets tight'] };
  for (const [verb, err] of [
    ['demote', 'note: it gets tight\n'],
    ['leave', 'note: it gets tight\n'],
    ['unpin', ''],
  ] as const) {
    const ran = await ask(api, verb, verb === 'unpin' ? '2' : '3');
    assert.deepEqual([ran.code, ran.err], [0, err]);
  }
  // Such as for a node that has left already.
  api.cluster.roomWithout = () => Promise.reject(new KvorumError('NODE_NOT_FOUND', 'no node'));
  assert.equal((await ask(api, 'leave', '2')).code, 0);
});

test('each change of a node is sent, and answered when it is done', async (t) => {
  const api = await startTestApi(t);
  for (const [args, asked, out] of [
    [['demote', '2', '--timeout', '900'], ['demote', 2, 900], 'node 2 is a learner'],
    [['promote', '2'], ['promote', 2, undefined], 'node 2 is a voter'],
    [['unpin', '2'], ['unpin', 2, undefined], 'from now on, the cluster chooses whether node 2 is a voter'],
    [['transfer-leader', '3'], ['transferLeader', 3, undefined], 'node 3 is the leader'],
    [['remove', '2'], ['remove', 2, undefined], 'node 2 was removed'],
    [['leave', '--cancel', '3'], ['cancelLeave', 3, undefined], 'node 3 stays in the cluster'],
    [['leave', '3'], ['leave', 3, undefined], 'node 3 has left'],
    [['leave'], ['leave', 1, undefined], 'the node has left'],
  ] as const) {
    const ran = await ask(api, ...args);
    assert.deepEqual([ran.code, ran.out], [0, `${out}\n`], ran.err);
    assert.deepEqual(api.cluster.asked.at(-1), asked);
  }
  const json = await ask(api, 'transfer-leader', '3', '--json');
  assert.equal(json.out, '');
  assert.equal(JSON.parse(json.err).error.code, 'NODE_NOT_FOUND');
});

test('exit codes: 1 for a refusal, 8 for a change that continues, 2 for wrong ids', async (t) => {
  const api = await startTestApi(t);
  api.cluster.failure = new KvorumError('MEMBERSHIP_REFUSED', 'no learner can take its seat', {
    mayHaveHappened: false,
  });
  const refused = await ask(api, 'leave', '1');
  assert.deepEqual([refused.code, refused.err], [1, 'kvorum: no learner can take its seat\n']);
  api.cluster.failure = new KvorumError('TIMEOUT', 'not done within 900 ms, but noted', { mayHaveHappened: true });
  const noted = await ask(api, 'promote', '2');
  assert.deepEqual([noted.code, noted.err], [8, 'kvorum: not done within 900 ms, but noted\n']);
  for (const args of [['promote'], ['promote', '0'], ['remove', 'three']]) {
    assert.equal((await ask(api, ...args)).code, exitCodes.usage.code);
  }
});

test('an unreachable endpoint is skipped, but not one that fails in the middle of a change', async (t) => {
  const api = await startTestApi(t);
  const breaks = createServer(({ url, socket }, response) => {
    if (url === '/livez') response.end();
    else socket.destroy();
  });
  await new Promise<void>((resolve) => breaks.listen(0, '127.0.0.1', resolve));
  t.after(() => breaks.close());
  const address = breaks.address();
  const port = typeof address === 'object' && address !== null ? address.port : assert.fail();
  const there = `127.0.0.1:${api.port}`;
  assert.equal((await run(['promote', '2', '-e', '127.0.0.1:1', '-e', there])).code, 0);
  assert.equal((await run(['members', '-e', `127.0.0.1:${port}`, '-e', there])).code, 0);
  const unknown = await run(['promote', '2', '-e', `127.0.0.1:${port}`, '-e', there]);
  assert.equal(unknown.code, exitCodes.outcomeUnknown.code);
  assert.match(unknown.err, /no answer from .*\n {2}The change may or may not have been made\. It is safe/);
  assert.equal((await run(['members', '-e', '127.0.0.1:1'])).code, exitCodes.unavailable.code);
});

test('a frozen endpoint delays nobody, and gets no change', async (t) => {
  const [frozen, api] = [await startFrozenEndpoint(t), await startTestApi(t)];
  const silent = `127.0.0.1:${frozen.port}`;
  for (const args of [['members'], ['health'], ['promote', '2']]) {
    const { code, err } = await run([...args, '--timeout', '100', '-e', silent, '-e', `127.0.0.1:${api.port}`]);
    assert.deepEqual([code, err], [0, ''], args.join(' '));
  }
  const alone = await run(['promote', '2', '--timeout', '100', '-e', silent]);
  assert.equal(alone.code, exitCodes.unavailable.code);
  const words = `kvorum: no answer from http://${silent} (timed out after 2100 ms); nothing was changed\n`;
  assert.ok(alone.err.startsWith(words), alone.err);
  assert.deepEqual(
    frozen.heard,
    Array.from({ length: 4 }, () => 'GET /livez HTTP/1.1'),
  );
});

test('leave without a node needs a single endpoint, because others are other nodes', async (t) => {
  const api = await startTestApi(t);
  const { code, err } = await ask(api, 'leave', '-e', '127.0.0.1:1');
  assert.equal(code, exitCodes.usage.code);
  const words = 'give the id of the node: kvorum leave NODE. It can be omitted only with one endpoint, but there are 2';
  assert.equal(err, `kvorum: ${words}\n`);
  assert.deepEqual(api.cluster.asked, []);
  assert.equal((await ask(api, 'leave', '3', '-e', '127.0.0.1:1')).code, 0);
});

test('settings: shows all or one, and accepts changes in several formats', async (t) => {
  const api = await startTestApi(t);
  assert.equal(
    (await ask(api, 'settings')).out,
    `SETTING        VALUE  MEANING
history        1h     how long old versions of keys are kept
history-bytes  64MiB  space for old versions of keys; if they need more, the oldest are deleted early. The effective limit is at least four times the size of the current data
`,
  );
  for (const [args, out] of [
    [['history'], '1h\n'],
    [['history', '10s'], 'history is 10s\n'],
    [['history=20m'], 'history is 20m\n'],
    [['history', 'keep', 'everything'], 'history is everything\n'],
    [['history-bytes', '1GiB'], 'history-bytes is 1GiB\n'],
    [['historyBytes'], '1GiB\n'],
    [['--json'], '{"history":"everything","historyBytes":"1GiB"}\n'],
    [['history', '--json'], '{"history":"everything"}\n'],
  ] as const) {
    const ran = await ask(api, 'settings', ...args);
    assert.deepEqual([ran.code, ran.out], [0, out], args.join(' '));
  }
  const { out } = await ask(api, 'settings');
  assert.match(out, /^history-bytes +1GiB +not used while the setting history is "everything"$/m);
  assert.equal((await ask(api, 'settings', 'history-bytes', '1GB')).out, 'history-bytes is 1GB\n');
  const unknown = await ask(api, 'settings', 'histery', '1h');
  assert.deepEqual(
    [unknown.code, unknown.err],
    [exitCodes.usage.code, 'kvorum: unknown setting "histery"; allowed: history, history-bytes\n'],
  );
  const wrong = await ask(api, 'settings', 'history', 'soon');
  assert.deepEqual([wrong.code, wrong.err.includes('allowed: a time from 1s')], [exitCodes.usage.code, true]);
});

test('compact: to a revision or all; repeating it changes nothing; history in use is reported', async (t) => {
  const api = await startTestApi(t);
  // A short list would hold no history.
  for (const value of ['1', '2', '3', '4']) await api.node.kv.put(Buffer.from('key'), Buffer.alloc(100_000, value));
  for (const [args, out] of [
    [['3'], 'the oldest revision that can be read is 3\n'],
    [[], 'the oldest revision that can be read is 5\n'],
    [[], 'the oldest revision that can be read is 5\n'],
    [['2'], 'the oldest revision that can be read is 5\n'],
  ] as const) {
    const ran = await ask(api, 'compact', ...args);
    assert.deepEqual([ran.code, ran.out, ran.err], [0, out, '']);
  }
  assert.equal((await ask(api, 'compact', '100')).code, exitCodes.failed.code);
  assert.equal((await ask(api, 'compact', 'all')).code, exitCodes.usage.code);
  const unread = await api.node.kv.list();
  assert.equal(unread.revision, 5);
  for (const value of ['5', '6', '7', '8']) await api.node.kv.put(Buffer.from('key'), Buffer.from(value));
  const held = await ask(api, 'compact', '9');
  assert.equal(held.code, 0);
  assert.match(
    held.out,
    /^the oldest revision that can be read is 5, not 9, because a watch or a list request still needs .*\nTry again later/,
  );
});

test('an older node without settings gives an error that says so', async (t) => {
  const older = createServer(({ url }, response) => {
    if (url === '/livez') response.end();
    else response.writeHead(404).end('{"error":{"code":"ROUTE_NOT_FOUND","message":"no such route"}}');
  });
  await new Promise<void>((resolve) => older.listen(0, '127.0.0.1', resolve));
  t.after(() => older.close());
  const address = older.address();
  const port = typeof address === 'object' && address !== null ? address.port : assert.fail();
  for (const args of [['settings'], ['settings', 'history', '1h']]) {
    const { code, err } = await run([...args, '-e', `127.0.0.1:${port}`]);
    assert.equal(code, exitCodes.failed.code);
    assert.match(
      err,
      /does not support this request\n {2}Check that --endpoint .* the node runs an older version of kvorum: upgrade it/,
    );
  }
});

test('can-stop: the exit code is the answer, and --wait outlasts a no and an outage', async (t) => {
  const api = await startTestApi(t);
  const yes = await ask(api, 'can-stop', '1', '3', '--zone', 'eu 1', '--erase');
  assert.deepEqual([yes.code, yes.out], [0, 'Yes.\n']);
  assert.deepEqual(api.cluster.asked, [['canStop', { nodes: [1, 3], zone: 'eu 1', erase: true }]]);
  const no = { canStop: false, nodes: [2], summary: 'No.', obstacles: [{ shards: [], message: 'the reason' }] };
  api.cluster.stopAnswers.push(no, no, no);
  const refused = await ask(api, 'can-stop', '2', '--json');
  assert.deepEqual([refused.code, JSON.parse(refused.out)], [1, no]);
  api.cluster.failure = new KvorumError('UNAVAILABLE', 'starting', { mayHaveHappened: false });
  const waited = await ask(api, 'can-stop', '2', '--wait');
  assert.deepEqual([waited.code, waited.out], [0, 'No.\n- the reason\nYes.\n']);
  api.cluster.failure = new KvorumError('NODE_NOT_FOUND', 'no node 9');
  assert.equal((await ask(api, 'can-stop', '9', '--wait')).code, 1);
  for (const args of [[], ['two'], ['--zone', 'a', '--zone', 'b']])
    assert.equal((await ask(api, 'can-stop', ...args)).code, exitCodes.usage.code, args.join(' '));
  for (const query of ['nodes=', 'nodes=1,,2', 'node=1', 'nodes=1&erase=maybe'])
    assert.equal((await api.call('GET', `/cluster/can-stop?${query}`)).status, 400, query);
});
