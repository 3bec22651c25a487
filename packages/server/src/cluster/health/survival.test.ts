import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { isMajority } from '../../shard/configuration/membership.js';
import { hasMajority, type Link, neededZones, type ShardVotes, survivalOf } from './survival.js';

const all = [1, 2, 3, 4, 5, 6];
const subsets = Array.from({ length: 2 ** all.length }, (_, bits) => all.filter((_id, at) => bits & (1 << at)));

function shardOn(voters: number[], more: Partial<ShardVotes> = {}): ShardVotes {
  return { shard: 2, keyspace: 'a', voters, votersOutgoing: [], votersNext: voters, faults: new Map(), ...more };
}

/** Tries every configuration between the present voters and the next. */
function works({ voters, votersOutgoing, votersNext, faults }: ShardVotes, without: readonly number[]): boolean {
  const isBetween = (ids: readonly number[]): boolean =>
    (ids.length - voters.length) * (ids.length - votersNext.length) <= 0 &&
    all.every((id) => ids.includes(id) === voters.includes(id) || ids.includes(id) === votersNext.includes(id));
  return [...subsets.filter(isBetween), votersOutgoing].every(
    (ids) => ids.length === 0 || isMajority(ids, (id) => !faults.has(id) && !without.includes(id)),
  );
}

test('the answers equal those of trying every set of nodes in every configuration', async () => {
  const some = fc.subarray(all, { minLength: 1 });
  const shard = fc
    .tuple(some, fc.option(some, { freq: 2 }), fc.option(some, { freq: 2 }), fc.subarray(all, { maxLength: 1 }))
    .map(([voters, next, outgoing, away]) => {
      const faults = new Map(away.map((id) => [id, 'away' as const]));
      return shardOn(voters, { votersNext: next ?? voters, votersOutgoing: outgoing ?? [], faults });
    });
  await fc.assert(
    fc.property(fc.array(shard, { minLength: 1, maxLength: 2 }), (shards) => {
      const fatal = subsets.filter((without) => !shards.every((each) => works(each, without)));
      assert.deepEqual(
        subsets.filter((without) => survivalOf(shards, without).stopped.length > 0),
        fatal,
      );
      const fewest = Math.min(...fatal.map(({ length }) => length));
      assert.equal(survivalOf(shards).toleratedFailures, Math.max(0, fewest - 1));
    }),
    { numRuns: 200 },
  );
});

test('with broken links, the answers equal those of looking for a voter that reaches a majority', async () => {
  const links = fc.subarray(all.flatMap((a) => all.filter((b) => a < b).map((b): Link => [a, b])));
  const faulty = fc.subarray(all, { maxLength: 1 });
  await fc.assert(
    fc.property(fc.subarray(all, { minLength: 1 }), links, faulty, (voters, brokenLinks, hung) => {
      const shard = shardOn(voters, { brokenLinks, faults: new Map(hung.map((id) => [id, 'hung'])) });
      const reaches = (a: number, b: number) =>
        a === b || !brokenLinks.some((link) => link.includes(a) && link.includes(b));
      const fatal = subsets.filter((without) => {
        const left = voters.filter((id) => !without.includes(id) && !hung.includes(id));
        return !left.some((leader) => isMajority(voters, (id) => left.includes(id) && reaches(leader, id)));
      });
      assert.deepEqual(
        subsets.filter((without) => survivalOf([shard], without).stopped.length > 0),
        fatal,
      );
      const fewest = Math.min(...fatal.map(({ length }) => length));
      assert.deepEqual(
        [survivalOf([shard]).toleratedFailures, hasMajority(shard)],
        [Math.max(0, fewest - 1), fewest > 0],
      );
    }),
    { numRuns: 200 },
  );
});

test('a move must not end with voters that cannot reach each other', () => {
  const shard = shardOn([1, 2, 3], { votersNext: [2, 3, 4], brokenLinks: [[3, 4]] });
  assert.deepEqual(
    [2, 3].map((id) => survivalOf([shard], [id]).stopped.length),
    [1, 0],
  );
});

test('a zone is needed if one shard needs it, and nodes without a zone fail together', () => {
  const nodes = ['a', 'a', 'b', 'c', '', ''].map((zone, at) => ({ nodeId: at + 1, zone }));
  assert.deepEqual(neededZones([shardOn([1, 3, 4]), shardOn([1, 2, 3, 5, 6])], nodes), []);
  assert.deepEqual(neededZones([shardOn([1, 3, 4]), shardOn([1, 2, 3]), shardOn([4, 5, 6])], nodes), ['', 'a']);
});

test('a running move counts, also if the plan has changed since it began', () => {
  const shard = shardOn([1, 2, 3], { votersBetween: [1, 2, 4], votersNext: [1, 2, 5] });
  const stops = (other: number): boolean => survivalOf([shard], [2, other]).stopped.length > 0;
  assert.deepEqual([3, 4, 5, 6].map(stops), [true, true, true, false]);
});
