import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { SeenReplica } from '../cluster/keyspaces/keyspace-view.js';
import type { ShardRow } from '../registry/placement.js';
import { isNeededByLeaders, nextToRejoin, type RejoinView } from './next-to-rejoin.js';

const PLACED = 7;

/**
 * One word for each of the nodes 1 to 3. `!`: its `default` is corrupt. The rest is its replica of the placed shard.
 * Nodes 4 to 6 are the voters of `default`.
 */
function viewOf(words: string, planned = [1, 2, 3]): RejoinView {
  const nodes = words.split(' ').map((word, at) => ({ id: at + 1, state: word.replace('!', ''), word }));
  const replica = (shard: number, voters: number[], fields: Partial<SeenReplica>) =>
    [shard, { shard, voters, votersOutgoing: [], appliedIndex: 1, leader: 1, ...fields } as SeenReplica] as const;
  const reports = nodes
    .filter(({ state }) => state !== 'down' && state !== 'unknown')
    .map(({ id, state, word }) => {
      const own = replica(PLACED, planned, {
        isCorrupt: state === 'corrupt',
        ...(state === 'leaderless' && { leader: undefined }),
      });
      const all = [replica(1, [4, 5, 6], { isCorrupt: word.includes('!') }), ...(state === 'none' ? [] : [own])];
      return [id, state === 'old' ? undefined : new Map(all)] as const;
    });
  return {
    reports: new Map(reports),
    placement: { shards: new Map([[PLACED, { planned } as unknown as ShardRow]]) },
    askedNodes: nodes.filter(({ state }) => state !== 'unknown').map(({ id }) => id),
  };
}

test('the first outvoted node that no shard needs goes next', () => {
  const cases = [
    ['ok ok ok', undefined],
    ['ok ok! ok', 2],
    ['ok! ok! ok', 1],
    ['down ok! ok', undefined],
    ['unknown ok! ok', 2],
    ['old ok! ok', 2],
    ['ok! corrupt ok', undefined],
    ['ok! corrupt! ok', 2],
    ['leaderless! leaderless ok', undefined],
    ['none! down ok', 1],
    // No majority is possible, with or without it.
    ['leaderless! none none', 1],
    ['leaderless! corrupt corrupt', 1],
    ['leaderless! down down', undefined],
  ] as const;
  for (const [words, next] of cases) assert.equal(nextToRejoin(viewOf(words)), next, words);
});

test('a shard with fewer than three replicas holds no node back', () => {
  assert.equal(nextToRejoin(viewOf('ok! none none', [1])), 1);
  assert.equal(nextToRejoin(viewOf('ok! ok none', [1, 2])), 1);
});

test('a node with older data stays only for a shard that it keeps working', () => {
  const cases = [
    ['ok! ok ok', false],
    ['ok! ok down', true],
    ['leaderless! leaderless down', false],
  ] as const;
  for (const [words, isNeeded] of cases) assert.equal(isNeededByLeaders(1, viewOf(words)), isNeeded, words);
});
