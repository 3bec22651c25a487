/**
 * This node's part in splits (docs/architecture.md, "Splitting a shard"): it copies a parent while the row asks for
 * that, founds the children after the seal, and tells the registry how far it is.
 *
 * Only the seal decides. A sealed parent is split whatever its row says, so cancelling a copy is always safe.
 */
import { assert } from '@kvorum/core/base/assert.js';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import { CoalescedTask } from '../../autopilot/coalesced-task.js';
import { isDiskFull } from '../../env/disk.js';
import { replaceByChildren, waitText } from '../../placement/splits.js';
import { childRows, halvesOf, isReplaced, type ShardRow, type SplitObstacle } from '../../registry/placement.js';
import type { RegistryStore } from '../../registry/registry-store.js';
import { logEvents } from '../../shard/log-events.js';
import type { Replica } from '../../shard/replica.js';
import { SplitCopy } from '../../shard/state/split-copy.js';
import { isStoreDamage } from '../../shard/state-comparison/corruption-guard.js';
import { StoreError, usedBytes } from '../../storage/revision-store.js';
import type { ShardStore } from '../../storage/stores/shard-stores.js';
import { machineOptions, type RestoredShard, type ShardsDeps } from '../shards.js';
import type { ReplicaStorage } from './replica-storage.js';
import { SplitObstacles } from './split-obstacles.js';

/** Election timeouts without a leader after which a voter gives up its copy. */
const SILENT_TIMEOUTS = 5;

export interface SplitterDeps extends ShardsDeps {
  readonly registry: Pick<RegistryStore, 'local' | 'replaceShard' | 'changePlacement'>;
}

/** What the splitter needs of the node's `ReplicaSet`. */
export interface ChildReplicas {
  readonly storage: ReplicaStorage;
  mayFound(row: ShardRow): boolean;
  isVacant(shard: number): boolean;
  /** Until `step` has ended, the shard takes no other step, and no snapshot. */
  take(shard: number, step: Promise<boolean>): void;
  run(row: ShardRow, restored: RestoredShard): Replica | undefined;
  campaign(replica: Replica): void;
}

interface Job {
  readonly row: ShardRow;
  readonly parent: Replica;
  readonly machine: StateMachine;
  readonly copy: SplitCopy;
  /** By child. */
  readonly stores: Map<number, ShardStore>;
  /** When the parent last had a leader. */
  ledAtMs: number;
}

/** One per node. */
export class Splitter {
  readonly #deps: SplitterDeps;
  readonly #replicas: ChildReplicas;
  readonly #obstacles: SplitObstacles;
  readonly #reports: CoalescedTask;
  /** By parent. The planner starts one at a time, but the seal of a cancelled one may still come. */
  readonly #jobs = new Map<number, Job>();
  /** When a copy last found its parent without the seal. */
  readonly #unsealedAtMs = new WeakMap<Replica, number>();
  /** The shards of this node that have ids for children. */
  #parents: readonly number[] = [];

  constructor(deps: SplitterDeps, replicas: ChildReplicas) {
    this.#deps = deps;
    this.#replicas = replicas;
    this.#obstacles = new SplitObstacles(deps);
    this.#reports = new CoalescedTask({ log: deps.env.log, fail: deps.lifecycle.fail }, () => this.#report());
  }

  /** Call it when the registry has changed. */
  look(): void {
    const { data, registry } = this.#deps;
    const rows = [...registry.local().placement.shards.values()];
    this.#parents = rows.flatMap(({ id, children, holders }) => (children && holders.includes(data.nodeId) ? id : []));
    this.tick();
  }

  /** Call it with every tick of the loop. */
  tick(): void {
    const { budget, lifecycle } = this.#deps;
    budget.splitBytes = 0;
    for (const job of this.#jobs.values()) {
      if (job.stores.size > 0) budget.splitBytes += budget.bytesOf(job.machine);
      this.#watch(job);
    }
    for (const row of this.#rows()) {
      if (row.split !== undefined || row.splitObstacle?.reason === 'disk')
        this.#deps.space.measure().catch(lifecycle.fail);
      if (!this.#jobs.has(row.id)) this.#startIfDue(row);
      this.#reports.ask();
    }
  }

  /** The copies end as steps of their children. */
  close(): Promise<void> {
    for (const { copy } of this.#jobs.values()) copy.cancel();
    return this.#reports.close();
  }

  #rows(): ShardRow[] {
    return this.#parents.flatMap((id) => this.#deps.registry.local().placement.shards.get(id) ?? []);
  }

  /** The children that this node has yet to found. */
  #missing(row: ShardRow): readonly ShardRow[] {
    const { shards } = this.#deps.registry.local().placement;
    const children = isReplaced(row) ? (row.children ?? []).flatMap((id) => shards.get(id) ?? []) : childRows(row);
    return children.filter((child) => this.#replicas.mayFound(child));
  }

  #startIfDue(row: ShardRow): void {
    const { env, loop, storage } = this.#deps;
    const parent = loop.shard(row.id);
    const machine = parent?.machine;
    if (parent?.isServing !== true || machine === undefined || !isDue(row, machine)) return;
    const children = this.#missing(row).filter(({ id }) => this.#replicas.isVacant(id));
    if (children.length < (machine.isSealed ? 1 : 2) || this.#obstacles.of(row, parent) !== undefined) return;
    const forCopy = { ...env, gate: storage.gate, parent, machine, onNear: () => this.tick() };
    const copy = new SplitCopy(forCopy, halvesOf(row.slots)[1][0]);
    const job: Job = { row, parent, machine, copy, stores: new Map(), ledAtMs: env.clock.nowMs() };
    this.#jobs.set(row.id, job);
    const ended = this.#run(job, children).then(() => {
      this.#jobs.delete(row.id);
      this.#reports.ask();
      return true;
    });
    for (const { id } of children) this.#replicas.take(id, ended);
  }

  /** Cancels a copy that is no longer wanted, or cannot go on. */
  #watch(job: Job): void {
    const { env, options, registry } = this.#deps;
    const { copy, machine, parent } = job;
    const row = registry.local().placement.shards.get(parent.shard);
    const nowMs = env.clock.nowMs();
    if (parent.leader !== undefined || machine.isSealed) job.ledAtMs = nowMs;
    if (!machine.isSealed) this.#unsealedAtMs.set(parent, nowMs);
    if (copy.isCancelled || row === undefined || !isDue(row, machine)) copy.cancel();
    else if (nowMs - job.ledAtMs > SILENT_TIMEOUTS * options.electionTimeoutMs) this.#giveUp(job, 'silent');
    else if (job.stores.size > 0) this.#giveUp(job, this.#obstacles.duringCopy(machine));
    // Once this node has reported that it is nearly done, the seal may be on its way.
    const mayObject = !copy.isCancelled && copy.isNear && row?.split?.waitsFor.includes(parent.raw.id) === true;
    if (mayObject && !machine.isSealed) this.#giveUp(job, this.#obstacles.ofHalves(row, machine, copy));
  }

  /** Does nothing without a reason. */
  #giveUp({ copy, parent, row }: Job, reason: SplitObstacle | undefined): void {
    if (reason === undefined) return;
    copy.cancel();
    this.#obstacles.note(row, parent, reason);
    const why = waitText({ reason, nodeId: parent.raw.id });
    this.#deps.env.log.warn('the split of a shard has to wait', { keyspace: row.keyspace, shard: row.id, reason: why });
  }

  async #run(job: Job, children: readonly ShardRow[]): Promise<void> {
    const { env, metrics, space } = this.#deps;
    const { copy, machine, parent, row, stores } = job;
    await space.measure();
    if (!copy.isCancelled) this.#giveUp(job, this.#obstacles.beforeCopy(parent, machine));
    if (copy.isCancelled) return;
    const fields = { keyspace: row.keyspace, shard: row.id, children: children.map(({ id }) => id).join(', ') };
    const startMs = env.clock.nowMs();
    env.log.info('splitting a shard', { event: logEvents.splitStarted, ...fields, keys: machine.keyCount });
    const bytes = usedBytes(parent.state.store.store);
    const states = await space
      .keepFor(
        () => bytesLeft(job, bytes),
        () => this.#copy(job, children),
      )
      .catch((error: unknown) => this.#noteFailure(job, error));
    if (states === undefined) {
      for (const store of stores.values()) await store.close();
      for (const { id } of children) await this.#replicas.storage.removeStore(id);
      metrics.shard.cancelledSplits += 1;
      env.log.info('cancelled the split of a shard, and deleted its copy', {
        event: logEvents.splitCancelled,
        ...fields,
      });
      return;
    }
    await Promise.all(children.map((child) => this.#found(job, child, states[child.id === row.children?.[0] ? 0 : 1])));
    metrics.shard.splits += 1;
    env.log.info('split a shard', {
      event: logEvents.splitDone,
      ...fields,
      ms: Math.round(env.clock.nowMs() - startMs),
    });
  }

  async #copy({ copy, parent, row, stores }: Job, children: readonly ShardRow[]): Promise<readonly StateMachine[]> {
    let saved: ShardStore['clockReading'];
    const saveClock = async (): Promise<void> => {
      const { clockReading } = parent.state.store;
      if (clockReading === undefined || clockReading === saved) return;
      saved = clockReading;
      for (const store of stores.values()) await store.saveClockReading(clockReading);
    };
    for (const child of children) {
      const store = await this.#replicas.storage.stage(child.id);
      stores.set(child.id, store);
      await store.saveIdentity({ ...child, isSharded: true });
    }
    // The reading rarely changes, so writes rarely wait for the second call.
    await saveClock();
    const options = machineOptions(this.#deps, row.id);
    const targets = (row.children ?? []).map((id) => stores.get(id)?.store);
    const states = await copy.run(targets, { ...options, builderBytesMax: options.builderBytesMax / 2 });
    await saveClock();
    return states;
  }

  #noteFailure(job: Job, error: unknown): undefined {
    if (job.copy.isCancelled) return;
    if (isDiskFull(error) || (error instanceof StoreError && error.code === 'STORE_FULL')) this.#giveUp(job, 'disk');
    else if (isStoreDamage(error)) job.parent.guard.stopFor(error.message);
    else throw error;
  }

  async #found({ parent, stores }: Job, child: ShardRow, state: StateMachine | undefined): Promise<void> {
    const store = stores.get(child.id);
    assert(store !== undefined && state !== undefined, 'a complete copy has each missing child');
    const replica = this.#replicas.run(child, await this.#replicas.storage.beginStaged(child.id, store, state));
    // From now on, the replicas count their memory.
    stores.delete(child.id);
    if (replica === undefined) return;
    replica.time.continueFrom(parent.time);
    replica.raw.waiveFirstPromise();
    if (parent.isLeader) this.#replicas.campaign(replica);
  }

  async #report(): Promise<void> {
    const { loop, registry } = this.#deps;
    for (const row of this.#rows()) {
      const parent = loop.shard(row.id);
      if (parent?.machine?.children !== undefined && !isReplaced(row)) {
        if (this.#areChildrenStarting(row, parent)) continue;
        const { voters } = parent.raw.confState();
        const { currentRevision } = parent.machine;
        await registry.changePlacement(({ placement }) =>
          replaceByChildren(placement, row.id, voters, currentRevision),
        );
      } else {
        const after = this.#withOwnState(row, parent);
        if (after !== undefined) await registry.replaceShard(row, after);
      }
    }
  }

  /** With their rows, `health` would call the children down and empty. That is right only if they take long. */
  #areChildrenStarting({ children }: ShardRow, parent: Replica): boolean {
    const { env, loop, options } = this.#deps;
    const sinceMs = this.#unsealedAtMs.get(parent) ?? Number.NEGATIVE_INFINITY;
    const isEarly = env.clock.nowMs() < sinceMs + options.electionTimeoutMs;
    return isEarly && children?.some((id) => loop.shard(id)?.leader === undefined) === true;
  }

  /** Undefined if the row says it already. */
  #withOwnState(row: ShardRow, parent: Replica | undefined): ShardRow | undefined {
    const { nodeId } = this.#deps.data;
    const { split, splitObstacle } = row;
    const reason = parent === undefined || isReplaced(row) ? undefined : this.#obstacles.of(row, parent);
    if ((splitObstacle?.nodeId ?? nodeId) === nodeId && splitObstacle?.reason !== reason)
      return { ...row, splitObstacle: reason && { nodeId, reason } };
    const { copy } = this.#jobs.get(row.id) ?? {};
    const isDone = isReplaced(row) ? this.#missing(row).length === 0 : copy?.isNear === true && !copy.isCancelled;
    if (split === undefined || isDone !== split.waitsFor.includes(nodeId)) return undefined;
    const others = split.waitsFor.filter((id) => id !== nodeId);
    return { ...row, split: { ...split, waitsFor: isDone ? others : [...others, nodeId] } };
  }
}

/** What a copy of this size has yet to write. */
function bytesLeft({ copy, stores }: Job, bytes: number): number {
  try {
    return copy.isNear ? 0 : [...stores.values()].reduce((left, { store }) => left - usedBytes(store), bytes);
  } catch (error) {
    // The copy is about to end with the same error.
    if (error instanceof StoreError) return 0;
    throw error;
  }
}

/** A replica that is behind copies also while the registry knows of the seal. */
function isDue({ split }: ShardRow, { children, isSealed }: StateMachine): boolean {
  return children !== undefined || (split !== undefined && !isSealed);
}
