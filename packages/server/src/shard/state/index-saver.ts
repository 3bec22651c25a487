/** Saves the key indexes of large shards now and then, in short steps while they go on (docs/adr/saved-index.md). */
import { EMPTY_BYTES } from '@kvorum/core/base/bytes.js';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import { type Disk, DiskError } from '../../env/disk.js';
import type { Clock, Log } from '../../env/env.js';
import type { IndexSource, SavedIndex } from '../../storage/saved-index.js';
import type { ShardStore } from '../../storage/shard-stores.js';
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
  readonly disk: Disk;
  readonly log: Log;
  readonly loop: Pick<ShardLoop, 'all'>;
  /** Stops the node. */
  readonly fail: (error: unknown) => void;
}

/** One per node. */
export class IndexSaver {
  readonly #deps: IndexSaverDeps;
  readonly #reserveBytes: number;
  readonly #pace: SavePace;
  readonly #pauses: Pauses;

  /** @param reserveBytes disk space that must stay free */
  constructor(deps: IndexSaverDeps, reserveBytes: number, pace = DEFAULT_PACE) {
    this.#deps = deps;
    this.#reserveBytes = reserveBytes;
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
    const { loop, log } = this.#deps;
    for (let looks = 1; await this.#pauses.wait(looks * this.#pace.lookMs); ) {
      try {
        for (const replica of [...loop.all]) await this.#saveIfDue(replica);
        looks = 1;
      } catch (error) {
        if (!(error instanceof DiskError)) throw error;
        log.warn('cannot save the key index, so the next start may take longer; check the disk', {
          cause: error.message,
        });
        looks = RETRY_LOOKS;
      }
    }
  }

  async #saveIfDue(replica: Replica): Promise<void> {
    const { machine, store } = replica.state;
    const { savedIndex } = store;
    if (savedIndex === undefined || machine === undefined || !this.#isDue(machine, store)) return;
    if (!this.#isWanted(replica, machine) || !(await this.#hasRoom(savedIndex, machine))) return;
    if (this.#isWanted(replica, machine)) await savedIndex.save(this.#parts(replica, machine, store.generation));
  }

  #isDue({ keyCount, currentRevision, historyId }: StateMachine, { savedIndex, generation }: ShardStore): boolean {
    if (keyCount < this.#pace.keysMin || historyId === 0) return false;
    const head = savedIndex?.head;
    if (head?.generation !== generation || head.historyId !== historyId) return true;
    // A transaction adds many keys in one revision.
    return Math.max(currentRevision - head.revision, keyCount - head.keys) >= keyCount * CHANGED_SHARE;
  }

  #isWanted(replica: Replica, machine: StateMachine): boolean {
    return !this.#pauses.isClosed && replica.isServing && replica.machine === machine;
  }

  /** The file is about as large as the index in memory. */
  async #hasRoom({ directory }: SavedIndex, machine: StateMachine): Promise<boolean> {
    const { freeBytes } = await this.#deps.disk.space(directory);
    return freeBytes >= this.#reserveBytes + 2 * machine.indexBytes;
  }

  async *#parts(replica: Replica, machine: StateMachine, generation: number): IndexSource {
    const { partBytes, pauseMs } = this.#pace;
    /** Pauses at least once; false if the save is no longer wanted. */
    const pauseUntil = async (isReady: () => boolean): Promise<boolean> => {
      while ((await this.#pauses.wait(pauseMs)) && this.#isWanted(replica, machine)) if (isReady()) return true;
      return false;
    };
    const { currentRevision: revision, keyCount: keys, historyId } = machine;
    for (let start: Uint8Array | undefined = EMPTY_BYTES; start !== undefined; ) {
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
