import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ServerInfo } from './endpoint.js';
import { emptyServerList, newerList, type ServerList, serverListOf, withLeader } from './server-list.js';

function list(term: number, leader: string, names = 'abc', clusterId = 1n): ServerList {
  const servers = names.split('').map((name): ServerInfo => {
    const isLeader = name === leader;
    const role = isLeader ? 'leader' : 'follower';
    return { id: name, address: name, isLeader, role, zone: '', version: '', isConnected: true };
  });
  return { servers, unmet: [], historyId: 0, clusterId, term };
}

const summaryOf = ({ servers, term }: ServerList) =>
  `${servers.map(({ address, isLeader }) => (isLeader ? address.toUpperCase() : address)).join('')}@${term}`;

test('the answer with the higher term is newer; within a term a leader stays known', () => {
  const rows: [ServerList, ServerList, string][] = [
    [emptyServerList, list(3, 'a'), 'Abc@3'],
    [list(3, 'a'), list(4, 'b'), 'aBc@4'],
    [list(4, 'b'), list(3, 'a'), 'aBc@4'],
    [list(4, 'b'), list(4, ''), 'aBc@4'],
    [list(4, 'b'), list(4, '', 'abcd'), 'aBcd@4'],
    [list(4, 'b'), list(5, ''), 'abc@5'],
    [list(4, ''), list(4, 'c'), 'abC@4'],
    [list(4, 'b'), list(9, 'x', 'xyz', 2n), 'aBc@4'],
    [list(4, 'b'), list(9, '', ''), 'aBc@4'],
  ];
  for (const [known, answer, expected] of rows) assert.equal(summaryOf(newerList(known, answer)), expected);
});

test('a server that has just started, or lost its connections, does not remove known addresses', () => {
  const alone = (term: number, unmet: string): ServerList => ({ ...list(term, '', 'a'), unmet: unmet.split('') });
  const rows: [ServerList, ServerList, string, string][] = [
    [emptyServerList, alone(4, 'bc'), 'a@4', 'bc'],
    [list(4, 'b'), alone(4, 'bc'), 'aBc@4', ''],
    [list(4, 'b'), alone(5, 'bc'), 'abc@5', ''],
    [list(4, 'b'), alone(5, 'bd'), 'ab@5', 'd'],
    [list(4, 'b'), alone(5, ''), 'a@5', ''],
    [alone(4, 'bc'), list(4, 'b'), 'aBc@4', ''],
  ];
  for (const [known, answer, expected, unmet] of rows) {
    const newer = newerList(known, answer);
    assert.deepEqual([summaryOf(newer), newer.unmet.join('')], [expected, unmet]);
  }
  const { servers } = newerList(list(4, 'b'), alone(4, 'bc'));
  assert.deepEqual(
    servers.map(({ isConnected }) => isConnected),
    [true, false, false],
  );
});

test('a leader named in an error counts only if it is on the list', () => {
  assert.equal(summaryOf(withLeader(list(4, 'b'), 'c')), 'abC@4');
  assert.equal(summaryOf(withLeader(list(4, 'b'), 'nobody')), 'aBc@4');
});

test('servers without an address are left out; unmet ones may have one', () => {
  const server = { id: '1', isLeader: false, role: 3, zone: 'z', version: '', isConnected: true };
  const { servers, unmet } = serverListOf({
    isCache: false,
    servers: [
      { ...server, rpcAddr: '' },
      { ...server, id: '2', rpcAddr: '', isConnected: false },
      { ...server, rpcAddr: 'h:1' },
    ],
    clusterId: 1n,
    term: 1,
    featureLevel: 3,
    historyId: 0,
  });
  assert.deepEqual(
    servers.map(({ address, role }) => [address, role]),
    [['h:1', 'learner']],
  );
  assert.deepEqual(unmet, ['2']);
});
