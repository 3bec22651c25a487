import assert from 'node:assert/strict';
import { test } from 'node:test';
import { planKeyspaces } from './keyspace-plan.js';
import type { DirectorySurvey, PlacementSurvey, ShardSurvey } from './survey.js';

function copy(shard: number, lastTerm: number, lastIndex: number, more: Partial<ShardSurvey> = {}): ShardSurvey {
  const log = { lastTerm, lastIndex, commitIndex: lastIndex, flushedIndex: 0 };
  const members = { voters: [1, 2, 3], votersOutgoing: [], votersBefore: [], learners: [] };
  const data = { revision: 1, compactRevision: 0, keys: 0, isCorrupt: false, problems: [] };
  return { shard, keyspace: 'a', keyspaceId: 1, ...log, ...members, ...data, ...more };
}

function directory(shards: readonly ShardSurvey[], at: number): DirectorySurvey {
  const identity = { nodeId: at + 1, clusterId: '', incarnation: '', epoch: 1 };
  return { path: `/${at + 1}`, ...identity, shards, lostShards: [], logProblem: undefined };
}

function listed(state: 'active' | 'restoring' | 'dropping', shards: number[]): PlacementSurvey {
  return {
    keyspaces: [{ name: 'a', id: 1, replicas: 5, state, shards }],
    shards: shards.map((id) => ({ id, keyspace: 'a', slots: [0, 16_384], holders: [1, 4] })),
    ended: [],
  };
}

const active = listed('active', [5]);
const corrupt = { isCorrupt: true };
const cases: readonly (readonly [string, ShardSurvey[][], PlacementSurvey | undefined, string[]])[] = [
  [
    'the later term wins over the longer log',
    [[copy(5, 2, 90)], [copy(5, 3, 40)]],
    active,
    ['a ×5: shard 5 of /2; also 3,4'],
  ],
  [
    'an intact copy wins over a corrupt one',
    [[copy(5, 3, 90, corrupt)], [copy(5, 2, 9)]],
    active,
    ['a ×5: shard 5 of /2; also 3,4'],
  ],
  ['no copy', [[]], active, ['a ×5: no given directory has a usable copy; it was on node 4']],
  ['it waited for a restore', [[]], listed('restoring', []), ['a ×5: no given directory has a usable copy']],
  [
    'only a corrupt copy',
    [[copy(5, 2, 9, corrupt)]],
    active,
    ['a ×5: its only copy here is marked as corrupt (--accept-corrupt takes it); it was on nodes 2, 3, 4'],
  ],
  ['the registry has lost the row', [[copy(5, 2, 9)]], undefined, ['a ×3: shard 5 of /1; also 2,3; unlisted']],
  [
    'the name is in use again',
    [[copy(5, 9, 90)], [copy(7, 2, 3, { keyspaceId: 2 })]],
    listed('dropping', [5]),
    ['a ×3: shard 7 of /2; also 3; unlisted'],
  ],
  ['a successor wins', [[copy(5, 9, 90)], [copy(7, 10, 91)]], active, ['a ×5: shard 7 of /2; also 3,4']],
  [
    'an unfinished successor does not',
    [[copy(5, 9, 90), copy(7, 9, 80, { isUnrecorded: true })]],
    active,
    ['a ×5: shard 5 of /1; also 2,3,4'],
  ],
  ['it is being dropped', [[copy(5, 2, 9)]], listed('dropping', [5]), []],
  ['one copy is sealed', [[copy(5, 2, 9)], [copy(5, 2, 10, { isSealed: true })]], active, []],
  ['its shard has ended', [[copy(5, 2, 9)]], { keyspaces: [], shards: [], ended: [[5, 6]] }, []],
];

for (const [name, stores, placement, expected] of cases) {
  test(`keyspaces in a recovery: ${name}`, () => {
    const plans = planKeyspaces(stores.map(directory), placement, false).map((plan) => {
      const found = `shard ${plan.copy?.shard} of ${plan.copy?.path}; also ${plan.otherNodes}${plan.isUnlisted ? '; unlisted' : ''}`;
      return `${plan.name} ×${plan.replicas}: ${plan.copy === undefined ? plan.problem : found}`;
    });
    assert.deepEqual(plans, expected);
  });
}

test('keyspaces in a recovery: a corrupt copy is taken on request', () => {
  const [plan] = planKeyspaces([directory([copy(5, 2, 9, corrupt)], 0)], active, true);
  assert.equal(plan?.copy?.path, '/1');
});

test('keyspaces in a recovery: every slot occurs once, also if the registry has lost the rows', () => {
  const stores = [[copy(6, 2, 9, { slots: [4096, 8192] })], [copy(8, 2, 5, { slots: [12_288, 16_384] })]];
  const plans = planKeyspaces(stores.map(directory), undefined, false);
  assert.deepEqual(
    plans.map((plan) => `${plan.slots} ${plan.isSharded} ${plan.copy?.path}`),
    ['0,4096 true undefined', '4096,8192 true /1', '8192,12288 true undefined', '12288,16384 true /2'],
  );
});

test('keyspaces in a recovery: the quota is that of the row, or without one that of the shards', () => {
  const quota = { maxBytes: 2_000, whenFull: 'evict' } as const;
  const directories = [directory([copy(5, 2, 9, { slots: [0, 4096], quota })], 0)];
  const limited = { ...active, keyspaces: active.keyspaces.map((row) => ({ ...row, quota })) };
  assert.deepEqual(
    [limited, active, undefined].map((placement) => planKeyspaces(directories, placement, false)[0]?.quota),
    [quota, undefined, { ...quota, maxBytes: 8_000 }],
  );
});

test('keyspaces in a recovery: each slot comes from the youngest shard with a copy', () => {
  const [parent, child] = [copy(5, 9, 90), copy(7, 2, 2, { slots: [8192, 16_384] })];
  const grandchild = copy(8, 1, 1, { slots: [8192, 12_288] });
  const ended = { ...active, shards: [], ended: [[5, 6] as const] };
  for (const [stores, placement, expected] of [
    [[parent, child, grandchild], active, '0:5 8192:8 12288:7'],
    [[parent, { ...child, isUnrecorded: true }], active, '0:5 8192:5'],
    [[parent, child], ended, '0:5 8192:7'],
    [[grandchild], undefined, '0:undefined 8192:8 12288:undefined'],
    [[parent, { ...child, isSealed: true }], active, ''],
  ] as const) {
    const plans = planKeyspaces([directory(stores, 0)], placement, false);
    assert.equal(plans.map((plan) => `${plan.slots[0]}:${plan.copy?.shard}`).join(' '), expected);
  }
});
