import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemberList, type MemberRecord } from './member-list.js';
import { alive, seededRandom } from './testing/engine-harness.js';

function listOf(names: readonly string[], changes: (at: number) => Partial<MemberRecord> = () => ({})): MemberList {
  const list = new MemberList(seededRandom(7));
  for (const [at, name] of names.entries()) {
    const { address, meta, versions } = alive(name);
    const rest = { firstIncarnation: 1, firstSeenMs: 0, sinceMs: 0, hasAnswered: true, suspicion: undefined };
    list.add({ node: name, address, meta, versions, incarnation: 1, state: 'alive', ...rest, ...changes(at) });
  }
  return list;
}

const names = (count: number): string[] => Array.from({ length: count }, (_, at) => `${at}`);
const everybody = (): boolean => true;

test('each round has every member once, in a new order', () => {
  const list = listOf(names(20));
  const laps = [1, 2, 3].map(() => names(20).map(() => list.nextInTurn(everybody, () => undefined)?.node ?? ''));
  for (const lap of laps) assert.deepEqual(new Set(lap), new Set(names(20)));
  assert.equal(new Set(laps.map((lap) => lap.join())).size, 3);
  assert.equal(
    list.nextInTurn(
      () => false,
      () => undefined,
    ),
    undefined,
  );
});

test('members that are gone for long enough are removed; the others are still probed exactly once', () => {
  const list = listOf(names(10), (at) => (at % 2 === 0 ? { state: at % 4 === 0 ? 'dead' : 'left', sinceMs: at } : {}));
  const isAlive = ({ state }: MemberRecord): boolean => state === 'alive';
  const first = [list.nextInTurn(isAlive, () => undefined), list.nextInTurn(isAlive, () => undefined)];
  list.dropGone(6);
  assert.deepEqual(new Set(list.all.map(({ node }) => node)), new Set(['1', '3', '5', '7', '8', '9']));
  const rest = [1, 2, 3].map(() => list.nextInTurn(isAlive, () => undefined));
  assert.equal(new Set([...first, ...rest].map((member) => member?.node)).size, 5);
});

test('removing a member during a round makes no other member miss its turn', () => {
  for (const count of [1, 2, 3, 4]) {
    const list = listOf(names(12));
    const probed = new Set(Array.from({ length: 6 }, () => list.nextInTurn(everybody, () => undefined)));
    const gone = [...probed].slice(0, count);
    for (const member of gone) if (member !== undefined) member.state = 'dead';
    list.dropGone(0);
    const [removed] = [...probed].filter((member) => member?.state === 'alive');
    if (removed !== undefined) list.remove(removed);
    const rest = Array.from({ length: 6 }, () => list.nextInTurn(everybody, () => undefined));
    assert.equal(new Set([...probed, ...rest]).size, 12, `${count} dropped`);
  }
});

test('random members are distinct and evenly distributed', () => {
  const list = listOf(names(10));
  const counts = new Map<string, number>();
  for (let round = 0; round < 3_000; round += 1) {
    const drawn = list.draw(3, 0, ({ node }) => node !== '0');
    assert.equal(new Set(drawn).size, 3);
    for (const { node } of drawn) counts.set(node, (counts.get(node) ?? 0) + 1);
  }
  assert.equal(counts.size, 9);
  for (const count of counts.values()) assert.ok(count > 850 && count < 1_150, `${count}`);
});

test('in a list of mostly invented members, those that have answered are drawn first, others only if there are too few', () => {
  const list = listOf(names(100), (at) => ({ hasAnswered: at < 20 }));
  let unknownPeers = 0;
  for (let round = 0; round < 100; round += 1)
    unknownPeers += list.draw(3, 1, everybody).filter((one) => !one.hasAnswered).length;
  assert.ok(unknownPeers > 50 && unknownPeers < 110, `${unknownPeers}`);
  assert.equal(listOf(names(5), () => ({ hasAnswered: false })).draw(3, 0, everybody).length, 3);
});
