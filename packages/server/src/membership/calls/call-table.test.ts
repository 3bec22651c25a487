import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { PeerCallError } from '../../transport/calls/peer-call-error.js';
import { GOSSIP_KEYS_MAX } from '../../transport/gossip/key-ring.js';
import * as calls from './call-table.js';
import { answerCall, type CallDefinition, decodeBody, encodeBody } from './peer-calls.js';

/** A body as released versions send it. Its fields are required, unless they are listed. */
interface Example {
  readonly body: Readonly<Record<string, unknown>>;
  /** Can be missing, but not invalid. */
  readonly optional?: readonly string[];
  /** What is read if the field is missing or invalid. */
  readonly fallbacks?: Readonly<Record<string, unknown>>;
  /** Changes that have the right type, but are refused. */
  readonly refused?: readonly object[];
}

const [a, b] = ['a'.repeat(16), 'b'.repeat(16)];
const fingerprint = 'f'.repeat(12);
const epoch = { clusterId: a, epoch: 1 };
const node = { nodeId: 1, incarnation: b };
const self = { incarnation: b, peerAddress: 'n1:2380', clientAddress: 'n1:2379', zone: '', version: '0.1.0' };
const row = { nodeId: 1, ...self, state: 'active' };
const ringState = { generation: 0, keys: [fingerprint], extras: Array(2 * GOSSIP_KEYS_MAX).fill(fingerprint) };
const badRings = [{ generation: -1 }, { keys: [] }, { keys: ['f'] }, { extras: [...ringState.extras, fingerprint] }];
const rates = { atMs: 5, requestsPerS: 0.5, writesPerS: 0, requestP50Ms: 1, requestP99Ms: 2, syncP99Ms: 3 };
const sample = { ...rates, loopDelayMs: 0, behindEntries: 0, missingEntries: { 2: 7 }, memoryBytes: 9, dataBytes: 8 };
const line = { atMs: 5, level: 'info', message: 'started', fields: { nodeId: '1' } };
const keyspace = { name: 'a', id: 7, replicas: 3, state: 'active', shards: [2] };
const members = { founders: [1], planned: [1], wanted: [1], holders: [1], voters: [1], corrupt: [] };
const shard = { id: 2, keyspace: 'a', slots: [0, 16384], origin: 'empty', ...members, isSealed: false };

const empty: Example = { body: {} };
const promise: Example = {
  body: { to: a, from: b, number: 1, clusterName: 'kvorum', expected: 1 },
  refused: [{ to: 'a' }, { from: b.toUpperCase() }, { number: 0 }, { number: 1.5 }, { expected: 0 }],
};
const returned: Example = { body: { isReturned: true }, fallbacks: { isReturned: false } };
const stats: Example = {
  body: {
    ...{ ...node, clusterId: a, isReady: true, role: 'leader', leader: 1, appliedIndex: 0, lastIndex: 0 },
    syncs: { count: 1, p50: 0.5, p99: 2 },
    gossipHealthScore: 0,
    gossipKeys: { generation: 0, keys: [fingerprint] },
    awaited: [{ nodeId: 2, obstacle: '' }],
    links: [{ nodeId: 2, brokenMs: 0.5 }],
    isCutOff: false,
    ...{ isLogHung: false, isStoreHung: true, wallMs: 5 },
    isNoSpace: false,
    dataDir: 'data',
    warnings: ['the disk is slow'],
    problems: [{ code: 'OF_A_NEWER_VERSION', message: 'the disk is slow' }],
  },
  fallbacks: Object.fromEntries(
    ['leader', 'syncs', 'gossipHealthScore', 'gossipKeys', 'awaited', 'isNoSpace', 'dataDir', 'problems'].map(
      (name) => [name, undefined],
    ),
  ),
  optional: ['links', 'isCutOff', 'isLogHung', 'isStoreHung', 'wallMs'],
  refused: [{ nodeId: 0 }, { appliedIndex: -1 }, { lastIndex: 2 ** 53 }],
};

const load = { reads: 1.5, writes: 2, bytes: 30, refused: 0, work: 14_366 };

const question = { revision: 1, shard: 2, waitsFor: { nodeId: 3, kind: 'watch' } };
const needs = { neededFrom: 0, hasEtcdClients: true, holds: [{ kind: 'list', from: 0, isIdle: true }], lack: 'memory' };

const examples: Record<keyof typeof calls, readonly [name: string, request: Example, answer: Example]> = {
  loadCall: [
    'load',
    { body: { clusterId: '00000000000000aa', nodeId: 2, by: 'key' }, refused: [{ by: 'user' }] },
    { body: { total: load, rows: [{ name: '0 default a', ...load }] } },
  ],
  presenceCall: ['candidate', promise, empty],
  promiseCall: ['promise', promise, returned],
  releaseCall: ['release', promise, returned],
  joinCall: [
    'join',
    {
      body: {
        ...self,
        clusterName: 'kvorum',
        clusterId: a,
        protocolMin: 1,
        protocolMax: 4,
        nodeId: 2,
        pin: 'learner',
        replaces: node,
      },
      optional: ['clusterId', 'nodeId', 'pin', 'replaces'],
      refused: [
        { incarnation: '' },
        { clusterId: 'a' },
        { protocolMin: 0 },
        { nodeId: 0 },
        { pin: 'voter' },
        { replaces: { nodeId: 1 } },
      ],
    },
    {
      body: { ...epoch, nodeId: 1, firstVoters: [1], nodes: [row] },
      refused: [
        { firstVoters: [0] },
        { nodes: [{ ...row, state: 'removed', why: 'left' }] },
        { nodes: [{ ...row, peerAddress: 'n1' }] },
        { nodes: [{ ...row, nodeId: 0 }] },
      ],
    },
  ],
  membershipCall: [
    'standing',
    { body: { ...epoch, ...node }, refused: [{ epoch: 0 }] },
    { body: { standing: 'member', peerAddress: 'a:1' }, optional: ['peerAddress'], refused: [{ standing: 'gone' }] },
  ],
  runCall: ['run', { body: {} }, { body: { incarnation: a, runId: b }, refused: [{ incarnation: 'x' }] }],
  diskCall: ['disk', { body: { ...node, clusterId: b, isHung: true } }, { body: { isWorking: true } }],
  nodesCall: [
    'nodes',
    { body: epoch },
    { body: { nodes: [{ ...node, peerAddress: 'n1:1' }] }, refused: [{ nodes: [{ ...node, peerAddress: 'n1:0' }] }] },
  ],
  gossipCall: ['gossip', empty, { body: { address: 'n1:7946' }, fallbacks: { address: '' } }],
  ringCall: [
    'gossipRing',
    {
      body: { question: a + b, holds: [fingerprint] },
      optional: ['question'],
      fallbacks: { holds: undefined },
      refused: [{ question: a }],
    },
    {
      body: { ...ringState, sealed: 'c2VhbGVk', ring: { generation: 1, keys: [Buffer.alloc(16).toString('base64')] } },
      fallbacks: { sealed: undefined, ring: undefined },
      refused: badRings,
    },
  ],
  takeRingCall: [
    'takeGossipRing',
    { body: { from: 1 }, refused: [{ from: 0 }] },
    { body: ringState, refused: badRings },
  ],
  appliedMembersCall: [
    'appliedMembers',
    { body: { clusterId: a, shard: 2 }, refused: [{ shard: 0 }] },
    { body: { applied: { term: 2, index: 9, members: [1, 3] } }, optional: ['applied'] },
  ],
  shardsCall: ['shards', { body: { clusterId: a } }, { body: { shards: ['2 7 0-16384'] } }],
  readShardCall: [
    'readShard',
    { body: { clusterId: a, shard: 2, identity: '2 7 0-16384' }, refused: [{ shard: 0 }] },
    { body: { found: { keyspace, row: shard, revision: 5 } }, optional: ['found'] },
  ],
  replaceShardCall: [
    'replaceShard',
    { body: { clusterId: a, row: shard, revision: 5 }, refused: [{ revision: 0 }, { row: { ...shard, id: 1 } }] },
    { body: { isReplaced: true } },
  ],
  copiesCall: [
    'copies',
    { body: { clusterId: a, nodeId: 1, keyspace: 'a' }, refused: [{ nodeId: 0 }] },
    { body: { copies: [], damaged: [2], busy: [3], connected: [1] }, refused: [{ damaged: [0] }] },
  ],
  compactionCall: [
    'compaction',
    { body: { ...question, more: [question] }, optional: ['shard', 'waitsFor', 'more'], refused: [{ revision: 0 }] },
    {
      body: { ...needs, more: [needs] },
      optional: ['hasEtcdClients', 'holds', 'more'],
      fallbacks: { lack: undefined },
      refused: [{ neededFrom: -1 }],
    },
  ],
  roomCall: ['room', { body: { nodeId: 2 }, refused: [{ nodeId: 0 }] }, { body: {} }],
  snapshotCall: ['snapshot', { body: { shard: 1, nodeId: 2 }, refused: [{ shard: 0 }, { nodeId: 0 }] }, { body: {} }],
  timeMarksCall: [
    'timeMarks',
    { body: { shard: 1 }, refused: [{ shard: 0 }] },
    { body: { historyId: 7, marks: [[2, 0, 9]] }, refused: [{ marks: [[2, 0]] }, { marks: [[2, -1, 9]] }] },
  ],
  rightsCall: [
    'rights',
    { body: { incarnation: a, revision: 0, mustSave: true }, refused: [{ revision: -1 }] },
    { body: { revision: 1, plainPorts: ['peer'] } },
  ],
  transferCall: [
    'transferLeader',
    { body: { to: 1 }, refused: [{ to: 0 }] },
    { body: { code: 'MEMBERSHIP_REFUSED', message: 'not a voter' }, optional: ['code', 'message'] },
  ],
  healthCall: ['health', { body: { incarnation: b }, fallbacks: { incarnation: '' } }, stats],
  historyCall: [
    'history',
    { body: { sinceMs: 5 }, fallbacks: { sinceMs: 0 } },
    {
      body: { startedMs: 1, samples: [{ ...sample, diskBytes: 7 }], lines: [line] },
      fallbacks: { startedMs: 0, samples: [], lines: [] },
    },
  ],
};

const table: Readonly<Record<string, CallDefinition<object, object>>> = calls;
const invalid = { name: 'PeerCallError', code: 'INVALID', retryable: false };

for (const [key, [name, request, answer]] of Object.entries(examples)) {
  const call = table[key] ?? assert.fail(key);
  for (const [side, codec, { body, optional = [], fallbacks = {}, refused = [] }] of [
    ['request', call.request, request],
    ['answer', call.answer, answer],
  ] as const) {
    const read = (changes: object): object => codec.decode(encodeBody({ ...body, ...changes }));
    const bodyWith = (changes: object): object => decodeBody(encodeBody({ ...body, ...changes }));

    test(`the ${side} of ${name} is written and read like its example, without unknown fields`, () => {
      assert.equal(call.name, name);
      assert.deepEqual(codec.encode({ unknown: 1, ...body }), encodeBody(body));
      assert.deepEqual(read({ unknown: 1 }), body);
    });

    test(`a missing or invalid field in the ${side} of ${name} is refused by name, unless it is not needed`, () => {
      for (const [field, good] of Object.entries(body)) {
        const others = [null, 'text', 1, true, [], {}].filter((value) => kindOf(value) !== kindOf(good));
        for (const value of [undefined, ...others]) {
          const changed = { [field]: value };
          if (field in fallbacks) assert.deepEqual(read(changed), bodyWith({ [field]: fallbacks[field] }));
          else if (value === undefined && optional.includes(field)) assert.deepEqual(read(changed), bodyWith(changed));
          else assert.throws(() => read(changed), { ...invalid, message: new RegExp(`\\(${field}\\)`) });
        }
      }
      for (const changed of refused) assert.throws(() => read(changed), invalid, JSON.stringify(changed));
      for (const text of ['', '{', '[]', 'null']) assert.throws(() => codec.decode(Buffer.from(text)), invalid);
    });

    test(`a cut, changed or random ${side} of ${name} is read or refused`, async () => {
      const survives = (bytes: Uint8Array): void => {
        try {
          codec.decode(bytes);
        } catch (error) {
          assert.ok(error instanceof PeerCallError && error.code === 'INVALID', String(error));
        }
      };
      const whole = encodeBody(body);
      for (let at = 0; at < whole.length; at += 1) {
        survives(whole.subarray(0, at));
        survives(whole.map((byte, index) => (index === at ? byte ^ 1 : byte)));
      }
      const fields = fc.constantFrom('unknown', ...Object.keys(body));
      await fc.assert(
        fc.property(fields, fc.jsonValue(), (field, value) => survives(encodeBody({ ...body, [field]: value }))),
      );
    });
  }
}

test('no two calls have the same name', () => {
  const names = Object.values(table).map(({ name }) => name);
  assert.deepEqual(names, [...new Set(names)]);
});

test('invalid items of a report are left out, and the others are kept', () => {
  const awaited = [{ nodeId: 0, obstacle: '' }, { nodeId: 2, obstacle: '' }, null];
  const health = calls.healthCall.answer.decode(encodeBody({ ...stats.body, awaited, warnings: [1, 'slow'] }));
  assert.deepEqual([health.awaited, health.warnings], [[awaited[1]], ['slow']]);
  const lines = [{ ...line, fields: { nodeId: 1 } }, { ...line, level: 'notice' }, 'text'];
  assert.deepEqual(calls.historyCall.answer.decode(encodeBody({ lines })).lines, [lines[1]]);
});

test('a handler gets only valid requests', async () => {
  const [, compaction] = answerCall(calls.compactionCall, () => assert.fail());
  await assert.rejects(compaction(encodeBody({ revision: 0 })), invalid);
  const [, history] = answerCall(calls.historyCall, ({ sinceMs }) => ({ startedMs: sinceMs, samples: [], lines: [] }));
  assert.deepEqual(await history(encodeBody({})), encodeBody({ startedMs: 0, samples: [], lines: [] }));
});

function kindOf(value: unknown): string {
  if (value === null) return 'null';
  return Array.isArray(value) ? 'list' : typeof value;
}
