import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ConfChange, LEAVE_JOINT } from '@kvorum/core/raft/confchange/conf-change.js';
import { encodeConfChange } from '@kvorum/core/raft/confchange/codec.js';
import { confStateOf } from '@kvorum/core/raft/snapshot.js';
import { ManualClock } from '../env/testing/manual-clock.js';
import { encodeConfState } from '../shard/configuration/conf-state-codec.js';
import { MemoryRevisionStore } from '../storage/stores/memory-revision-store.js';
import type { LoadedShard } from '../storage/wal/wal.js';
import { replayShard, tailBehind } from './stopped-shard.js';

/** A log that begins after `start`, with entries written as `index:term`. */
function log(start: string, entries: string, commit: number): LoadedShard {
  const placeOf = (text: string) => {
    const [index = 0, term = 0] = text.split(':').map(Number);
    return { index, term };
  };
  return {
    hardState: { term: 9, vote: 0, commit },
    logStart: placeOf(start),
    confState: new Uint8Array(0),
    entries: entries
      .split(' ')
      .filter((text) => text !== '')
      .map((text) => ({ ...placeOf(text), type: 'normal', data: new Uint8Array(0) })),
    isRemoved: false,
  };
}

test('the entries after a store are those that follow it, committed or not; others are reported', () => {
  const cases: readonly (readonly [string, LoadedShard, string, string, RegExp | undefined])[] = [
    ['all of a log', log('0:0', '1:1 2:1 3:2', 2), '0:0', '1 2 3', undefined],
    ['what the store lacks', log('0:0', '1:1 2:1 3:2', 3), '2:1', '3', undefined],
    ['nothing, from the start of the log on', log('4:2', '', 4), '4:2', '', undefined],
    ['a snapshot that the log does not know', log('0:0', '1:1 2:1', 2), '8:3', '', undefined],
    [
      'a snapshot in the place of entries that were never committed',
      log('0:0', '1:1 2:1 3:1', 1),
      '3:2',
      '',
      undefined,
    ],
    ['another log', log('0:0', '1:1 2:1 3:1', 3), '2:2', '', /the log and the store disagree about entry 2/],
    [
      'a log that begins too late',
      log('5:1', '6:1', 6),
      '3:1',
      '',
      /entries 4 to 5 are missing: the store ends before/,
    ],
    ['a hole', log('0:0', '1:1 2:1 4:1', 4), '1:1', '2', /entry 3 is missing$/],
    [
      'an end that was lost',
      log('0:0', '1:1 2:1', 4),
      '1:1',
      '2',
      /entries 3 to 4 are missing: the end of the log is lost/,
    ],
  ];
  for (const [name, found, applied, expected, problem] of cases) {
    const [index = 0, term = 0] = applied.split(':').map(Number);
    const tail = tailBehind(found, { index, term });
    assert.equal(tail.entries.map((entry) => entry.index).join(' '), expected, name);
    if (problem === undefined) assert.equal(tail.problem, undefined, name);
    else assert.match(tail.problem ?? '', problem, name);
  }
});

test('a joint configuration that may still exist counts beside the next one', async () => {
  const context = new Uint8Array(0);
  const toLearner = (nodeId: number) => ({ type: 'addLearner', nodeId }) as const;
  const enter: ConfChange = { version: 2, transition: 'implicit', changes: [4, 5].map(toLearner), context };
  const entries = [enter, LEAVE_JOINT].map((change, at) => {
    return { index: at + 1, term: 1, type: 'confChangeV2', data: encodeConfChange(change) } as const;
  });
  const confState = encodeConfState(confStateOf([1, 2, 3, 4, 5]));
  const left = async (commit: number) => {
    const found = { ...log('0:0', '', commit), confState, entries };
    const nothing = () => Promise.resolve();
    const { membership, earlier } = await replayShard(
      new ManualClock(),
      new MemoryRevisionStore('left'),
      found,
      {},
      nothing,
    );
    return [...earlier, membership.confState].map(({ voters, votersOutgoing }) => [
      voters.join(),
      votersOutgoing.join(),
    ]);
  };
  assert.deepEqual(await left(2), [['1,2,3', '']]);
  assert.deepEqual(await left(1), [
    ['1,2,3', '1,2,3,4,5'],
    ['1,2,3', ''],
  ]);
});
