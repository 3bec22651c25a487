/**
 * Requests of this node's clients to one shard: commands, reads, membership changes and backups, each with its
 * deadline. Every request gets exactly one answer.
 */
import { checkCommand } from '@kvorum/core/kv/entry-codec.js';
import type { CorruptError } from '@kvorum/core/kv/errors.js';
import type { ShardTimes } from '@kvorum/core/kv/read-types.js';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import type { ConfChange } from '@kvorum/core/raft/confchange/conf-change.js';
import type { TimeMark } from '../storage/directory/time-marks-file.js';
import type { ClusterContent } from '../storage/snapshots/backup-details.js';
import type { MembershipChanges } from './configuration/membership-changes.js';
import type { ConfChangeResult, MembershipUnknown, TransferResult } from './configuration/membership.js';
import { type CommandResult, definite, type FailureReason } from './outcome.js';
import { PendingCommand } from './proposals/waiting-commands.js';
import { type OnReadReady, PendingRead } from './reads/read-queue.js';
import type { Replica } from './replica.js';
import type { ShardLoop, ShardLoopDeps } from './shard-loop.js';
import type { ShardBackup } from './snapshots/backup-source.js';

/** One shard as the key-value service sees it. */
export type ShardAccess = Omit<ShardRequests, 'changeMembership' | 'transferLeader'>;

/**
 * Can be created before the shard exists, and used once it does. It stays with one replica, and refuses everything
 * after that was removed. Callbacks are called once; for a request that is
 * refused at once, during the call.
 */
export class ShardRequests {
  readonly #shard: number;
  #found: Replica | undefined;
  readonly #loop: ShardLoop;
  readonly #deps: Pick<ShardLoopDeps, 'clock' | 'metrics' | 'hasHungDisk'>;
  readonly #tickMs: number;

  /** @param tickMs how often deadlines are checked, in milliseconds */
  constructor(
    shard: number,
    replica: Replica | undefined,
    loop: ShardLoop,
    deps: Pick<ShardLoopDeps, 'clock' | 'metrics' | 'hasHungDisk'>,
    tickMs: number,
  ) {
    this.#shard = shard;
    this.#found = replica;
    this.#loop = loop;
    this.#deps = deps;
    this.#tickMs = tickMs;
  }

  /** Has the shard execute a command. */
  propose(command: Uint8Array, timeoutMs: number, onResult: (result: CommandResult) => void): void {
    const replica = this.#replica;
    // An invalid command must never be committed: every replica would fail at it for ever.
    checkCommand(command);
    const { metrics } = this.#deps;
    metrics.proposals += 1;
    const pending = new PendingCommand(command, this.#deadlineMs(timeoutMs), (result) => {
      if (result.kind === 'failure') metrics.failedProposals += 1;
      onResult(result);
    });
    // It may end at any moment, and then the outcome of a waiting command would be unknown.
    if (replica.machine?.children !== undefined) pending.settle(definite('split'));
    else if (replica.isPaused) pending.settle(definite('paused'));
    else if (replica.isMember) replica.proposer.add(pending);
    else pending.settle(definite('notMember'));
    replica.schedule();
  }

  /**
   * Calls `onReady` when this replica's state has every write acknowledged before the call. A client's read has
   * `mayUseLease`: if it relies on the leader's lease, `onReady` gets a hold, and the result is valid only if the lease
   * is still held after the read. With `isCheck`, it only checks whether the replica serves, and works even if other
   * reads are refused.
   */
  readBarrier(timeoutMs: number, onReady: OnReadReady, mayUseLease: boolean, isCheck?: boolean): void {
    const replica = this.#replica;
    const read = new PendingRead(this.#deadlineMs(timeoutMs), onReady, mayUseLease, isCheck);
    if (mayUseLease && replica.machine?.children !== undefined) read.settle(definite('split'));
    else if (replica.isPaused) read.settle(definite('paused'));
    // It would most likely time out, and its client can ask another node meanwhile.
    else if (mayUseLease && !replica.isLeader && replica.freshness.isBehindBy(timeoutMs))
      read.settle(definite('catchingUp'));
    else if (replica.isMember) replica.reads.add(read);
    else read.settle(definite('notMember'));
    replica.schedule();
  }

  /**
   * Whether a client's read can skip {@link readBarrier}, if it reads before it returns or awaits. The only voter needs
   * no heartbeats, but it must have applied an entry of its own term: a crash loses the newest commit index.
   */
  mayReadAtOnce(): boolean {
    const { raw, time, isPaused } = this.#replica;
    if (!raw.isOnlyVoter || isPaused || !time.hasCaughtUp) return false;
    const machine = this.machine();
    if (typeof machine === 'string' || machine.appliedIndex < (raw.unconfirmedReadIndex ?? Infinity)) return false;
    return this.#loop.readsAtOnce.take();
  }

  /**
   * The replica's state, or why it cannot be read now. Valid until the next turn, because a snapshot may replace it.
   * @param isOfPast for a revision that this replica has served or written, which a split does not change
   */
  machine(isOfPast = false): StateMachine | FailureReason {
    const { endReason } = this.#loop;
    if (endReason !== undefined) return endReason;
    const { isServing, machine } = this.#replica;
    if (machine?.isSealed === true) {
      if (machine.children === undefined) return 'sealed';
      if (!isOfPast) return 'split';
    }
    if (isServing) return machine ?? 'catchingUp';
    return this.#replica.isRemoved ? 'notMember' : 'corrupt';
  }

  hasLeader(): boolean {
    return this.#replica.leader !== undefined;
  }

  /** Every write acknowledged longer ago than this is in the replica's state; undefined if unknown. */
  stalenessMs(): number | undefined {
    return this.#replica.stalenessMs();
  }

  /** The shard's time on this replica, which decides when keys and leases expire. */
  now(): ShardTimes {
    return this.#replica.time.now();
  }

  /** Whether {@link now} comes from the present leader. */
  knowsTime(): boolean {
    return this.#replica.time.isKnown;
  }

  /** When the revisions were the newest, by key time. */
  timeMarks(): readonly TimeMark[] {
    return this.#replica.time.marks.all().marks;
  }

  /** Time that may have passed since this key time, and that key time has not counted; negative for the opposite. */
  uncountedMsSince(keyMs: number): number {
    return this.#replica.time.uncountedMsSince(keyMs);
  }

  /** False while the state may have keys that expired when the cluster was stopped. */
  hasCaughtUp(): boolean {
    return this.#replica.time.hasCaughtUp;
  }

  /**
   * Whether this replica is a member and, if needed, can follow a leader. Otherwise its state may stay outdated. It
   * cannot follow while its disk hangs. But if the leader's disk hangs as well, clients gain nothing by moving.
   */
  isInTouch(needsLeader = true): boolean {
    const { isMember, isPaused, leader, raw } = this.#replica;
    if (!isMember || isPaused) return false;
    if (!needsLeader) return true;
    if (leader === undefined) return false;
    const { hasHungDisk } = this.#deps;
    return hasHungDisk?.(raw.id) !== true || hasHungDisk(leader);
  }

  /**
   * Calls `listener` whenever this replica's state may have changed: an entry was applied, a snapshot replaced the
   * state, or the replica stopped serving. The call comes in the middle of a turn, so the listener should only note the
   * change, and read later. Returns a function that unsubscribes.
   */
  onChange(listener: () => void): () => void {
    return this.#replica.state.onChange(listener);
  }

  /** Whether the replica would go on with a damaged value, because its shard cannot do without it. */
  keepsDamagedValues(): boolean {
    return this.#replica.guard.keepsDamagedValues;
  }

  /** A read found a contradiction in the state: the replica stops serving, unless it keeps damaged values. */
  foundCorrupt(error: CorruptError): void {
    if (!this.#replica.isRemoved) this.#loop.guard(() => this.#replica.guard.reportDamage(error));
  }

  /**
   * A backup of everything that this replica has applied, or why there is none. `onEnded` is called once if there is
   * one.
   */
  async openBackup(cluster: ClusterContent, onEnded: () => void): Promise<ShardBackup | FailureReason> {
    if (this.#loop.endReason !== undefined) return this.#loop.endReason;
    const { isServing, backups, guard, machine } = this.#replica;
    if (guard.damagedRevisions.length > 0) return 'corrupt';
    const opened = isServing && machine?.isSealed !== true ? await backups.open(cluster, onEnded) : undefined;
    if (opened !== undefined) return opened;
    const found = this.machine();
    return typeof found === 'string' ? found : 'catchingUp';
  }

  /** Proposes a change of the shard's membership. Works only on its leader; a refused change has no effect. */
  changeMembership(change: ConfChange, timeoutMs: number): Promise<ConfChangeResult> {
    const deadlineMs = this.#deadlineMs(timeoutMs);
    return this.#askMembership((membership, onResult) => membership.propose(change, deadlineMs, onResult));
  }

  /** Transfers the shard's leadership to the voter `to`. */
  transferLeader(to: number, timeoutMs: number): Promise<TransferResult> {
    const deadlineMs = this.#deadlineMs(timeoutMs);
    return this.#askMembership((membership, onResult) => membership.handTo(to, deadlineMs, onResult));
  }

  #askMembership<Result>(
    ask: (membership: MembershipChanges, onResult: (result: Result | MembershipUnknown) => void) => void,
  ): Promise<Result | MembershipUnknown> {
    const replica = this.#replica;
    return new Promise((resolve) => {
      this.#loop.guard(() => ask(replica.membership, resolve));
      if (this.#loop.state === 'ended') resolve({ kind: 'unknown', reason: this.#loop.endReason ?? 'failed' });
      replica.schedule();
    });
  }

  /**
   * Deadlines are checked once per tick. Requests end up to a tick early rather than late, but have at least half of
   * their time.
   */
  #deadlineMs(timeoutMs: number): number {
    return this.#deps.clock.nowMs() + Math.max(timeoutMs - this.#tickMs, timeoutMs / 2);
  }

  get #replica(): Replica {
    this.#found ??= this.#loop.shard(this.#shard);
    if (this.#found === undefined) throw new RangeError(`no shard ${this.#shard} on this node`);
    return this.#found;
  }
}

/** Resolves with true when this node has applied everything that the shard had committed before the call. */
export function passBarrier(requests: Pick<ShardRequests, 'readBarrier'>, timeoutMs: number): Promise<boolean> {
  return new Promise((resolve) => requests.readBarrier(timeoutMs, (failure) => resolve(failure === undefined), false));
}
