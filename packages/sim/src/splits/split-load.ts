/** The calls of a run with splits. Each answer is compared at once with the histories of the slots. */
import { ClientError } from '@kvorum/client';
import { KvorumError } from '@kvorum/protocol';
import type { Random } from '@kvorum/server/internal/env/env.js';
import type { KvService } from '@kvorum/server/internal/service/kv-service.js';
import { verifyBackup } from '@kvorum/server/internal/storage/snapshots/verify-backup.js';
import { withoutSplits } from '../api-clients/without-splits.js';
import { differenceOf, stalenessOf, WatchPosition } from '../checkers/slot-histories.js';
import { hasSlot, type SplitShards } from '../checkers/split-shards.js';
import type { Knobs } from '../knobs.js';
import type { Signals } from '../operator/signals.js';
import type { NodeCalls } from '../rights/node-calls.js';
import type { Violate } from '../run-report.js';
import type { SimCluster } from '../sim-cluster.js';
import type { SeenEvent } from '../workload/watch-notes.js';
import { chance, integerIn, pick } from '../world/chance.js';
import type { Tally } from '../world/tally.js';
import { type Caller, type Calls, clientCaller, nodeCaller, type Outcome } from './callers.js';
import { KEYSPACE } from './split-knobs.js';

export interface SplitLoadDeps {
  readonly cluster: SimCluster;
  readonly knobs: Knobs;
  readonly random: Random;
  readonly calls: NodeCalls;
  readonly signals: Signals;
  readonly shards: SplitShards;
  readonly counts: Tally;
  readonly violate: Violate;
}

export const VALUE_BYTES = 200;
/** Longer than any run. */
const LEASE_MS = 3_600_000;
/** Nodes agree on the time only up to the delay of their messages. */
const EARLY_MS_MAX = 100;
/** Clients need some time to notice dead connections. */
const RECONNECT_MS_MAX = 20_000;
const codesOfFaults: ReadonlySet<string> = new Set(['NONE', 'TIMEOUT', 'UNAVAILABLE', 'NO_SPACE', 'STOPPED']);

export class SplitLoad {
  operations = 0;
  acknowledged = 0;
  readonly #deps: SplitLoadDeps;
  readonly #keys: readonly string[];
  readonly #atNode: Caller;
  readonly #callers: readonly Caller[];
  /** By value, which no two writes share. */
  readonly #writes = new Map<string, { readonly endMs: number; isRefused?: boolean; revision?: number }>();
  readonly #leases = new Map<string, bigint>();
  readonly #watches = new Map<Caller, WatchPosition | undefined>();
  /** Of each list. */
  readonly #cursors: string[] = [];
  #state: 'calling' | 'finishing' | 'over' = 'calling';
  #open = 0;

  constructor(deps: SplitLoadDeps) {
    const { calls, cluster, knobs } = deps;
    this.#deps = deps;
    this.#keys = Array.from({ length: knobs.keys }, (_, at) => `k${at}`);
    this.#atNode = nodeCaller(calls);
    this.#callers = [this.#atNode, clientCaller(cluster, 'new'), clientCaller(cluster, 'old', withoutSplits)];
  }

  async start(): Promise<void> {
    const { calls, knobs, random } = this.#deps;
    await Promise.all(this.#keys.map((key) => this.#set(pick(random, this.#callers), key)));
    for (const key of ['a', 'b'])
      await this.#ask('grant', async (kv) => {
        this.#leases.set(key, (await kv.grantLease(LEASE_MS, 0n, { key: Buffer.from(key) })).id);
      });
    for (const caller of new Set([this.#atNode, pick(random, this.#callers)])) void this.#keepWatching(caller);
    const keepCalling = async (): Promise<void> => {
      for (; this.#state === 'calling'; await calls.sleep(knobs.thinkMs / this.#callers.length)) this.call();
    };
    void keepCalling();
  }

  /** Anybody begins any call. */
  call(): void {
    const { random } = this.#deps;
    if (this.#state !== 'calling') return;
    const [caller, key] = [pick(random, this.#callers), pick(random, this.#keys)];
    const write = () => this.#set(caller, key).then(() => this.#get(pick(random, this.#callers), key));
    const list = () => this.#run(caller, 'list', (calls) => this.#list(calls)).then(() => this.#count(-1));
    const rare = [
      () => this.#set(caller, `t${key}`, integerIn(random, 200, 3_000)),
      () => this.#useLeases(),
      () => this.#count(integerIn(random, 0, this.#cursors.length)),
      () => this.#backUp(),
      () => this.#ask('compact', async (kv) => kv.compact(this.#cursors.at(-3) ?? (await kv.list()).cursor ?? '')),
    ];
    const act = pick<() => Promise<unknown>>(random, [write, write, write, write, list, pick(random, rare)]);
    this.#open += 1;
    void act().then(() => (this.#open -= 1));
  }

  /** Call it before the change is in the histories. */
  changed({ key, value, revision, isExpired }: SeenEvent): void {
    const { cluster, counts, shards, violate } = this.#deps;
    const write = this.#writes.get((isExpired ? shards.histories.of(key).at(-1)?.value : value) ?? '');
    if (write === undefined) return;
    if (isExpired) {
      counts.add('keys seen to expire');
      const earlyMs = write.endMs - cluster.queue.nowMs;
      if (earlyMs > EARLY_MS_MAX) violate('lifetimes', `${key} expired ${Math.round(earlyMs)} ms early`);
      return;
    }
    if (write.revision !== undefined)
      violate('writes happen once', `one write of ${key} made the revisions ${write.revision} and ${revision}`);
    write.revision = revision;
  }

  /** After the faults, each client can write, also an old client that connects only now. */
  async finish(): Promise<void> {
    const { cluster, shards, signals, violate } = this.#deps;
    this.#state = 'finishing';
    await signals.reach('calls end', () => (this.#open > 0 ? `${this.#open} calls have no answer` : undefined));
    await signals.reach('calls end', () => this.#useLeases());
    for (const caller of [...this.#callers.slice(1), clientCaller(cluster, 'late', withoutSplits)])
      for (const key of this.#keys.slice(0, 4))
        await signals.reach('calls end', () => this.#set(caller, key), RECONNECT_MS_MAX);
    await signals.reach('lifetimes', () => {
      const left = this.#keys.find((key) => shards.histories.of(`t${key}`).at(-1)?.value !== undefined);
      return left && `t${left} does not expire`;
    });
    await signals.reach('merged watches', () => {
      const [why] = [...this.#watches.values()].flatMap((watch) => (watch ? (watch.missed() ?? []) : 'does not start'));
      return why && `a watch ${why}`;
    });
    for (const [value, { isRefused, revision }] of this.#writes)
      if (isRefused === true && revision !== undefined)
        violate('writes happen once', `${value.trim()} was refused, but made revision ${revision}`);
    this.#state = 'over';
    for (const processor of cluster.clientHosts.values()) processor.end();
  }

  #set(caller: Caller, key: string, ttlMs?: number): Promise<string | undefined> {
    const { cluster, violate } = this.#deps;
    const what = `write ${this.#writes.size} of ${key}`;
    const value = what.padEnd(VALUE_BYTES);
    const write = { endMs: cluster.queue.nowMs + (ttlMs ?? Number.POSITIVE_INFINITY), isRefused: false };
    this.#writes.set(value, write);
    return this.#run(caller, what, async (calls) => {
      const { revision } = await calls.set(key, value, ttlMs).catch((error: unknown) => {
        if (error instanceof ClientError) write.isRefused = !error.mayHaveHappened;
        else if (error instanceof KvorumError) write.isRefused = error.details.mayHaveHappened === false;
        throw error;
      });
      if (this.#writes.get(value)?.revision !== revision)
        violate('acknowledged writes', `${what} was acknowledged with revision ${revision}, which it did not make`);
    });
  }

  #get(caller: Caller, key: string): Promise<string | undefined> {
    const { shards, violate } = this.#deps;
    const due = shards.histories.of(key).at(-1)?.revision ?? 0;
    return this.#run(caller, `get ${key}`, async (calls) => {
      const { modRevision = 0 } = (await calls.get(key)) ?? {};
      if (modRevision < due)
        violate('fresh reads', `a get has ${key} of revision ${modRevision}, after ${due} was made`);
    });
  }

  /** Resolves with its cursor. */
  async #list(calls: Calls): Promise<string> {
    const { histories } = this.#deps.shards;
    const due = histories.newest();
    const { cursor, rows } = await calls.list();
    const revisions = histories.revisionsIn(cursor);
    this.#report('merged lists', 'a list', differenceOf(rows, histories.contentAt(revisions)));
    this.#report('fresh reads', 'a list', stalenessOf(revisions, due));
    this.#cursors.push(cursor);
    return cursor;
  }

  /** At the cursor of a list, which may know more splits than this node, or fewer. */
  async #count(listAt: number): Promise<void> {
    const { histories } = this.#deps.shards;
    const cursor = this.#cursors.at(listAt);
    if (cursor === undefined) return;
    const due = histories.contentAt(histories.revisionsIn(cursor)).length;
    await this.#ask(`count at ${cursor}`, async (kv) => {
      const { count } = await kv.count({ cursor });
      if (count !== due) this.#deps.violate('merged lists', `a count at ${cursor} is ${count}, not ${due}`);
    });
  }

  #useLeases(): Promise<string | undefined> {
    return this.#ask('use leases', async (kv) => {
      for (const [key, lease] of this.#leases) {
        await kv.keepLease(lease);
        await kv.put(Buffer.from(key), Buffer.from(key), { lease });
      }
    });
  }

  async #backUp(): Promise<void> {
    const { calls, counts, shards } = this.#deps;
    const due = shards.histories.newest();
    const outcome = await calls.call('back up', async ({ node }) => {
      const { keyspaces } = await verifyBackup((await node.kv.backup({ keyspace: KEYSPACE })).chunks);
      const parts = keyspaces.flatMap((keyspace) => keyspace.shards);
      const wrong = parts.find(({ shard, slots }) => String(shards.slotsOf(shard)) !== String(slots));
      const revisions = (slot: number): number => parts.find(({ slots }) => hasSlot(slots, slot))?.revision ?? 0;
      this.#report(
        'backups',
        'a backup',
        wrong && `has shard ${wrong.shard} for the slots ${wrong.slots.join(' to ')}`,
      );
      this.#report('backups', 'a backup', stalenessOf(revisions, due));
      counts.add('backups of sharded keyspaces');
    });
    this.#judge(outcome);
  }

  /** Now and then it resumes by its cursor. After a compaction it begins at a new list. */
  async #keepWatching(caller: Caller): Promise<void> {
    const { calls, counts, random, shards } = this.#deps;
    const follow = async (at: Calls): Promise<void> => {
      const position = this.#watches.get(caller) ?? new WatchPosition(shards.histories, await this.#list(at));
      this.#watches.set(caller, position);
      const watch = await at.watch(position.cursor);
      for await (const { events, cursor } of watch.batches) {
        if (this.#state === 'over') break;
        this.#report('merged watches', 'a watch', position.advance(events, cursor));
        counts.add('events checked across splits', events.length);
        if (chance(random, 0.03)) break;
      }
      watch.close();
    };
    for (this.#watches.set(caller, undefined); this.#state !== 'over'; await calls.sleep(200)) {
      const outcome = await caller('watch', follow);
      this.#judge(outcome);
      if (outcome.code === 'COMPACTED') this.#watches.set(caller, undefined);
    }
  }

  async #run(caller: Caller, what: string, work: (calls: Calls) => Promise<unknown>): Promise<string | undefined> {
    return this.#judge(await caller(what, async (calls) => void (await work(calls))));
  }

  async #ask(what: string, work: (kv: KvService) => Promise<unknown>): Promise<string | undefined> {
    return this.#judge(await this.#deps.calls.call(what, ({ node }) => work(node.keyspace(KEYSPACE))));
  }

  /** A split is no reason for any error. Returns the problem. */
  #judge({ code, problem }: Outcome): string | undefined {
    const { knobs, violate } = this.#deps;
    const isExcused = code === 'COMPACTED' || (knobs.faults.length > 0 && codesOfFaults.has(code));
    this.operations += 1;
    if (problem === undefined) this.acknowledged += 1;
    else if (!isExcused && this.#state !== 'over') violate('no call fails', `${code}: ${problem}`);
    return problem;
  }

  #report(checker: string, who: string, wrong: string | undefined): void {
    if (wrong !== undefined) this.#deps.violate(checker, `${who} ${wrong}`);
  }
}
