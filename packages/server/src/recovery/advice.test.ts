import assert from 'node:assert/strict';
import { test } from 'node:test';
import { advise } from './advice.js';
import { nextEpoch } from '../membership/epoch.js';
import type { DirectorySurvey, ShardSurvey } from './survey.js';

const keyspaces = new Map([
  [1, 'default'],
  [0, 'system'],
]);

function shard(id: number, lastIndex: number, changes: Partial<ShardSurvey> = {}): ShardSurvey {
  return {
    ...{
      shard: id,
      keyspace: keyspaces.get(id) ?? '',
      lastIndex,
      lastTerm: 2,
      commitIndex: lastIndex,
      flushedIndex: 0,
    },
    ...{
      revision: 1,
      compactRevision: 0,
      keys: 0,
      voters: [1, 2, 3, 4, 5],
      votersOutgoing: [],
      votersBefore: [],
      learners: [],
    },
    ...{ isCorrupt: false, problems: [], ...changes },
  };
}

function node(nodeId: number, shards: readonly ShardSurvey[], changes: Partial<DirectorySurvey> = {}): DirectorySurvey {
  const identity = { nodeId, clusterId: 'c', incarnation: `${nodeId}`, epoch: 1, path: `/${nodeId}` };
  return { ...identity, shards, lostShards: [], logProblem: undefined, ...changes };
}

const LOST =
  'Writes that reached only the missing nodes will be lost. kvorum cannot tell whether there are such writes.';

test('the longest log of the default keyspace is the best; a later term wins over more entries', () => {
  const behind = node(4, [shard(1, 90, { lastTerm: 1 }), shard(0, 7)]);
  const ahead = node(5, [shard(1, 80, { commitIndex: 77 }), shard(0, 7)]);
  assert.deepEqual(advise([behind, ahead], keyspaces), {
    hasQuorum: false,
    best: '/5',
    sources: [
      { shard: 1, path: '/5' },
      { shard: 0, path: '/4' },
    ],
    words: [
      'Recover from /5 (node 5).',
      'The recovery does not take the keyspace "default" from /4, which has an older copy, up to entry 90 of term 1.',
      'The recovery also applies 3 log entries of the keyspace "default" that may not have been committed, so a write that returned an error can still take effect.',
      LOST,
    ],
  });
});

test('shards are taken from different directories if none has the longest log of all', () => {
  const { best, sources, words } = advise(
    [node(4, [shard(1, 80), shard(0, 9)]), node(5, [shard(1, 81), shard(0, 8)])],
    keyspaces,
  );
  assert.equal(best, '/5');
  assert.deepEqual(sources, [
    { shard: 1, path: '/5' },
    { shard: 0, path: '/4' },
  ]);
  assert.ok(
    words.some((line) =>
      /^The recovery takes the keyspace "system" from \/4 \(up to entry 9 of term 2; \/5 has an older copy, up to entry 8 .* needs both directories/.test(
        line,
      ),
    ),
  );
});

test('a corrupt copy is the last choice, and reported if it is the only one', () => {
  const corrupt = node(4, [shard(1, 99, { isCorrupt: true }), shard(0, 7)]);
  const { best, words } = advise([corrupt, node(5, [shard(1, 50), shard(0, 7)])], keyspaces);
  assert.equal(best, '/5');
  assert.match(words.join('\n'), /from \/4, which has a corrupt copy, up to entry 99 /, 'it is not called older');
  assert.ok(
    advise([corrupt], keyspaces).words.some((line) =>
      /Every copy of the keyspace "default" is marked as corrupt/.test(line),
    ),
  );
});

test('with a majority no recovery is needed; in a joint configuration both halves need theirs', () => {
  const three = [1, 2, 3].map((id) => node(id, [shard(1, 5), shard(0, 5)]));
  assert.equal(advise(three, keyspaces).hasQuorum, true);
  const damaged = three.map((one, at) => (at === 0 ? { ...one, logProblem: 'a hole' } : one));
  assert.equal(advise(damaged, keyspaces).hasQuorum, false);
  const joint = { voters: [1, 2, 3], votersOutgoing: [3, 4, 5] };
  assert.equal(
    advise(
      [1, 2, 3].map((id) => node(id, [shard(1, 5, joint), shard(0, 5)])),
      keyspaces,
    ).hasQuorum,
    false,
  );
});

test('a majority of the voters after a change is not enough while the change may be uncommitted', () => {
  const fewer = {
    voters: [1, 2, 3],
    votersBefore: [
      [1, 2, 3],
      [1, 2, 3, 4, 5],
    ],
  };
  const here = (...ids: readonly number[]) => ids.map((id) => node(id, [shard(1, 5, fewer), shard(0, 5, fewer)]));
  assert.equal(advise(here(1, 2), keyspaces).hasQuorum, false);
  assert.equal(advise(here(1, 2, 4), keyspaces).hasQuorum, true);
});

test('data of an earlier epoch is not used, and without a copy of a keyspace there is no recommendation', () => {
  const old = node(4, [shard(1, 99), shard(0, 99)]);
  const next = node(5, [shard(1, 3), shard(0, 3)], { epoch: 100_005 });
  const { best, words } = advise([old, next], keyspaces);
  assert.equal(best, '/5');
  assert.match(words[0] ?? '', /^\/4 has data from before an earlier recovery: do not give it to --apply\.$/);
  assert.deepEqual(advise([node(4, [shard(0, 5)])], keyspaces), {
    hasQuorum: false,
    best: undefined,
    sources: [],
    words: ['No directory has a readable copy of keyspace "default": restore a backup with kvorum restore.'],
  });
  assert.deepEqual(advise([], keyspaces).words, [
    'No directory has a readable copy of keyspaces "default" and "system": restore a backup with kvorum restore.',
  ]);
});

test('two survivors that were recovered separately are two clusters: their epochs differ, and that is reported', () => {
  const epochs = [nextEpoch(1, 4), nextEpoch(1, 5), nextEpoch(nextEpoch(1, 4), 5), nextEpoch(nextEpoch(1, 5), 5)];
  assert.deepEqual(epochs, [100_004, 100_005, 200_005, 200_005]);
  const [four, five] = [4, 5].map((id) => node(id, [shard(1, 9), shard(0, 9)], { epoch: nextEpoch(1, id) }));
  assert.ok(four !== undefined && five !== undefined);
  const { best, words } = advise([four, five, node(3, [shard(1, 9), shard(0, 9)])], keyspaces);
  assert.equal(best, '/5');
  assert.match(words[0] ?? '', /^\/4 comes from a separate run of kvorum recover/);
  assert.match(words[1] ?? '', /^\/3 has data from before/);
});
