/** Saves the key indexes of large shards now and then, in short steps while they go on (docs/adr/saved-index.md). */
import { EMPTY_BYTES } from '@kvorum/core/base/bytes.js';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import { DiskError } from '../../env/disk.js';
import type { Clock, Log } from '../../env/env.js';
import type { FreeSpace } from '../../storage/free-space.js';
import type { IndexSource, SavedIndex } from '../../storage/stores/saved-index.js';
import type { ShardStore } from '../../storage/stores/shard-stores.js';
import type { Replica } from '../replica.js';
import type { ShardLoop } from '../shard-loop.js';
import { Pauses } from './pauses.js';

export interface SavePace {
  /** Time between two looks for indexes that are due. */
  readonly lookMs: number;
  /** A shard with fewer keys starts quickly enough without a saved index. */
  readonly keysMin: number;
  readonly partBytes: number;
  /** Between two parts. */
  readonly pauseMs: number;
}

/** A part takes about a millisecond. */
const DEFAULT_PACE: SavePace = { lookMs: 10_000, keysMin: 100_000, partBytes: 256 * 1024, pauseMs: 4 };

/** An index is saved again after this many changes per key. So saving costs each write the same at any size. */
const CHANGED_SHARE = 0.25;
/** The time between two tries after a failure, in looks. */
const RETRY_LOOKS = 60;

export interface IndexSaverDeps {
  readonly clock: Clock;
  readonly space: FreeSpace;
  readonly log: Log;
  readonly loop: Pick<ShardLoop, 'all'>;
  /** Stops the node. */
  readonly fail: (error: unknown) => void;
}

/** One per node. */
export class IndexSaver {
  readonly #deps: IndexSaverDeps;
  readonly #pace: SavePace;
  readonly #pauses: Pauses;
  readonly #recordsAtSave = new WeakMap<StateMachine, number>();
  readonly #retryAtMs = new WeakMap<Replica, number>();

  constructor(deps: IndexSaverDeps, pace = DEFAULT_PACE) {
    this.#deps = deps;
    this.#pace = pace;
    this.#pauses = new Pauses(deps.clock);
  }

  start(): void {
    this.#run().catch(this.#deps.fail);
  }

  /** Gives up a running save. Idempotent. */
  close(): void {
    this.#pauses.close();
  }

  async #run(): Promise<void> {
    while (await this.#pauses.wait(this.#pace.lookMs)) await this.#lookAtAll();
  }

  /** This is a separate function, because a waiting function keeps its variables. They could hold a deleted replica. */
  async #lookAtAll(): Promise<void> {
    for (const replica of [...this.#deps.loop.all]) await this.#look(replica);
  }

  async #look(replica: Replica): Promise<void> {
    const { clock, log } = this.#deps;
    const { machine, store } = replica.state;
    const { savedIndex } = store;
    if (savedIndex === undefined || machine === undefined || !this.#isWanted(replica, machine)) return;
    if (!this.#isStale(machine, store) || clock.nowMs() < (this.#retryAtMs.get(replica) ?? 0)) return;
    try {
      await this.#renew(replica, machine, savedIndex);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      // The directory of a replica is removed with it.
      if (!this.#isWanted(replica, machine)) return;
      this.#retryAtMs.set(replica, clock.nowMs() + RETRY_LOOKS * this.#pace.lookMs);
      const fields = { shard: replica.shard, cause: error.message };
      log.warn('cannot save the key index, so the next start may take longer; check the disk', fields);
    }
  }

  /** Saves the index. If that is not worth it or there is no room, removes the stale file. */
  async #renew(replica: Replica, machine: StateMachine, savedIndex: SavedIndex): Promise<void> {
    const isWorthIt = machine.keyCount >= this.#pace.keysMin && machine.historyId !== 0;
    const isPossible = isWorthIt && (await this.#hasRoom(savedIndex, machine));
    if (!this.#isWanted(replica, machine)) return;
    if (isPossible) {
      const { writtenRecords } = machine;
      await savedIndex.save(this.#parts(replica, machine, replica.state.store.generation));
      this.#recordsAtSave.set(machine, writtenRecords);
    } else if (savedIndex.bytes !== undefined) await savedIndex.remove();
  }

  #isStale(machine: StateMachine, { savedIndex, generation }: ShardStore): boolean {
    const { keyCount, currentRevision, historyId, writtenRecords } = machine;
    const head = savedIndex?.head;
    if (head?.generation !== generation || head.historyId !== historyId) return true;
    // One revision can have many records. Those from before this start only show in the other two numbers.
    const records = writtenRecords - (this.#recordsAtSave.get(machine) ?? 0);
    const changes = Math.max(records, currentRevision - head.revision, Math.abs(keyCount - head.keys));
    return changes >= keyCount * CHANGED_SHARE;
  }

  #isWanted(replica: Replica, machine: StateMachine): boolean {
    return !this.#pauses.isClosed && replica.isServing && replica.machine === machine;
  }

  /** The file is about as large as the index in memory. */
  async #hasRoom({ directory }: SavedIndex, machine: StateMachine): Promise<boolean> {
    return (await this.#deps.space.roomAbove('full', directory)) >= 2 * machine.indexBytes;
  }

  async *#parts(replica: Replica, machine: StateMachine, generation: number): IndexSource {
    const { partBytes, pauseMs } = this.#pace;
    /** Pauses at least once; false if the save is no longer wanted. */
    const pauseUntil = async (isReady: () => boolean): Promise<boolean> => {
      while ((await this.#pauses.wait(pauseMs)) && this.#isWanted(replica, machine)) if (isReady()) return true;
      return false;
    };
    const { currentRevision: revision, keyCount: keys, historyId } = machine;
    for (let start: Uint8Array | undefined = EMPTY_BYTES; start !== undefined;) {
      if (!(await pauseUntil(() => true))) return undefined;
      const part = machine.indexPart(start, revision, partBytes);
      start = part.nextKey;
      yield part.items;
    }
    // The parts lack keys that were changed meanwhile, perhaps by an entry that is still being applied.
    if (!(await pauseUntil(() => !machine.isApplying))) return undefined;
    const { currentRevision: endRevision, appliedIndex } = machine;
    if (!(await pauseUntil(() => replica.flushedIndex >= appliedIndex))) return undefined;
    return { generation, historyId, revision, endRevision, keys };
  }
}
