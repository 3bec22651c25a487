/**
 * The public interface of the core: a replica as a state machine. Call its methods, then take the outputs with
 * `ready()`. It does no I/O, and time passes only with `tick()`. Use it from one loop: no method may be called during
 * another call. Its design and names follow etcd-io/raft; see NOTICE.
 *
 * Longer than 400 lines because it documents every call that a host can make.
 */
import { AssertionError, assert } from '../base/assert.js';
import { hasDeferredNotices, noteAwaited, sendDeferredNotices } from './commit-notices.js';
import { type ConfChangePreview, previewConfChange } from './conf-change-check.js';
import { encodeConfChange, entryTypeOf } from './confchange/codec.js';
import type { ConfChange } from './confchange/conf-change.js';
import { asV2 } from './confchange/conf-change.js';
import { completeConfig, type RaftConfig } from './config.js';
import { startElection } from './election.js';
import { type Entry, entriesBytes } from './entry.js';
import { reportSnapshot, reportUnreachable } from './follower-reports.js';
import { describeId } from './format/ids.js';
import { applyConfChange, restoreConfState } from './membership.js';
import type { Message } from './message.js';
import { isResponse, isStorageMessage } from './message.js';
import { type ProposalResult, proposeHere } from './proposal.js';
import { RaftState } from './raft-state.js';
import { isOnlyVoter, type ReadIndexResult, requestOwnRead } from './read-index.js';
import type { Ready } from './ready.js';
import { resumeAwaiting, sendSnapshot } from './replication.js';
import { becomeFollower } from './roles.js';
import type { ConfState, Snapshot } from './snapshot.js';
import { type BasicStatus, basicStatusOf, type Status, statusOf } from './status.js';
import { stepMessage } from './step.js';
import { storageAppend, storageAppendResponse, storageApply, storageApplyResponse } from './storage-work.js';
import { tickOnce } from './tick.js';
import { requestTransfer } from './transfer.js';
import type { HardState, LogIndex, NodeId, Role, Term } from './types.js';
import { isStorageThread, NO_NODE } from './types.js';

/**
 * The result of a stepped message. proposalDropped: a forwarded MsgProp was not appended. storageMessage: a node sent a
 * type that only the host may send. unknownPeer: it is an answer from a node that is not a member. noTerm: its type
 * needs a term.
 */
export type StepResult = 'ok' | 'proposalDropped' | 'storageMessage' | 'unknownPeer' | 'noTerm';

/**
 * One replica of one shard.
 *
 * @example
 * const node = new RawNode({ id: 1, electionTicks: 10, heartbeatTicks: 1, storage, random, asyncStorageWrites: true });
 * node.tick();
 * if (node.hasReady) for (const message of node.ready().messages) route(message);
 */
export class RawNode {
  readonly #state: RaftState;
  readonly #isAsync: boolean;
  /** What the last Ready reported, so that the next one has only changes. */
  #lastLeaderId: NodeId;
  #lastRole: Role;
  #lastTerm: Term;
  #lastVote: NodeId;
  #lastCommit: LogIndex;
  /** Answers of the storage, for `advance()`. Only used without asynchronous storage writes. */
  #stepsOnAdvance: Message[] = [];

  /** Starts a replica from its storage. Throws `RaftConfigError` for an option out of range. */
  constructor(config: RaftConfig) {
    const complete = completeConfig(config);
    const state = new RaftState(complete);
    const { raftLog } = state;
    const { hardState, confState } = complete.storage.initialState();
    restoreConfState(state, confState);
    if (hardState.term !== 0 || hardState.vote !== NO_NODE || hardState.commit !== 0) state.loadHardState(hardState);
    if (complete.applied !== undefined && complete.applied > raftLog.applied) {
      // Applied entries are committed, even if the stored commit index is older: it is not synced on its own.
      raftLog.commitTo(complete.applied);
      raftLog.appliedTo(complete.applied, 0);
    }
    becomeFollower(state, state.term, NO_NODE);
    state.log.info?.(
      `newRaft ${describeId(state.id)} [peers: [${state.tracker.voterIds.map(describeId).join(',')}], term: ${state.term}, ` +
        `commit: ${raftLog.committed}, applied: ${raftLog.applied}, lastindex: ${raftLog.lastIndex}, lastterm: ${raftLog.lastTerm}]`,
    );
    this.#state = state;
    this.#isAsync = complete.asyncStorageWrites;
    this.#lastLeaderId = state.leaderId;
    this.#lastRole = state.role;
    this.#lastTerm = state.term;
    this.#lastVote = state.vote;
    this.#lastCommit = raftLog.committed;
  }

  get id(): NodeId {
    return this.#state.id;
  }

  /** A random integer in [1, 2^52] that tells this core from earlier ones of its replica. */
  get nonce(): number {
    return this.#state.nonce;
  }

  get term(): Term {
    return this.#state.term;
  }

  /** The term of the last entry, durable or not. */
  get lastTerm(): Term {
    return this.#state.raftLog.lastTerm;
  }

  /** The term of an entry, also of one that is not stored yet; 0 if the log does not have it. */
  termAt(index: LogIndex): Term {
    return this.#state.raftLog.termOrZero(index);
  }

  get role(): Role {
    return this.#state.role;
  }

  /** 0 if no leader is known. */
  get leaderId(): NodeId {
    return this.#state.leaderId;
  }

  get isLeader(): boolean {
    return this.#state.role === 'leader';
  }

  /**
   * Whether the known leader has been silent for two election timeouts. By then voters have started an election;
   * learners never do.
   */
  get isLeaderSilent(): boolean {
    const { role, leaderId, ticksSinceLeader, config } = this.#state;
    return role === 'follower' && leaderId !== NO_NODE && ticksSinceLeader >= 2 * config.electionTicks;
  }

  /** For a new replica on a node that never had one of this group: it has promised its vote to no leader. */
  waiveFirstPromise(): void {
    this.#state.ticksSinceLeader = this.#state.config.electionTicks;
  }

  /** Number of committed entries that are not applied yet. */
  get unappliedEntries(): number {
    const { raftLog } = this.#state;
    return raftLog.committed - raftLog.applied;
  }

  /** The oldest entry that this replica has not applied, or that it may have to send as the leader. */
  get neededIndex(): LogIndex {
    const { raftLog, tracker } = this.#state;
    let done = raftLog.applied;
    if (this.isLeader) for (const id of tracker.ids) done = Math.min(done, tracker.ackedIndex(id) ?? 0);
    return done + 1;
  }

  /**
   * How many bytes of data can be proposed before proposals are refused. Infinity when there is no uncommitted data,
   * since then one proposal of any size is accepted.
   */
  get proposalBytesLeft(): number {
    const { uncommittedBytes, config } = this.#state;
    return uncommittedBytes === 0 ? Number.POSITIVE_INFINITY : config.uncommittedBytesMax - uncommittedBytes;
  }

  /**
   * Call this once per tick. With `isQuiet` a leader delays its heartbeat until a tick without it. Don't delay it for
   * too long: followers start an election after their timeout, and the quorum check needs their answers.
   */
  tick(isQuiet = false): void {
    tickOnce(this.#state, isQuiet);
  }

  /**
   * Starts an election now, with a pre-vote if enabled. Does nothing while this node has promised its vote to a leader
   * (`votePromiseMs`).
   */
  campaign(): void {
    // A single voter has promised its vote to nobody.
    if (this.#state.hasPromisedVote && !this.#state.tracker.isSingleton) return;
    startElection(this.#state, this.#state.config.preVote ? 'preElection' : 'election');
  }

  /**
   * Proposes commands, in order, with one entry for each. Needs at least one. Never forwards. The core keeps the data,
   * so don't change it. An accepted proposal is in this leader's log, but not committed yet.
   */
  propose(datas: readonly Uint8Array[]): ProposalResult {
    assert(datas.length > 0, 'a proposal without entries');
    return proposeHere(
      this.#state,
      datas.map((data) => ({ type: 'normal', data })),
    );
  }

  /**
   * Proposes a configuration change. Even if accepted, it becomes an empty entry when another change is pending. The
   * host calls {@link applyConfChange} when it gets the committed entry.
   */
  proposeConfChange(change: ConfChange): ProposalResult {
    return proposeHere(this.#state, [{ type: entryTypeOf(change), data: encodeConfChange(change) }]);
  }

  /** The result of a configuration change if it were proposed on this leader now, or why it would be refused. */
  previewConfChange(change: ConfChange): ConfChangePreview {
    return previewConfChange(this.#state, change);
  }

  /** Applies a committed change. Returns the membership, which must be stored with the applied index. */
  applyConfChange(change: ConfChange): ConfState {
    return applyConfChange(this.#state, asV2(change));
  }

  /**
   * For hosts with a leader lease (thesis 6.4.1), which know by other means that there is no other leader: the index of
   * a read. Undefined if this node is not the leader, or has not committed in its term.
   */
  get unconfirmedReadIndex(): LogIndex | undefined {
    return this.#state.hasCommittedInTerm ? this.#state.raftLog.committed : undefined;
  }

  /** Whether this node alone is a quorum. Then {@link unconfirmedReadIndex} needs no confirmation. */
  get isOnlyVoter(): boolean {
    return isOnlyVoter(this.#state);
  }

  /**
   * Asks for a linearizable read. `context` is returned in a ReadState: an integer in [0, 2^53) that should be used
   * only once. If the leader or term changes, there may never be an answer: then ask again with a new context.
   */
  readIndex(context: number): ReadIndexResult {
    return requestOwnRead(this.#state, context);
  }

  /** With `deferCommitNotices`: whether a member has not been told the commit index yet. */
  get hasCommitNotices(): boolean {
    return hasDeferredNotices(this.#state);
  }

  /** Tells those members now. */
  sendCommitNotices(): void {
    sendDeferredNotices(this.#state);
  }

  /** Reports that a request on member `id` waits for the entry at `index`, so that its commit notice is not deferred. */
  reportAwaited(id: NodeId, index: LogIndex): void {
    noteAwaited(this.#state, id, index);
  }

  /** Asks the leader to transfer leadership to `transferee`. */
  transferLeader(transferee: NodeId): void {
    requestTransfer(this.#state, transferee);
  }

  /**
   * Makes a follower forget its leader without a new term, so that it can vote for others at once. Not with lease-based
   * reads, or after a promise to the leader.
   */
  forgetLeader(): void {
    const state = this.#state;
    if (state.role !== 'follower' || state.hasPromisedVote) return;
    if (state.config.readOnly === 'leaseBased') {
      state.log.error?.('ignoring MsgForgetLeader due to ReadOnlyLeaseBased');
      return;
    }
    if (state.leaderId === NO_NODE) return;
    state.log.info?.(`${describeId(state.id)} forgetting leader ${describeId(state.leaderId)} at term ${state.term}`);
    state.leaderId = NO_NODE;
  }

  /** Reports that messages to `id` were lost: the leader probes it again. */
  reportUnreachable(id: NodeId): void {
    reportUnreachable(this.#state, id);
  }

  /**
   * Reports that sending a snapshot to `id` has ended, as far as the host knows. Call it once for each MsgSnap.
   * Otherwise, if the follower crashes and never acknowledges the snapshot, nothing is ever sent to it again.
   */
  reportSnapshot(id: NodeId, isSuccess: boolean): void {
    reportSnapshot(this.#state, id, isSuccess);
  }

  /** Makes a leader send the storage's snapshot to `id`, if that is behind it, even if the log has its entries. */
  sendSnapshot(id: NodeId): void {
    sendSnapshot(this.#state, id);
  }

  /** Reports that the storage has loaded the data for which it returned `notYet`. */
  storageReady(): void {
    this.#state.raftLog.storageReady();
    if (this.#state.role === 'leader') resumeAwaiting(this.#state);
  }

  /**
   * Restarts the election timer without an election, for a host whose event loop was blocked. This restarts a leader's
   * quorum check, too, so first read what has arrived on the sockets.
   */
  restartElectionTimer(): void {
    this.#state.electionElapsed = 0;
    this.#state.drawElectionTimeout();
  }

  /** Sets the election timeout until the next change of role, for tests. */
  setRandomizedElectionTicks(ticks: number): void {
    this.#state.randomizedElectionTicks = ticks;
  }

  /**
   * Handles a message from another node or from a storage thread. The host must check that messages come from the node
   * that they name. Before a MsgSnap, which may have a newer membership, all earlier apply work must be done or
   * abandoned.
   */
  step(message: Message): StepResult {
    const { type, from } = message;
    if (!isStorageThread(from)) {
      if (isStorageMessage(type)) return 'storageMessage';
      if (isResponse(type) && this.#state.tracker.get(from) === undefined) return 'unknownPeer';
      if (message.term === 0 && type !== 'MsgProp' && type !== 'MsgReadIndex') return 'noTerm';
    }
    return stepMessage(this.#state, message) ? 'ok' : 'proposalDropped';
  }

  /** Whether `ready()` has outputs. */
  get hasReady(): boolean {
    const state = this.#state;
    const { raftLog } = state;
    return (
      state.messages.length > 0 ||
      state.messagesAfterAppend.length > 0 ||
      state.readStates.length > 0 ||
      this.#hasNewSoftState() ||
      this.#hasNewHardState() ||
      raftLog.unstable.hasNextEntries ||
      raftLog.unstable.nextSnapshot() !== null ||
      raftLog.hasNextCommitted(!this.#isAsync)
    );
  }

  /**
   * Takes the outputs; each is returned once. Without asynchronous storage writes, call `advance()` before the next
   * `ready()`. The result may be empty.
   */
  ready(): Ready {
    const state = this.#state;
    const { unstable } = state.raftLog;
    const entries = unstable.nextEntries();
    const snapshot = unstable.nextSnapshot();
    const committedEntries = state.raftLog.nextCommitted(!this.#isAsync);
    const softState = this.#hasNewSoftState() ? { leaderId: state.leaderId, role: state.role } : null;
    const hardState = this.#hasNewHardState() ? state.hardState : null;
    const mustSync = entries.length > 0 || state.term !== this.#lastTerm || state.vote !== this.#lastVote;
    // The host owns the returned lists, so the core continues with new ones.
    const { messages, readStates } = state;
    state.messages = [];
    state.readStates = [];
    if (this.#isAsync) {
      const append = storageAppend(state, { hardState, entries, snapshot });
      if (append !== null) messages.push(append);
      if (committedEntries.length > 0) messages.push(storageApply(state, committedEntries));
    } else {
      this.#keepForAdvance(messages, snapshot, committedEntries);
    }
    this.#accept(committedEntries);
    return { softState, hardState, readStates, entries, snapshot, committedEntries, messages, mustSync };
  }

  /**
   * Reports that everything in the last Ready was stored, sent and applied. Only without asynchronous storage writes.
   */
  advance(): void {
    assert(!this.#isAsync, 'advance() with asynchronous storage writes');
    const steps = this.#stepsOnAdvance;
    this.#stepsOnAdvance = [];
    for (const message of steps) stepMessage(this.#state, message);
  }

  basicStatus(): BasicStatus {
    return basicStatusOf(this.#state);
  }

  status(): Status {
    return statusOf(this.#state);
  }

  /** Whether `id` is a voter in this replica's current configuration. */
  isVoter(id: NodeId): boolean {
    return this.#state.tracker.voterIds.includes(id);
  }

  /** Whether `id` is a voter or learner in this replica's current configuration. */
  isMember(id: NodeId): boolean {
    return this.#state.tracker.get(id) !== undefined;
  }

  /** The membership as this replica has applied it. */
  confState(): ConfState {
    return this.#state.tracker.confState();
  }

  #hasNewSoftState(): boolean {
    return this.#state.leaderId !== this.#lastLeaderId || this.#state.role !== this.#lastRole;
  }

  #hasNewHardState(): boolean {
    const { term, vote, raftLog } = this.#state;
    return term !== this.#lastTerm || vote !== this.#lastVote || raftLog.committed !== this.#lastCommit;
  }

  /**
   * Without storage threads, answers to other nodes are part of the Ready and are sent after the write. Those to this
   * node wait for `advance()`.
   */
  #keepForAdvance(messages: Message[], snapshot: Snapshot | null, committedEntries: readonly Entry[]): void {
    if (this.#stepsOnAdvance.length > 0) throw new AssertionError('ready() twice without advance()');
    const state = this.#state;
    for (const message of state.messagesAfterAppend) {
      if (message.to === state.id) this.#stepsOnAdvance.push(message);
      else messages.push(message);
    }
    const appended = storageAppendResponse(state, snapshot);
    if (appended !== null) this.#stepsOnAdvance.push(appended);
    if (committedEntries.length > 0) this.#stepsOnAdvance.push(storageApplyResponse(state, committedEntries));
  }

  #accept(committedEntries: readonly Entry[]): void {
    const state = this.#state;
    this.#lastLeaderId = state.leaderId;
    this.#lastRole = state.role;
    this.#lastTerm = state.term;
    this.#lastVote = state.vote;
    this.#lastCommit = state.raftLog.committed;
    state.messagesAfterAppend = [];
    state.raftLog.unstable.acceptInProgress();
    const last = committedEntries.at(-1);
    if (last === undefined) return;
    state.raftLog.acceptApplying(last.index, entriesBytes(committedEntries), !this.#isAsync);
  }
}

/** The hard state in a MsgStorageAppend; null if it is unchanged. */
export function hardStateOf(message: Message): HardState | null {
  if (message.term === 0 && message.vote === NO_NODE && message.commit === 0) return null;
  return { term: message.term, vote: message.vote, commit: message.commit };
}
