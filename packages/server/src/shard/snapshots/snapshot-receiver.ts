/**
 * Installs snapshots from other nodes. The stream goes into a staging store and is verified there. Then the core
 * decides, and if it accepts the snapshot, the state is replaced in this order: staging store, CURRENT, WAL record, new
 * state machine, response. One at a time. A failure before the core's decision has no effect; a later one stops the
 * node.
 */
import { logEvents } from '../log-events.js';
import { assert } from '@kvorum/core/base/assert.js';
import type { StateMachineOptions } from '@kvorum/core/kv/state-machine.js';
import type { Message } from '@kvorum/core/raft/message.js';
import type { Snapshot } from '@kvorum/core/raft/snapshot.js';
import type { HardState } from '@kvorum/core/raft/types.js';
import { DiskError } from '../../env/disk.js';
import { StoreError } from '../../storage/revision-store.js';
import type { StoreInstall } from '../../storage/stores/shard-stores.js';
import { installSnapshot } from '../../storage/snapshots/snapshot-decoder.js';
import type { IncomingSnapshot } from '../../transport/transport.js';
import { encodeConfState } from '../configuration/conf-state-codec.js';
import { rebuildMachine } from '../open/rebuild-machine.js';
import type { Replica } from '../replica.js';
import type { ReplicaDeps } from '../replica-deps.js';

/** The replica whose state is replaced. */
export type SnapshotTarget = Pick<
  Replica,
  'shard' | 'machine' | 'step' | 'schedule' | 'state' | 'snapshots' | 'installed'
>;

interface Staged {
  readonly install: StoreInstall;
  readonly snapshot: Snapshot;
  /** Set once the core has accepted it; settles when the install has ended. */
  done: Promise<void> | undefined;
  settle: () => void;
}

/** One per replica. */
export class SnapshotReceiver {
  #isBusy = false;
  #staged: Staged | undefined;
  /** The last install; never rejects. */
  #installing: Promise<void> = Promise.resolve();
  readonly #replica: SnapshotTarget;
  readonly #deps: ReplicaDeps;
  readonly #machineOptions: StateMachineOptions;

  /** @param machineOptions of the new state machine */
  constructor(replica: SnapshotTarget, deps: ReplicaDeps, machineOptions: StateMachineOptions) {
    this.#replica = replica;
    this.#deps = deps;
    this.#machineOptions = machineOptions;
  }

  /**
   * Resolves with true once it is installed, with false if it was outdated or invalid, or another one is being
   * received.
   */
  async receive(incoming: IncomingSnapshot): Promise<boolean> {
    const { snapshot } = incoming.message;
    if (this.#isBusy || snapshot === null) return false;
    // While a snapshot is being installed, no other one is accepted as newer.
    const appliedIndex = this.#replica.machine?.appliedIndex ?? Number.POSITIVE_INFINITY;
    if (snapshot.index <= appliedIndex) return false;
    this.#isBusy = true;
    try {
      const install = await this.#deps.store.beginInstall();
      try {
        return await this.#receiveInto(install, incoming, snapshot);
      } finally {
        await install.abort();
      }
    } catch (error) {
      // After a broken stream, the sender tries again; a disk failure stops the node.
      if (error instanceof DiskError || (error instanceof StoreError && error.isFatal)) this.#deps.fail(error);
      throw error;
    } finally {
      this.#isBusy = false;
    }
  }

  /** The core has accepted this snapshot: `install` follows. */
  accept(snapshot: Snapshot): void {
    const staged = this.#stagedFor(snapshot);
    staged.done = new Promise((resolve) => {
      staged.settle = resolve;
    });
  }

  /** Replaces the state by an accepted snapshot. */
  install(snapshot: Snapshot, hardState: HardState): void {
    this.#installing = this.#install(snapshot, hardState).catch((error: unknown) => this.#deps.fail(error));
  }

  /** Waits for a running install. */
  settled(): Promise<void> {
    return this.#installing;
  }

  /** The replica takes no more turns: waits for a running install, and gives up one that has not begun. */
  async abandon(): Promise<void> {
    await this.#installing;
    this.#staged?.settle();
  }

  async #receiveInto(install: StoreInstall, incoming: IncomingSnapshot, snapshot: Snapshot): Promise<boolean> {
    const { shard } = this.#replica;
    const { meta } = await installSnapshot(incoming.chunks, shard, install.store, this.#deps.failpoints);
    if (meta.appliedIndex !== snapshot.index || meta.appliedTerm !== snapshot.term) return false;
    const staged: Staged = { install, snapshot, done: undefined, settle: () => undefined };
    this.#staged = staged;
    try {
      await this.#stepAndWait(incoming.message);
      if (staged.done === undefined) return false;
      await staged.done;
      return true;
    } finally {
      this.#staged = undefined;
    }
  }

  /** Passes the MsgSnap to the core; resolves at the end of the turn that handled it. */
  async #stepAndWait(message: Message): Promise<void> {
    try {
      this.#replica.step(message);
    } catch (error) {
      // A bug in the core stops the node, not only this snapshot.
      this.#deps.fail(error);
      throw error;
    }
    this.#replica.schedule();
    await this.#deps.loop.turnEnd();
  }

  async #install(snapshot: Snapshot, hardState: HardState): Promise<void> {
    const staged = this.#stagedFor(snapshot);
    // Nothing may use the store while it is replaced.
    await this.#replica.state.stop();
    this.#replica.snapshots.withdraw();
    const { clock, store, log, failpoints } = this.#deps;
    await staged.install.activate();
    failpoints?.hit('snapshotBeforeRecord');
    const confState = encodeConfState(snapshot.confState);
    await this.#record(snapshot, confState, hardState);
    failpoints?.hit('snapshotAfterRecord');
    const machine = await rebuildMachine(store.store, clock, this.#machineOptions, confState);
    assert(machine.appliedIndex === snapshot.index, 'an installed snapshot must be at its index');
    this.#replica.installed(machine);
    log.info('copied all data from another node (snapshot installed)', {
      event: logEvents.snapshotInstalled,
      shard: this.#replica.shard,
      index: snapshot.index,
    });
    this.#replica.schedule();
    this.#stagedFor(snapshot).settle();
  }

  #record({ index, term }: Snapshot, confState: Uint8Array, hardState: HardState): Promise<void> {
    const update = { shard: this.#replica.shard, hardState, entries: [], snapshot: { index, term, confState } };
    return new Promise((resolve) => this.#deps.nodeLog.append([update], resolve));
  }

  #stagedFor(snapshot: Snapshot): Staged {
    const staged = this.#staged;
    const isRight = staged?.snapshot.index === snapshot.index && staged.snapshot.term === snapshot.term;
    assert(staged !== undefined && isRight, 'the core accepted a snapshot that never came');
    return staged;
  }
}
