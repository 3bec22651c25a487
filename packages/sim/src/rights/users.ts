/** Users who go on using a right after it was revoked, and one who uses the leases and sessions of another. */
import type { Random } from '@kvorum/server/internal/env/env.js';
import type { Caller } from '@kvorum/server/internal/rights/caller.js';
import type { KvService, Txn, TxnOperation } from '@kvorum/server/internal/service/kv-service.js';
import type { RightNotes, RightsNotes } from '../checkers/rights.js';
import type { Machine } from '../machine/machine.js';
import { chance, pick } from '../world/chance.js';
import type { EventQueue } from '../world/event-queue.js';
import type { NodeCalls } from './node-calls.js';

/** The keys of these users. */
export const USERS_PREFIX = 'r/';

/** Users try the newest rights, leases and sessions. */
const NEWEST = 4;
const LEASE_TTL_MS = 6_000;

/** A caller who may use one key, for some time. */
export interface Right extends RightNotes {
  readonly caller: Caller;
  readonly key: Uint8Array;
}

export interface UsersDeps {
  readonly calls: NodeCalls;
  readonly queue: EventQueue;
  readonly random: Random;
  /** Whether its node was removed before it learned that rights are on. It has only old data, which anybody may watch. */
  readonly isLeftOpen: (machine: Machine) => boolean;
}

type Request<Of> = readonly [name: string, send: (kv: KvService, of: Of) => Promise<unknown>];

interface Write {
  readonly key: Uint8Array;
  /** Begins with the time at which the write began. */
  readonly value: Uint8Array;
}

interface Owned {
  readonly lease: bigint;
  readonly session: number;
}

const utf8 = new TextEncoder();

/** With an option, because corrupt replicas misread only plain puts, and their checker must know all of those. */
const put: Request<Write> = ['put', (kv, { key, value }) => kv.put(key, value, { ttlMs: 'keep' })];

const onKey: readonly Request<Write>[] = [
  put,
  ['get', (kv, { key }) => kv.get(key)],
  ['txn', (kv, write) => kv.txn(nestedPut(write, 0n))],
  // With a revision it needs no leader, so only the check of rights can stop it.
  ['watch', (kv, { key }) => kv.watch({ key, fromRevision: 1 }).then((watch) => watch.close())],
];

const onOwned: readonly Request<Write & Owned>[] = [
  ['put with a lease', (kv, { key, value, lease }) => kv.put(key, value, { lease })],
  ['txn with a lease', (kv, write) => kv.txn(nestedPut(write, write.lease))],
  ['keepLease', (kv, { lease }) => kv.keepLease(lease)],
  ['revokeLease', (kv, { lease }) => kv.revokeLease(lease)],
  ['getLease', (kv, { lease }) => kv.getLease(lease)],
  ['keepSession', (kv, { session }) => kv.keepSession(session)],
  [
    'put in a session',
    (kv, { key, value, session: id }) => kv.put(key, value, { session: { id, sequence: 1, firstUnacknowledged: 1 } }),
  ],
];

export class Users {
  readonly notes: RightsNotes = { rights: [], foreignUses: [] };
  /** No request makes more than one revision. */
  requests = 0;
  readonly #deps: UsersDeps;
  readonly #rights: Right[] = [];

  constructor(deps: UsersDeps) {
    this.#deps = deps;
  }

  /** Its caller begins to use it, and watches its key at some nodes. */
  add(right: Right): void {
    const { calls, random, isLeftOpen } = this.#deps;
    this.notes.rights.push(right);
    this.#rights.push(right);
    for (const machine of calls.up) if (!isLeftOpen(machine) && chance(random, 0.5)) void this.#watch(right, machine);
  }

  /** Tries a right at once on every node, and makes a write that its watches must not report. */
  revoked(right: Right): void {
    const { calls } = this.#deps;
    for (const machine of calls.up) void this.#use(right, machine);
    const write = this.#write(right.key);
    void calls.call('news', ({ as }) => put[1](as('local'), write));
  }

  /** A node that has just started may have old rights, or none. */
  started(machine: Machine): void {
    const revoked = this.#rights.filter(({ revokedMs }) => Number.isFinite(revokedMs));
    for (const right of new Set([...revoked.slice(0, 1), ...revoked.slice(-2)])) void this.#use(right, machine);
  }

  /** Never ends. */
  async useRights(everyMs: number): Promise<void> {
    const { calls, random } = this.#deps;
    for (;;) {
      await calls.sleep(everyMs);
      const { up } = calls;
      const rights = chance(random, 0.2) ? this.#rights.slice(0, 1) : this.#rights.slice(-NEWEST);
      if (up.length > 0 && rights.length > 0) void this.#use(pick(random, rights), pick(random, up));
    }
  }

  /** Never ends. Both users may write the key, so only the owner tells them apart. */
  async useOwned(owner: Caller, other: Caller, everyMs: number): Promise<void> {
    const { calls, random } = this.#deps;
    const owned: Owned[] = [];
    for (;;) {
      await calls.sleep(everyMs);
      if (owned.length === 0 || chance(random, 0.1)) {
        const create = async (kv: KvService): Promise<Owned> => ({
          session: (await kv.openSession()).id,
          lease: (await kv.grantLease(LEASE_TTL_MS)).id,
        });
        void calls.call('open', ({ as }) => create(as(owner))).then(({ value }) => value && owned.push(value));
        continue;
      }
      const [name, send] = pick(random, onOwned);
      const of = { ...pick(random, owned.slice(-NEWEST)), ...this.#write(utf8.encode(`${USERS_PREFIX}owned`)) };
      void calls.call(name, ({ as }) => send(as(other), of)).then((use) => this.notes.foreignUses.push(use));
    }
  }

  async #use({ caller, key, uses }: Right, machine: Machine): Promise<void> {
    const { calls, random, isLeftOpen } = this.#deps;
    const [name, send] = pick(random, onKey);
    const write = this.#write(key);
    const isExempt = isLeftOpen(machine);
    const use = await calls.call(name, ({ as }) => send(as(caller), write), machine);
    if (!isExempt || (name !== 'watch' && use.code === 'ok')) uses.push(use);
  }

  async #watch({ caller, key, uses }: Right, machine: Machine): Promise<void> {
    const { calls, queue } = this.#deps;
    const follow = async (kv: KvService): Promise<void> => {
      for await (const { events } of (await kv.watch({ key })).batches) {
        for (const { kv: written } of events) {
          const begunMs = Number.parseFloat(new TextDecoder().decode(written.value));
          uses.push({
            what: `a write that a watch at ${machine.name} reported`,
            begunMs,
            answeredMs: queue.nowMs,
            code: 'ok',
          });
        }
      }
    };
    const end = await calls.call('open watch', ({ as }) => follow(as(caller)), machine);
    if (end.code !== 'ok') uses.push(end);
  }

  #write(key: Uint8Array): Write {
    this.requests += 1;
    return { key, value: utf8.encode(`${this.#deps.queue.nowMs} ${this.requests}`) };
  }
}

function nestedPut({ key, value }: Write, lease: bigint): Txn {
  const txnOf = (operation: TxnOperation): Txn => ({ compares: [], success: [operation], failure: [] });
  return txnOf({ kind: 'transaction', transaction: txnOf({ kind: 'put', key, value, lease, ttlMs: undefined }) });
}
