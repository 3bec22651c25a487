import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fakeMember } from '../../membership/testing/fake-cluster-service.js';
import { placedVotes, unplacedVotes } from '../keyspaces/keyspace-view.js';
import { FakeCluster } from '../testing/fake-cluster.js';
import { type FakeKeyspace, fakeKeyspaces } from '../testing/fake-keyspaces.js';
import { RegistryError } from '../../registry/registry-error.js';
import { answerStop, askedNodes } from './can-stop.js';

const on = [1, 2, 3];
const ONE_LEFT = '1 of 3 voters would work, and 2 are needed';
const BEHIND = `${ONE_LEFT}; node 3 has not caught up with a leader`;
const full = { isFull: true };
const inMemory = { isInMemory: true };

/** Nodes 1 to 4 answer. The question is about nodes 1 and 4. */
const cases: readonly (readonly [what: string, given: FakeKeyspace, stop?: string | undefined, erase?: string])[] = [
  ['two sound replicas are left', { on }],
  ['the only replica', { on: [1] }, '0 of 1 voter would work, and 1 is needed'],
  ['two replicas at once', { on: [1, 2, 4] }, ONE_LEFT],
  ['another node is down', { on: [1, 2, 5] }, `${ONE_LEFT}; node 5 does not answer`],
  ['a shard is down already', { on: [5] }, '0 of 1 voter would work, and 1 is needed; node 5 does not answer'],
  ['a replica is missing', { on, reports: { 3: null } }, `${ONE_LEFT}; node 3 has no running replica`],
  ['a replica is corrupt', { on, row: { corrupt: [3] } }, `${ONE_LEFT}; node 3 has a corrupt replica`],
  ['the corrupt replica itself', { on, row: { corrupt: [1] } }],
  ['another disk is full', { on, reports: { 3: full } }, `${ONE_LEFT}; node 3 has no room for more data`],
  ['the full node itself', { on, reports: { 1: full } }],
  ['puts are refused already', { on, reports: { 2: full, 3: full } }],
  ['a state is old', { on, reports: { 3: { isBehind: true } } }, BEHIND],
  ['a snapshot is on its way', { on, reports: { 1: { sending: [{ to: 3, bytes: 1, ms: 1 }] } } }, BEHIND],
  ['no age and no leader', { on, reports: { 3: { leader: undefined } } }, BEHIND],
  ['no age, 100 entries behind', { on, reports: { 2: { appliedIndex: 110 } } }],
  ['no age, 101 entries behind', { on, reports: { 2: { appliedIndex: 111 } } }, BEHIND],
  ['a fresh state in an election', { on, reports: { 3: { isBehind: false, leader: undefined } } }],
  ['the old half of a joint change', { on, reports: { 2: { appliedIndex: 11, votersOutgoing: [1, 2, 4] } } }, ONE_LEFT],
  ['a move', { on, row: { planned: [1, 2, 4] } }, 'the majority could be lost during the move to nodes 1, 2 and 4'],
  ['a dropped keyspace', { on: [1], state: 'dropping' }],
  ['a restore', { on: [1], state: 'restoring' }, undefined, 'a restore or recovery still needs the data of node 1'],
  [
    'the last disk',
    { on, reports: { 2: inMemory, 3: inMemory } },
    undefined,
    'the working replicas that are left would all be in memory',
  ],
  ['all in memory', { on, reports: { 1: inMemory, 2: inMemory, 3: inMemory } }],
];

for (const [what, given, stop, erase = stop] of cases) {
  test(`can-stop: ${what}`, () => {
    const { placement, reports } = fakeKeyspaces({ a: given }, [1, 2, 3, 4]);
    for (const [isErased, reason] of [
      [false, stop],
      [true, erase],
    ] as const) {
      const { canStop, obstacles } = answerStop(placedVotes(placement, reports), reports, [1, 4], isErased);
      const obstacle = { shards: [{ id: 2, keyspace: 'a' }], message: `1 shard of keyspace a: ${reason}` };
      assert.deepEqual([canStop, obstacles], reason === undefined ? [true, []] : [false, [obstacle]]);
    }
  });
}

test('votes that are about to move count before and after the move', () => {
  const all = [1, 2, 3, 4, 5];
  const reports = new Map(all.map((id) => [id, undefined]));
  const local = new FakeCluster(all).partsOf(1).registry.local();
  for (const [voters, wantedVoters, ofThird, next, stopped, canStop] of [
    [on, 3, {}, on, [1, 4], true],
    [on, 3, { state: 'leaving' }, [1, 2, 4], [1, 4], false],
    [on, 3, { isInMemory: true }, [1, 2, 4], [1, 5], true],
    [on, 5, {}, all, [1, 4, 5], false],
    [all, 3, {}, on, [1, 2], false],
  ] as const) {
    const nodes = new Map([...local.nodes].map(([id, row]) => [id, id === 3 ? { ...row, ...ofThird } : row]));
    const cluster = { ...(local.cluster ?? assert.fail()), wantedVoters };
    const serving = unplacedVotes({ ...local, nodes, cluster }, reports, () => voters);
    for (const { votersNext } of serving) assert.deepEqual(votersNext, next);
    assert.equal(answerStop({ serving, loading: [] }, reports, stopped, false).canStop, canStop);
  }
});

test('a question names nodes and a zone that exist', () => {
  const members = [fakeMember(1, { zone: 'a' }), fakeMember(2, { zone: 'b' }), fakeMember(3, { zone: 'a' })];
  assert.deepEqual(askedNodes({ nodes: [3, 2], zone: 'a' }, members), [1, 2, 3]);
  assert.throws(() => askedNodes({}, members), { code: 'INVALID_ARGUMENT' });
  assert.throws(() => askedNodes({ nodes: [1, 4] }, members), { code: 'NODE_NOT_FOUND' });
  assert.throws(() => askedNodes({ zone: 'c' }, members), { message: 'no node is in the zone "c" (zones: a, b)' });
});

test('a node that cannot read the registry may say no, but not yes', async () => {
  const cluster = new FakeCluster(on);
  assert.equal((await cluster.service(1).canStop({ nodes: [2] })).canStop, true);
  cluster.beforeRead = () => Promise.reject(new RegistryError('UNAVAILABLE', 'no leader'));
  await assert.rejects(cluster.service(1).canStop({ nodes: [2] }), { code: 'UNAVAILABLE' });
  assert.equal((await cluster.service(1).canStop({ nodes: [2, 3] })).canStop, false);
});
