/** Calls that begin just before a seal or just after it, and those whose next step comes after a split. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { waitUntil } from '../env/wait-until.js';
import { WriteOrder } from '../service/batch.js';
import { createKv } from '../service/kv-facade.js';
import { operations } from '../service/operations/operations.js';
import { verifyBackup } from '../storage/snapshots/verify-backup.js';
import { bytes, keyIn, type ShardedRig, text } from './testing/sharded-rig.js';
import { setUp } from './testing/splitting-rig.js';

const value = bytes('1');
const call = { keyspace: 's', caller: 'local', timeoutMs: undefined } as const;
const quarters = [0, 1, 2, 3].map((at) => keyIn(at, 4));

/** Starts `work` on every node each few milliseconds, while a split runs. The result waits for all, and has their errors. */
function duringSplits(rig: ShardedRig, work: (id: number) => Promise<unknown>): () => Promise<string[]> {
  const running: Promise<unknown>[] = [];
  const errors: string[] = [];
  const timer = rig.clock.setInterval(3, () => {
    const { shards } = rig.registry(1).local().placement;
    if (![...shards.values()].some(({ split }) => split !== undefined)) return;
    for (const id of rig.ids) running.push(work(id).catch((error: unknown) => errors.push(String(error))));
  });
  return async () => {
    timer.cancel();
    assert.ok(running.length > 0);
    await rig.drive(Promise.all(running));
    return [...new Set(errors)];
  };
}

test('the writes of a batch all happen, in order, at any moment of a split', async (t) => {
  const { rig, executeAt, split } = await setUp(t);
  const errors = duringSplits(rig, async (id) => {
    const ordered = { ...call, order: new WriteOrder() };
    const put = async (key = value) =>
      (await executeAt(id)(operations.put, { key, value, options: {} }, ordered)).version;
    const [a = 0, x = 0, b = 0, y = 0, c = 0] = await Promise.all([0, 3, 0, 3, 0].map((at) => put(quarters[at])));
    assert.ok(a < b && b < c && x < y);
  });
  await split(4);
  assert.deepEqual(await errors(), []);
});

test('a read with a maximum staleness waits until a new child knows its age', async (t) => {
  const { rig, kvAt, split } = await setUp(t);
  const options = { consistency: 'maxStaleness', maxStalenessMs: 60_000 } as const;
  const errors = duringSplits(rig, (id) => Promise.all([kvAt(id).get(value, options), kvAt(id).count(options)]));
  await split(2);
  assert.deepEqual(await errors(), []);
});

test('a backup whose flush includes the seal has the children, because a sealed shard would never serve', async (t) => {
  const { rig, kvAt, seal } = await setUp(t);
  await rig.drive(Promise.all(quarters.map((key) => kvAt(1).put(key, value))));
  const [parent] = (await rig.drive(rig.node(1).cluster.keyspaces.describe('s'))).shards;
  const [id = 0] = parent?.replicas ?? [];
  const replica = rig.loop(id).shard(parent?.id ?? 0) ?? assert.fail('no replica');
  const open = replica.backups.open.bind(replica.backups);
  const { mock } = t.mock.method(replica.backups, 'open', async (...given: Parameters<typeof open>) => {
    await waitUntil(rig.clock, Number.POSITIVE_INFINITY, () => replica.machine?.isSealed === true);
    return open(...given);
  });
  const saving = verifyBackup((await rig.drive(rig.node(id).kv.backup({ keyspace: 's' }))).chunks);
  await rig.until(() => mock.callCount() > 0, 'the start of the backup');
  const release = await seal();
  const [saved] = (await rig.drive(saving)).keyspaces;
  assert.deepEqual([saved?.shards.length, saved?.records], [2, 4]);
  release();
});

test('pages of leases have each lease once, although shards split and get new leases between them', async (t) => {
  const { rig, kvAt, seal, split } = await setUp(t);
  const grantOne = async (_: unknown, at: number) =>
    (await kvAt(1).grantLease(600_000, 0n, { key: bytes(`k${at}`) })).id;
  const grant = (length: number) => rig.drive(Promise.all(Array.from({ length }, grantOne)));
  const granted = await grant(24);
  const lists = [1, 3, 7].map((limit) => ({ limit, cursor: 0 as number | undefined, ids: [] as bigint[] }));
  const nextPages = async (): Promise<void> => {
    for (const list of lists.filter(({ cursor }) => cursor !== undefined)) {
      const { limit, cursor, ids } = list;
      const before = ids.length;
      for await (const page of await kvAt(1 + (before % 4)).listLeases({ cursor, limit })) {
        ids.push(...page.leases.map(({ id }) => id));
        list.cursor = page.cursor;
      }
      assert.ok(ids.length - before <= limit);
    }
  };
  await rig.drive(nextPages());
  const release = await seal();
  await grant(12);
  lists.push({ limit: 5, cursor: 0, ids: [] });
  await rig.drive(nextPages().then(nextPages));
  release();
  await split(4);
  await grant(12);
  while (lists.some(({ cursor }) => cursor !== undefined)) await rig.drive(nextPages());
  for (const { ids } of lists) {
    assert.equal(new Set(ids).size, ids.length);
    assert.deepEqual(new Set(ids.filter((id) => granted.includes(id))), new Set(granted));
  }
});

test('claims, their waiters and the owners of their leases outlast a split', async (t) => {
  const { rig, bob, executeAt, kvAt, split } = await setUp(t);
  const bobs = createKv(executeAt(4, bob));
  const begin = async (id: number) => {
    const kv = kvAt(id);
    const tag = `{${text(quarters[id - 1])}}`;
    const range = { prefix: bytes(`${tag}j/`), marks: bytes(`${tag}m/`) };
    const key = range.prefix;
    const { id: lease } = await kv.grantLease(600_000, 0n, { key });
    const session = { id: (await kv.openSession({ key })).id, firstUnacknowledged: 1 };
    const claim = async (sequence: number, held = lease) => {
      const step = {
        kind: 'claim',
        ...range,
        limit: 9,
        value,
        lease: held,
        tries: bytes(`${tag}t/`),
        namesKey: undefined,
      } as const;
      const txn = { compares: [], success: [step], failure: [] };
      const [result] = (await kv.txn(txn, { session: { ...session, sequence } })).results;
      return result?.kind === 'claim' && result.keys.map((one) => `${text(one.kv.key).at(-1)}${one.tries}`).join();
    };
    const untilFound = async (): Promise<void> => {
      for await (const isFound of (await executeAt(id)(operations.waitUnclaimed, range, call)).answers)
        if (isFound) return;
      return untilFound();
    };
    await kv.put(bytes(`${tag}j/a`), value);
    assert.equal(await claim(1), 'a1');
    const next = untilFound().then(() => claim(2));
    return async (): Promise<void> => {
      assert.equal(await claim(1), 'a1', 'a retry gets its first result');
      await kv.put(bytes(`${tag}j/b`), value);
      assert.equal(await next, 'b1');
      const uses = [bobs.keepLease(lease), bobs.revokeLease(lease), bobs.put(key, value, { lease })];
      await Promise.all(uses.map((use) => assert.rejects(use, { code: 'PERMISSION_DENIED' })));
      assert.deepEqual(await bobs.leases(), []);
      assert.equal((await kv.revokeLease(lease)).deleted, 2);
      assert.equal(await claim(3, 0n), 'a2,b2');
    };
  };
  const ends = await rig.drive(Promise.all(rig.ids.map(begin)));
  await split(4);
  await rig.drive(Promise.all(ends.map((end) => end())));
});
