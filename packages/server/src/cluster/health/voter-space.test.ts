import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { NodeAnswer } from './diagnose.js';
import { isQuorumShort } from './voter-space.js';

const stats = {
  ...{ nodeId: 1, incarnation: '', clusterId: '', isReady: true, role: 'follower', leader: 1 },
  ...{ appliedIndex: 0, lastIndex: 0, syncs: undefined, gossipHealthScore: undefined, warnings: [] },
};
const answers: Readonly<Record<string, NodeAnswer>> = {
  room: { stats: { ...stats, isNoSpace: false } },
  full: { stats: { ...stats, isNoSpace: true } },
  old: { stats },
  away: { error: 'no answer in time', absence: 'unheard' },
};

test("puts are refused if one voter's disk is full and fewer than a quorum have space", () => {
  const cases: readonly [string, boolean][] = [
    ['room', false],
    ['room room room', false],
    ['room room full', false],
    ['room full full', true],
    ['full full full', true],
    // An absent voter does not count as having space, but is no reason by itself.
    ['room away full', true],
    ['room room away', false],
    ['room away away', false],
    ['room old full', false],
    ['old old old', false],
    ['room full', true],
    ['room room full full', true],
    ['room room room full full', false],
    ['room room full full full', true],
    ['room room full full away', true],
    // Both halves of a joint configuration need a quorum with space.
    ['room room full / room full full', true],
    ['room room full / room room full', false],
  ];
  for (const [voters, isShort] of cases) {
    const halves = voters.split(' / ').map((half) => half.split(' '));
    const ids = halves.map((half, at) => half.map((_, i) => at * 10 + i));
    const reported = halves.flatMap((half, at) => half.map((kind, i) => [at * 10 + i, answers[kind]] as const));
    const map = new Map(reported.flatMap(([id, answer]) => (answer === undefined ? [] : [[id, answer] as const])));
    assert.equal(isQuorumShort({ voters: ids[0] ?? [], votersOutgoing: ids[1] ?? [] }, map), isShort, voters);
  }
});
