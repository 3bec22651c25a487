/** Two stores that differ only in keys that the caller may neither read nor write must give them the same answers. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { createSeededRandom } from '../env/testing/seeded-random.js';
import { KvorumError } from '@kvorum/protocol';
import { keyValuesOf } from '../api/etcd/kv.js';
import { actingAs, addUser, bytes, enable, startWithRights } from '../rights/testing/closed-node.js';
import type { Txn, TxnOperation } from './kv-service.js';
import { operations } from './operations/operations.js';
import type { WholeOperation, WholeTxn } from './operations/whole-txn.js';
import { listingOf, unpackRows } from './list-pages.js';

const REQUESTS = 2_500;
/** The caller may use `b/` and `d/`, read `c/`, and write `e/`. The hidden keys lie directly beside those. */
const hiddenKeys = ['\0', 'a', 'b', 'b.', 'b0', 'c', 'c0', 'd0', 'e', 'e0', 'z', 'z/1'];
const ownKeys = ['b/', 'b/1', 'b/2', 'b/2/x', 'c/', 'c/1', 'd/', 'd/1', 'e/', 'e/1'];
/** The first is another user's, the second has no owner. Both have hidden keys. */
const leases = [1n, 2n, 3n, 4n];
const HOUR_MS = 3_600_000;

type Run = ReturnType<typeof actingAs>;

class Dice {
  readonly #random;

  constructor(seed: number) {
    this.#random = createSeededRandom(seed);
  }

  pick<Item>(items: readonly Item[]): Item {
    return items[Math.floor(this.#random.float() * items.length)] as Item;
  }

  maybe<Item>(item: Item): Item | undefined {
    return this.pick([item, undefined, undefined]);
  }

  /** Mostly near the caller's own, or nearly every request would be denied. */
  key(): Uint8Array {
    return bytes(this.pick(this.pick([hiddenKeys, ownKeys, ownKeys, ownKeys, ownKeys.slice(0, 4)])));
  }

  end(): Uint8Array {
    return this.pick([this.key(), this.key(), bytes(this.pick(['b0', 'b0', 'd0', 'b0\0', '\0', '']))]);
  }

  value(): Uint8Array {
    return bytes(this.pick(['1', '7', 'text']));
  }

  some<Item>(make: () => Item): Item[] {
    return Array.from({ length: this.pick([0, 0, 1, 1, 2]) }, make);
  }

  txn(depth: number): Txn {
    const range = () => ({ key: this.key(), rangeEnd: this.maybe(this.end()) });
    const operation = (): TxnOperation =>
      this.pick<() => TxnOperation>([
        () => ({ kind: 'get', ...range(), limit: this.pick([0, 1]), keysOnly: false }),
        () => ({ kind: 'delete', ...range() }),
        () => ({
          kind: 'put',
          key: this.key(),
          value: this.value(),
          lease: this.maybe(this.pick(leases)) ?? 0n,
          ttlMs: undefined,
        }),
        () => ({ kind: 'increment', key: this.key(), by: 1, min: 0, max: 5, ttlMs: undefined }),
        () => ({
          kind: 'transaction',
          transaction: depth === 0 ? { compares: [], success: [], failure: [] } : this.txn(depth - 1),
        }),
      ])();
    const compare = () => ({ ...range(), result: 'equal', target: 'version', operand: this.pick([0, 1]) }) as const;
    // Otherwise few requests would get as far as their innermost part.
    if (depth > 0 && this.pick([true, false]))
      return { compares: [], success: [{ kind: 'transaction', transaction: this.txn(depth - 1) }], failure: [] };
    return { compares: this.some(compare), success: this.some(operation), failure: this.some(operation) };
  }

  /** With previous values instead of increments. */
  whole({ compares, success, failure }: Txn): WholeTxn {
    const convert = (operation: TxnOperation): WholeOperation[] => {
      if (operation.kind === 'increment' || operation.kind === 'claim') return [];
      if (operation.kind === 'transaction') return [{ ...operation, transaction: this.whole(operation.transaction) }];
      return [operation.kind === 'get' ? operation : { ...operation, prevKv: this.maybe(true) }];
    };
    return { compares, success: success.flatMap(convert), failure: failure.flatMap(convert) };
  }

  claimRange() {
    return { prefix: bytes(this.pick(['b/', 'c/', 'z/'])), marks: bytes(this.pick(['d/', 'd/', 'z/'])) };
  }

  claim(): Txn {
    const fields = { limit: 2, value: this.value(), lease: this.maybe(this.pick(leases)) ?? 0n };
    const keys = { ...this.claimRange(), tries: this.maybe(bytes('z/')), namesKey: this.maybe(this.key()) };
    return { compares: [], success: [{ kind: 'claim', ...keys, ...fields }], failure: [] };
  }

  bounds() {
    return {
      prefix: this.pick([this.key(), bytes('b/'), undefined]),
      from: this.maybe(this.key()),
      end: this.maybe(this.end()),
    };
  }
}

/** A random request for each operation; undefined if it depends on no keys, or needs an ability. */
const requests: {
  readonly [Name in keyof typeof operations]: ((run: Run, dice: Dice) => Promise<unknown>) | undefined;
} = {
  get: (run, dice) => run(operations.get, { key: dice.key(), options: {} }),
  getPage: async (run, dice) => {
    const page = await run(operations.getPage, { keys: [dice.key(), dice.key()], options: {}, bytesMax: 1_000 });
    return unpackRows({ ...page, nextKey: undefined });
  },
  put: (run, dice) => {
    const options = dice.pick([{}, { ifAbsent: true }, { ttlMs: 'keep' as const }, { lease: dice.pick(leases) }]);
    return run(operations.put, { key: dice.key(), value: dice.value(), options });
  },
  delete: (run, dice) => run(operations.delete, { key: dice.key(), options: { ifAbsent: dice.maybe(true) } }),
  increment: (run, dice) => run(operations.increment, { key: dice.key(), options: { max: 5 } }),
  expire: (run, dice) =>
    run(operations.expire, { key: dice.key(), ttlMs: dice.pick([HOUR_MS, 'never'] as const), options: {} }),
  txn: (run, dice) => run(operations.txn, { txn: dice.maybe(dice.claim()) ?? dice.txn(2), options: {} }),
  waitUnclaimed: async (run, dice) => {
    (await run(operations.waitUnclaimed, dice.claimRange())).close();
    return 'allowed';
  },
  wholeTxn: (run, dice) => run(operations.wholeTxn, { txn: dice.whole(dice.txn(2)) }),
  range: (run, dice) => {
    const range = { key: dice.key(), rangeEnd: dice.maybe(dice.end()), countOnly: dice.maybe(true) };
    return run(operations.range, {
      ...range,
      limit: dice.maybe(1),
      sortBy: dice.maybe('value'),
      reverse: dice.maybe(true),
    });
  },
  count: (run, dice) => run(operations.count, { ...dice.bounds(), ...dice.pick([{}, { shallow: true }]) }),
  position: (run, dice) => run(operations.position, { prefix: dice.maybe(dice.key()) }),
  list: async (run, dice) => {
    const listing = await run(operations.list, {
      ...dice.bounds(),
      limit: dice.maybe(1),
      reverse: dice.maybe(true),
    }).then(listingOf);
    return [await all(listing.pages), listing.nextKey()];
  },
  // The whole history, with previous values.
  watch: async (run, dice) => {
    const keys = dice.pick([
      { key: dice.key() },
      { prefix: dice.key() },
      { range: { start: dice.key(), end: dice.maybe(dice.end()) } },
    ]);
    const watch = await run(operations.watch, { ...keys, fromRevision: 1, prevKv: true });
    const { revision } = await run(operations.count, { prefix: bytes('b/') });
    const events: unknown[] = [];
    watch.requestProgress();
    for await (const batch of watch.batches) {
      events.push(...batch.events);
      if (batch.revision >= revision) break;
      watch.requestProgress();
    }
    return events;
  },
  grantLease: (run, dice) => run(operations.grantLease, { ttlMs: HOUR_MS, id: dice.pick(leases) }),
  keepLease: (run, dice) => run(operations.keepLease, { id: dice.pick(leases) }),
  revokeLease: (run, dice) => run(operations.revokeLease, { id: dice.pick(leases) }),
  listLeases: async (run) => all(await run(operations.listLeases, {})),
  listLeaseKeys: async (run, dice) =>
    all((await run(operations.listLeaseKeys, { id: dice.pick(leases), start: dice.maybe(dice.key()) })).pages),
  openSession: undefined,
  keepSession: undefined,
  closeSession: undefined,
  findKeyspace: undefined,
  backup: undefined,
  hashRecords: undefined,
  compact: undefined,
};

async function all<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const found: Item[] = [];
  for await (const item of items) found.push(item);
  return found;
}

/** Without revisions, times and the random ids of users. */
function shown(answer: unknown): string {
  const plain = answer instanceof KvorumError ? [answer.code, answer.message, answer.details] : answer;
  return JSON.stringify(plain, (name, value: unknown) => {
    if (/revision$|^(remaining|ttl)Ms$|^ownerId$/i.test(name)) return value === 0 ? 0 : 1;
    if (name === 'pages') return keyValuesOf(value as Uint8Array[]);
    if (name === 'previous') return (value as Uint8Array[]).length;
    if (value instanceof Uint8Array) return new TextDecoder().decode(value);
    return typeof value === 'bigint' ? String(value) : value;
  }).replace(/revision \d+/g, 'revision');
}

async function openStore(t: TestContext, seed: number) {
  const { node, rights } = await startWithRights(t);
  const dice = new Dice(seed);
  const root = actingAs(node, 'local');
  await root(operations.grantLease, { ttlMs: HOUR_MS, id: 2n });
  const caller = await addUser(
    rights,
    'ann',
    ['readwrite', 'b/'],
    ['read', 'c/'],
    ['readwrite', 'd/'],
    ['write', 'e/'],
  );
  await enable(rights);
  await root(operations.grantLease, { ttlMs: HOUR_MS, id: 1n });
  for (const key of ownKeys) await node.put(key, '1');
  // That a lease has some hidden key shows when the caller tries to end it, so both stores have one.
  await root(operations.put, { key: bytes(`y${seed}`), value: dice.value(), options: { lease: 2n } });
  const changeHidden = (): Promise<unknown> => {
    const key = bytes(dice.pick(hiddenKeys));
    if (dice.pick([true, false])) return root(operations.delete, { key, options: {} });
    return root(operations.put, { key, value: dice.value(), options: { lease: dice.maybe(dice.pick([1n, 2n])) } });
  };
  return { run: actingAs(node, caller), changeHidden };
}

test('hidden keys change no answer and no error', async (t) => {
  const stores = [await openStore(t, 1), await openStore(t, 2)];
  const rows = Object.entries(requests).flatMap(([name, send]) => (send === undefined ? [] : [{ name, send }]));
  const dice = new Dice(3);
  const answered = new Set<string>();
  for (let seed = 1; seed <= REQUESTS; seed += 1) {
    // Transactions have by far the most forms.
    const { name, send } = dice.pick(dice.pick([rows, rows.filter((row) => /txn/i.test(row.name))]));
    const [first, second] = await Promise.all(
      stores.map(async ({ run, changeHidden }) => {
        await changeHidden();
        return send(run, new Dice(seed)).catch((error: unknown) => {
          if (error instanceof KvorumError) return error;
          throw error;
        });
      }),
    );
    assert.equal(shown(first), shown(second), `${name}, seed ${seed}`);
    answered.add(first instanceof KvorumError ? first.code : name);
  }
  const errors = [
    'PERMISSION_DENIED',
    'CONDITION_FAILED',
    'NOT_A_NUMBER',
    'OUT_OF_BOUNDS',
    'KEY_HAS_LEASE',
    'LEASE_NOT_FOUND',
  ];
  for (const expected of [...rows.map(({ name }) => name), ...errors]) assert.ok(answered.has(expected), expected);
});
