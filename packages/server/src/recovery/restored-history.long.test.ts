/** The revisions, history and settings of a restored cluster, from backups of this version and of earlier ones. */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import type { Server } from '../node/server.js';
import { inWorld, type JoiningWorld } from '../testing/joining/joining-world.js';
import type { RestoreOptions } from './restore.js';

const BILLION = 1_000_000_000;
const key = new TextEncoder().encode('a');
const text = (bytes: Uint8Array | undefined) => (bytes === undefined ? undefined : new TextDecoder().decode(bytes));

/** Each has `a` as v1 to v3 at revisions 2 to 4, and `b` at revision 5, which revision 6 deleted. */
async function fixture(name: string): Promise<readonly Uint8Array[]> {
  return [await readFile(new URL(`../../../../test/fixtures/backups/${name}.backup`, import.meta.url))];
}

async function restored(world: JoiningWorld, backup: readonly Uint8Array[], options: RestoreOptions = {}) {
  await world.machine(1).restore(backup, options);
  const node = await world.start(1, { bootstrap: true });
  await world.drive(node.ready());
  return node;
}

async function valueAt(world: JoiningWorld, node: Server, revision: number): Promise<string | undefined> {
  return text((await world.drive(node.get(key, { revision }))).kv?.value);
}

async function assertInGap(world: JoiningWorld, node: Server, revision: number, end: number): Promise<void> {
  const calls = [
    () => node.get(key, { revision }),
    () => node.get('missing', { revision }),
    () => node.list({ revision }),
    () => node.kv.count({ revision }),
    () => node.kv.watch({ key, fromRevision: revision }),
  ];
  for (const call of calls) {
    await assert.rejects(
      world.drive<unknown>(call()),
      (error: { code: string; details: { compactRevision: number } }) => {
        assert.deepEqual([error.code, error.details.compactRevision], ['COMPACTED', end], `${revision}: ${call}`);
        return true;
      },
    );
  }
}

/** The revisions of the first `count` changes of `a`. */
function watched(world: JoiningWorld, node: Server, fromRevision: number, count: number): Promise<number[]> {
  const read = async () => {
    const revisions: number[] = [];
    for await (const { events } of (await node.kv.watch({ key, fromRevision })).batches) {
      revisions.push(...events.map(({ kv }) => kv.modRevision));
      if (revisions.length >= count) break;
    }
    return revisions;
  };
  return world.drive(read());
}

for (const name of ['d51e668', '90546b2b']) {
  test(`a backup of format 1 (${name}) is restored whole, and all history is kept`, () =>
    inWorld(async (world) => {
      const node = await restored(world, await fixture(name));
      assert.equal((await world.drive(node.cluster.settings())).history, 'everything');
      for (const revision of [2, 3, 4]) assert.equal(await valueAt(world, node, revision), `v${revision - 1}`);
      assert.equal(text((await world.drive(node.get('b', { revision: 5 }))).kv?.value), 'gone');
      assert.equal((await world.drive(node.kv.put(key, key, { ttlMs: 1_000 }))).revision, BILLION + 7);
    }));
}

test('a backup of format 2 keeps its settings and its gap, and a second restore adds a gap', () =>
  inWorld(async (world) => {
    const node = await restored(world, await fixture('format-2'), { bumpRevision: 100 });
    assert.deepEqual(await world.drive(node.cluster.settings()), { history: '30d', historyBytes: '1GiB' });
    await assertInGap(world, node, 7, BILLION + 6);
    await assertInGap(world, node, BILLION + 8, BILLION + 107);
    await world.drive(node.put(key, 'v5'));
    assert.deepEqual(await watched(world, node, 1, 5), [2, 3, 4, BILLION + 7, BILLION + 108]);
  }));

test('only revisions inside a gap are refused, also after a restart, on a node that joined, and in a backup of that', () =>
  inWorld(async (world) => {
    const end = BILLION + 6;
    const check = async (node: Server) => {
      for (const revision of [7, 1_000, end - 1]) await assertInGap(world, node, revision, end);
      for (const revision of [6, end]) assert.equal(await valueAt(world, node, revision), 'v3');
      assert.deepEqual(await watched(world, node, 4, 2), [4, end + 1]);
      assert.deepEqual(await watched(world, node, end, 1), [end + 1]);
    };
    const first = await restored(world, await fixture('90546b2b'));
    await world.drive(first.put(key, 'v4'));
    await check(first);
    world.machine(1).cut();
    await world.drive((await world.start(1, { bootstrap: true })).ready());
    const joined = await world.start(2, { join: '10.0.0.1' });
    await world.drive(joined.ready(10_000));
    await check(joined);
    const backup = await world.backupOf(joined);
    world.machine(2).wipe();
    await check(await restored(world, backup));
  }));

test('the first transactions after a restore read their keys, although the revision before theirs is in the gap', () =>
  inWorld(async (world) => {
    const node = await restored(world, await fixture('90546b2b'));
    const get = { kind: 'get', key, rangeEnd: Uint8Array.of(98), limit: 1, keysOnly: false } as const;
    const put = { kind: 'put', key: Uint8Array.of(99), value: key, lease: 0n, ttlMs: undefined } as const;
    for (const [success, revision] of [
      [[get], BILLION + 6],
      [[get, put], BILLION + 7],
    ] as const) {
      const result = await world.drive(node.kv.txn({ compares: [], success, failure: [] }));
      const [read] = result.results;
      assert.deepEqual([result.revision, result.isCompacted], [revision, false]);
      assert.equal(read?.kind === 'get' && text(read.rows[0]?.value), 'v3');
    }
  }));

test('a compaction before a gap leaves it, and one into it goes to its end', () =>
  inWorld(async (world) => {
    const node = await restored(world, await fixture('90546b2b'), { bumpRevision: 100 });
    assert.equal((await world.drive(node.kv.compact(6))).compactRevision, 6);
    await assertInGap(world, node, 5, 6);
    await assertInGap(world, node, 7, 106);
    assert.equal((await world.drive(node.kv.compact(50))).compactRevision, 106);
    for (const revision of [6, 50, 105]) await assertInGap(world, node, revision, 106);
    assert.equal(await valueAt(world, node, 106), 'v3');
    assert.deepEqual(world.machine(1).life?.shards?.shard(1)?.machine?.meta.gaps, []);
  }));

test('the history of a backup ages from the restore', () =>
  inWorld(async (world) => {
    const source = await restored(world, await fixture('90546b2b'), { bumpRevision: 0 });
    await world.drive(source.cluster.changeSettings({ history: '10s' }));
    const backup = await world.backupOf(source);
    world.machine(1).kill();
    await world.pass(20_000);
    const node = await restored(world, backup, { bumpRevision: BILLION });
    await world.pass(9_000);
    assert.equal(await valueAt(world, node, 2), 'v1');
    await world.pass(4_000);
    await assertInGap(world, node, 2, BILLION + 6);
  }));

test('a bump is a whole number from 0, which keeps the revision, to 5 * 10^13', () =>
  inWorld(async (world) => {
    const backup = await fixture('90546b2b');
    for (const bumpRevision of [0, 1, 5e13]) {
      const node = await restored(world, backup, { bumpRevision });
      assert.equal((await world.drive(node.put(key, ''))).revision, 7 + bumpRevision);
    }
    for (const bumpRevision of [-1, 0.5, 5e13 + 1, Number.NaN]) {
      await assert.rejects(world.machine(1).restore(backup, { bumpRevision }), { code: 'INVALID_OPTION' });
    }
  }));
