import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Lane, type LaneIndex, type ServerInfo } from './endpoint.js';
import { type Candidate, equalsOf, pickServer } from './picker.js';

interface Named extends Candidate {
  readonly name: string;
}

const server = (name: string, more: Partial<ServerInfo> = {}, avoidUntilMs = 0): Named => ({
  name,
  avoidUntilMs,
  isAnswering: true,
  isOfOurCluster: undefined,
  info: {
    id: name,
    address: name,
    isLeader: false,
    role: 'follower',
    zone: '',
    version: '',
    isConnected: true,
    ...more,
  },
});
const seed = (name: string, avoidUntilMs = 0): Named => ({
  name,
  avoidUntilMs,
  isAnswering: true,
  isOfOurCluster: true,
  info: undefined,
});
const leader = server('L', { isLeader: true, role: 'leader', zone: 'a' });
const [a, b] = [server('A', { zone: 'a' }), server('B', { zone: 'b' })];

function turns(candidates: readonly Named[], lane: LaneIndex, zone?: string, busy = ''): string {
  return [0, 1, 2, 3]
    .map(
      (turn) =>
        pickServer(candidates, { lane, zone, nowMs: 10, turn }, ({ name }) => !busy.includes(name))?.name ?? '-',
    )
    .join('');
}

test('writes go to the leader, reads to followers in turn, those in the same zone first', () => {
  const all = [a, leader, b, seed('S')];
  assert.equal(turns(all, Lane.write), 'LLLL');
  assert.equal(turns(all, Lane.read), 'ABAB');
  assert.equal(turns(all, Lane.localRead), 'ABAB');
  assert.equal(turns(all, Lane.read, 'a'), 'AAAA');
  assert.equal(turns(all, Lane.read, 'b'), 'BBBB');
  assert.equal(turns(all, Lane.read, 'elsewhere'), 'ABAB');
  assert.equal(turns([leader], Lane.read), 'LLLL');
});

test('reads prefer a leader in their zone to followers elsewhere', () => {
  for (const lane of [Lane.read, Lane.localRead]) {
    assert.equal(turns([b, leader], lane, 'a'), 'LLLL');
    assert.equal(turns([b, leader, server('F', { zone: 'a' }, 11)], lane, 'a'), 'LLLL');
    assert.equal(turns([b, leader], lane, 'elsewhere'), 'BBBB');
    assert.equal(turns([b, leader], lane), 'BBBB');
    assert.equal(turns([b, server('L', { isLeader: true })], lane), 'BBBB');
    assert.equal(turns([b, { ...leader, avoidUntilMs: 11 }], lane, 'a'), 'BBBB');
  }
});

test('servers that failed recently or are disconnected come last', () => {
  const failed = server('F', {}, 11);
  const cutOff = server('C', { isConnected: false });
  assert.equal(turns([failed, leader, cutOff, b], Lane.read), 'BBBB');
  assert.equal(turns([failed, leader, cutOff], Lane.read), 'LLLL');
  assert.equal(turns([failed, cutOff, seed('S')], Lane.read), 'CCCC');
  assert.equal(turns([failed, seed('S')], Lane.read), 'SSSS');
  assert.equal(turns([failed, seed('S', 20), server('G', {}, 12)], Lane.read), 'FFFF');
  assert.equal(turns([server('L', { isLeader: true }, 11), a, b], Lane.write), 'ABAB');
  assert.equal(turns([seed('S'), seed('T')], Lane.write), 'STST');
  assert.equal(turns([server('X', {}, 10)], Lane.write), 'XXXX', 'its pause is over');
});

test('addresses that belong or may belong to another cluster come after all others', () => {
  const elsewhere = { ...server('E', { isLeader: true }), isOfOurCluster: false };
  const unasked = { ...seed('U'), isOfOurCluster: undefined };
  assert.equal(turns([elsewhere, unasked, server('F', {}, 20)], Lane.write), 'FFFF');
  assert.equal(turns([elsewhere, unasked, seed('S')], Lane.read), 'SSSS');
  assert.equal(turns([elsewhere, unasked], Lane.read), 'EUEU', 'there is nobody else');
});

test('a busy server is skipped for equal ones, not for worse ones', () => {
  assert.equal(turns([leader, a, b], Lane.read, undefined, 'A'), 'BBBB');
  assert.equal(turns([leader, a, b], Lane.read, undefined, 'AB'), '----');
  assert.equal(turns([leader, a, b], Lane.write, undefined, 'L'), '----');
});

test('equal servers take turns', () => {
  const request = { lane: Lane.read, zone: undefined, nowMs: 10, turn: 0 };
  assert.equal(equalsOf([leader, a, b], request), 2);
  assert.equal(equalsOf([leader, a, b], { ...request, lane: Lane.write }), 1);
  assert.equal(equalsOf([server('F', {}, 20), server('G', {}, 20)], request), 1);
});
