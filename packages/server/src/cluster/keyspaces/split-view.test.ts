import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { KeyspaceRow, ShardRow } from '../../registry/placement.js';
import { answerStop } from '../health/can-stop.js';
import { keyspaceWarnings } from '../health/keyspace-warnings.js';
import { quotaText } from '../health/words.js';
import { fakeKeyspaces } from '../testing/fake-keyspaces.js';
import { describeKeyspace, placedVotes } from './keyspace-view.js';
import { rebalanceOf } from './rebalance-view.js';
import { withSplits } from './split-view.js';

const on = [1, 2, 3];

/** One shard with 900 live bytes and 100 of history. */
function see(settings: Partial<KeyspaceRow>, row: Partial<ShardRow>, up = on) {
  const { placement: plain, reports } = fakeKeyspaces({ a: { shards: [on], row } }, up);
  const keyspace = { ...(plain.keyspaces.get('a') ?? assert.fail()), ...settings };
  const placement = { ...plain, keyspaces: new Map([['a', keyspace]]) };
  const infos = withSplits([describeKeyspace(keyspace, placement, reports)], { nodes: new Map(), placement }, reports);
  const { movesLeft, bytesLeft, splits } = rebalanceOf(infos, placement, reports);
  assert.equal(infos[0]?.movesLeft, movesLeft);
  return {
    left: [movesLeft, bytesLeft, splits[0]?.state],
    warnings: keyspaceWarnings(infos, [], false, true)
      .map(({ code, message }) => `${code}: ${message}`)
      .join(),
    stop: answerStop(placedVotes(placement, reports), reports, [1], false),
  };
}

const large = { splitAtBytes: 899 };

for (const [what, settings, row, left, warning] of [
  ['a shard at its limit stays', { splitAtBytes: 900 }, {}, [0, 0, undefined], /^$/],
  ['a larger one counts before its row says so', large, {}, [1, 1_000, 'running'], /^$/],
  ['a target counts every halving', { targetShards: 8 }, {}, [7, 3_000, 'running'], /^$/],
  ['a move goes first', large, { planned: [1, 2, 4] }, [2, 2_000, 'waiting'], /^$/],
  [
    'health names what a split lacks',
    large,
    { splitObstacle: { nodeId: 2, reason: 'disk' } },
    [1, 1_000, 'blocked'],
    /^SPLIT_BLOCKED: a split waits in keyspace a, because node 2 has no disk space/,
  ],
  [
    'health names a shard that stays too large',
    large,
    { slots: [0, 64] },
    [0, 0, undefined],
    /^SHARD_TOO_LARGE: .*too few slots/,
  ],
] as const) {
  test(`splits: ${what}`, () => {
    const seen = see(settings, row);
    assert.deepEqual(seen.left, left);
    assert.match(seen.warnings, warning);
  });
}

test('can-stop says that a split is cancelled, and needs no majority of a replaced shard', () => {
  assert.match(see(large, { split: { phase: 'copying', waitsFor: on } }).stop.summary, /^You can .* cancels a/);
  assert.equal(see({}, { split: { phase: 'replaced', waitsFor: [3] } }, [1, 2]).stop.canStop, true);
});

test("a shard's part of a quota goes by its slots, and rounding never contradicts the percentage", () => {
  const shards = [
    { firstSlot: 0, endSlot: 8_192, bytes: 1_990 },
    { firstSlot: 8_192, endSlot: 12_288, bytes: 1_000 },
    { firstSlot: 12_288, endSlot: 16_384, bytes: 990 },
  ];
  const use = { name: 'a', quota: { maxBytes: 4_000, whenFull: 'refuse' }, bytes: 3_980, shards };
  assert.deepEqual(
    quotaText(use, (bytes) => `${Math.round(bytes / 1_000)} kB`),
    [
      'It uses almost all of 4 kB (99 %). When full, it refuses writes.',
      'Each shard gets a part by its slots; the fullest uses 100 % of that.',
      'Raise the quota (kvorum keyspace alter a --max-bytes SIZE), or delete keys.',
    ],
  );
});
