/**
 * One shard's replica on this node: its Raft core and the parts around it. The loop runs it once per turn: waiting
 * input goes into the core; its output goes to the log, to the applied state and to other nodes. Nothing here waits.
 *
 * Longer than 400 lines because it is the one place that tells each part about each event.
 */
import { encodeSeal, encodeSetQuota, encodeSplit } from '@kvorum/core/kv/command.js';
import type { Children, Quota } from '@kvorum/core/kv/meta.js';
import type { Outcome } from '@kvorum/core/kv/outcome.js';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import type { Entry } from '@kvorum/core/raft/entry.js';
import { isLocalDelivery, type Message } from '@kvorum/core/raft/message.js';
import { RawNode } from '@kvorum/core/raft/raw-node.js';
import type { Ready } from '@kvorum/core/raft/ready.js';
import type { Snapshot } from '@kvorum/core/raft/snapshot.js';
import type { Progress } from '@kvorum/core/raft/tracker/progress.js';
import { APPEND_THREAD, APPLY_THREAD, type HardState, type Role } from '@kvorum/core/raft/types.js';
import { DamagedValueError } from '@kvorum/core/kv/errors.js';
import { CommitNotifier } from './commit-notifier.js';
import { AppliedMembership, ConfHistory } from './configuration/applied-membership.js';
import { encodeConfState } from './configuration/conf-state-codec.js';
import { MembershipChanges } from './configuration/membership-changes.js';
import type { MembershipStatus } from './configuration/membership.js';
import { FirstElection } from './first-election.js';
import { Intake } from './intake.js';
import { LeaderTasks } from './leader-tasks.js';
import { Appender, type AppendUpdate } from './log/appender.js';
import { LogTruncator } from './log/log-truncator.js';
import { LogFetcher } from './log/log-fetcher.js';
import { LOSS_DETAILS, LostEntries } from './log/lost-entries.js';
import type { LogWindow } from './log/log-window.js';
import type { Resources } from './node-budget.js';
import { definite, type EndReason } from './outcome.js';
import { Outbox } from './outbox.js';
import { LeaderEntries } from './proposals/leader-entries.js';
import { Proposer } from './proposals/proposer.js';
import { IdleHeartbeats } from './idle-heartbeats.js';
import { Freshness } from './reads/freshness.js';
import { ReadQueue, ReadRounds } from './reads/read-queue.js';
import type { OpenedShard } from './open/open-shard.js';
import type { ReplicaDeps, ReplicaOptions } from './replica-deps.js';
import { ReplicaRole } from './replica-role.js';
import { BackupSource } from './snapshots/backup-source.js';
import { SnapshotReceiver } from './snapshots/snapshot-receiver.js';
import { SnapshotSender } from './snapshots/snapshot-sender.js';
import { type ApplyProgress, ApplyQueue } from './state/apply-queue.js';
import { ReplicaState } from './state/replica-state.js';
import { CorruptionGuard, isStoreDamage } from './state-comparison/corruption-guard.js';
import { StateComparison } from './state-comparison/state-comparison.js';
import { Timekeeper } from './time/timekeeper.js';

/** Only the loop uses it. If it throws, the node has to stop. Call `close` or `abandon` after `end`. */
export class Replica {
  readonly shard: number;
  readonly log: LogWindow;
  readonly raw: RawNode;
  readonly outbox: Outbox;
  readonly role: ReplicaRole;
  readonly firstElection: FirstElection;
  readonly state: ReplicaState;
  readonly membership: MembershipChanges;
  readonly confHistory: ConfHistory;
  readonly proposer: Proposer;
  readonly reads: ReadQueue;
  readonly freshness: Freshness;
  readonly time: Timekeeper;
  readonly appender: Appender;
  readonly guard: CorruptionGuard;
  readonly comparison: StateComparison;
  /** Outgoing snapshots. */
  readonly snapshots: SnapshotSender;
  /** Incoming snapshots. */
  readonly installs: SnapshotReceiver;
  readonly backups: BackupSource;
  readonly intake = new Intake();
  readonly #appliedMembership: AppliedMembership;
  readonly #applying: ApplyQueue;
  readonly #truncator: LogTruncator;
  readonly #entries: LeaderEntries;
  readonly #fetcher: LogFetcher;
  readonly #lostEntries: LostEntries;
  readonly #heartbeats: IdleHeartbeats;
  readonly #notifier: CommitNotifier;
  readonly #rounds: ReadRounds;
  readonly #leaderTasks: LeaderTasks;
  readonly #deps: ReplicaDeps;
  readonly #options: ReplicaOptions;
  #isRemoved = false;

  constructor(given: ReplicaDeps, options: ReplicaOptions, opened: OpenedShard) {
    const { log, hardState, machine, confStateIndex } = opened;
    const fail = (error: unknown): void => {
      if (!this.#survives(error)) given.fail(error);
    };
    const deps = { ...given, fail };
    this.#deps = deps;
    this.#options = options;
    this.shard = options.shard;
    this.log = log;
    const { clock, random, metrics, failpoints } = deps;
    const { appliedIndex, meta } = machine;
    const raw = newRawNode(log, random, options, appliedIndex);
    const outbox = new Outbox(deps.transport, options.shard);
    this.raw = raw;
    this.outbox = outbox;
    this.role = new ReplicaRole(this, deps, !opened.mustRepairWal);
    this.firstElection = new FirstElection(this, options, !opened.mustRepairWal);
    this.state = new ReplicaState(this, deps, machine, options.flushPolicy);
    this.#applying = new ApplyQueue(this, clock, failpoints);
    this.appender = new Appender(this, hardState, failpoints);
    this.membership = new MembershipChanges(raw, { ...options, nearSuccessors: deps.nearSuccessors });
    this.confHistory = new ConfHistory({ index: confStateIndex, confState: meta.confState });
    const membershipDeps = { raw, history: this.confHistory, changes: this.membership };
    this.#appliedMembership = new AppliedMembership(membershipDeps, meta.confState);
    this.time = new Timekeeper(this, deps, options, machine);
    this.#entries = new LeaderEntries(this, clock, random);
    this.proposer = new Proposer(this, this.#entries, options);
    const levelMax = () => Math.min(options.featureLevelMax, deps.featureLevelCap?.() ?? options.featureLevelMax);
    this.#leaderTasks = new LeaderTasks(this, this.#entries, levelMax, random);
    // Longer than any round of a live leader: a new leader restarts the attempt.
    this.reads = new ReadQueue(options.electionTicks, options.queueCommandsMax);
    this.#rounds = new ReadRounds({ clock, raw, reads: this.reads, outbox, metrics }, options.leaderLease);
    this.freshness = new Freshness({ clock, raw, outbox, random, appliedIndex: () => this.machine?.appliedIndex ?? 0 });
    this.#heartbeats = new IdleHeartbeats(options);
    this.#notifier = new CommitNotifier(this, clock);
    this.#truncator = new LogTruncator(this, deps, options);
    this.#fetcher = new LogFetcher(this, deps);
    this.#lostEntries = new LostEntries(raw, options.electionTicks);
    this.guard = new CorruptionGuard(this, deps);
    this.comparison = new StateComparison(this, this.#entries, clock, options.comparison);
    this.snapshots = new SnapshotSender(this, deps);
    this.installs = new SnapshotReceiver(this, deps, options.machine);
    this.backups = new BackupSource(this, deps);
    this.guard.start(opened.damagedValues);
  }

  /** Undefined while a snapshot is being installed. */
  get machine(): StateMachine | undefined {
    return this.state.machine;
  }

  /** Everything applied up to here is in the store, on disk. */
  get flushedIndex(): number {
    return this.state.flushedIndex;
  }

  /** It has left the loop for good. */
  get isRemoved(): boolean {
    return this.#isRemoved;
  }

  /** False once the replica was found corrupt, or removed. */
  get isServing(): boolean {
    return this.role.isServing;
  }

  get isLeader(): boolean {
    return this.role.isLeader;
  }

  /** Undefined when none is known. */
  get leader(): number | undefined {
    return this.role.leader;
  }

  /** Whether this replica is a member of its shard, as far as it knows: others can ask no leader. */
  get isMember(): boolean {
    return this.#appliedMembership.isMember;
  }

  /** It has no room for the leader's entries, so it serves no requests that need them. */
  get isPaused(): boolean {
    return this.intake.isPaused(this.log.lastIndex());
  }

  /** Disk or memory is full: puts are refused, deletes and compaction still work. */
  get isOutOfSpace(): boolean {
    return this.#deps.refusesPuts?.() === true;
  }

  /** While it is out of space: whether the workers of queues may still write. */
  get hasReserve(): boolean {
    return this.#deps.hasReserve?.() === true;
  }

  /** True if a turn would do something. */
  get hasWork(): boolean {
    if (this.role.isSilent) return false;
    return this.raw.hasReady || this.#isComparisonDue || (this.reads.hasWork && this.leader !== undefined);
  }

  /** The membership as applied on this replica, and what its leader knows about the members. */
  membershipStatus(): MembershipStatus {
    return this.membership.status(this.confHistory.lastIndex, this.leader);
  }

  /** Progress of each member, on the leader; undefined on others. */
  progress(): ReadonlyMap<number, Progress> | undefined {
    return this.isLeader ? this.raw.status().progress : undefined;
  }

  /** Every write that was acknowledged longer ago is in this replica's state; undefined if unknown. */
  stalenessMs(): number | undefined {
    this.#heartbeats.noteActivity();
    const { machine } = this;
    return machine === undefined || !this.time.hasCaughtUp
      ? undefined
      : this.freshness.stalenessMs(machine.appliedIndex);
  }

  /** A message from another node; its bytes belong to this replica. */
  step(message: Message): void {
    if (this.role.isSilent) return;
    if (!this.intake.takes(message, this.log.lastIndex()) || this.firstElection.holds(message)) return;
    const loss = this.#lostEntries.shownBy(message);
    if (loss === 'unproven') return;
    if (loss !== undefined) this.guard.stopFor(LOSS_DETAILS[loss], loss === 'majority' ? { hasLostWrites: true } : {});
    else if (!this.#rounds.answers(message)) this.raw.step(message);
  }

  /** Asks the most advanced follower to take over, when this node stops or its disk stalls. False if there is none. */
  handOver(): boolean {
    return this.isServing && this.membership.handToConnected((id) => this.outbox.isConnected(id));
  }

  /** On a leader, proposes the end of the shard. The entry may be refused or lost: `machine.isSealed` tells. */
  seal(): void {
    this.notifyCore(() => this.#entries.propose([[encodeSeal()]], true));
  }

  /** The same for the seal of a split among the present members: `machine.children` tells. */
  split(children: Children): void {
    const command = encodeSplit(children, encodeConfState(this.raw.confState()));
    this.notifyCore(() => this.#entries.propose([[command]], true));
  }

  /** The same for a new quota: `machine.quota` tells. */
  setQuota(quota: Quota | undefined): void {
    this.notifyCore(() => this.#entries.propose([[encodeSetQuota(quota)]], true));
  }

  /** One turn: passes waiting input to the core, and its output on. Returns what the log must write. */
  turn(): AppendUpdate[] {
    if (this.role.isSilent) return [];
    if (this.isServing) this.#leaderTasks.beforeProposals();
    // On a leader, commands that arrive while the last write is being synced become one batch.
    if (!this.isLeader || !this.appender.isSyncing) this.proposer.flush();
    if (this.leader !== undefined) this.#rounds.begin();
    if (this.#isComparisonDue) this.comparison.proposeDue();
    while (this.raw.hasReady) this.#handle(this.raw.ready());
    this.outbox.isNotifying = this.#notifier.turn();
    while (this.raw.hasReady) this.#handle(this.raw.ready());
    this.outbox.isNotifying = false;
    if (this.log.takeSnapshotWanted() && !this.guard.refusesSnapshot()) this.snapshots.want();
    if (this.log.isReadWanted) this.#fetcher.start();
    this.log.trim(this.raw.neededIndex);
    return this.appender.takeUpdates();
  }

  /** Applies entries until `untilMs`, and compacts a slice of the history if due. True if there is more to do. */
  apply(untilMs: number): boolean {
    const progress = this.#applyEntries(untilMs);
    const mayProposeMore = this.isServing && this.time.advance();
    // Expired keys are deleted before the commands that have waited for this leader.
    if (mayProposeMore) this.#leaderTasks.tick(this.#deps.clock.nowMs());
    if (this.machine !== undefined && this.time.hasCaughtUp) this.reads.settleUpTo(this.machine.appliedIndex);
    if (this.isServing) this.state.compactSome();
    if (this.isServing) this.#leaderTasks.applied();
    return progress === 'more' || mayProposeMore || this.hasWork;
  }

  /** @param number of the tick, the same for all shards of the node */
  tick(number: number): void {
    if (!this.role.isSilent) this.#tickCore(number);
    this.guard.tick();
    this.snapshots.tick();
    this.#truncator.tick(this.flushedIndex);
  }

  /** What it uses of the node's budget. */
  usage(): Resources {
    const { machine, log } = this;
    const unflushed = machine?.unflushedBytes ?? 0;
    const { commands, bytes } = this.proposer.load;
    return {
      unflushed,
      cached: (machine?.ringBytes ?? 0) - unflushed,
      logWindow: log.bytesInMemory,
      log: log.bytes,
      history: machine?.sizes.historyBytes ?? 0,
      queuedBytes: bytes,
      queuedCommands: commands,
      queuedReads: this.reads.length,
    };
  }

  /** Keeps to its share of that budget. Call it between turns. */
  limitTo(share: Resources): void {
    if (this.role.isSilent) return;
    this.state.limitTo(share);
    this.log.limitTo(share.logWindow);
    this.#truncator.limitTo(share.log, this.flushedIndex);
    this.proposer.limitTo({ queueBytesMax: share.queuedBytes, queueCommandsMax: share.queuedCommands });
    this.reads.readsMax = share.queuedReads;
  }

  /** Ends requests that have timed out. Called once per tick, also before the node takes part. */
  expire(nowMs: number): void {
    this.#rounds.lease?.tick(nowMs);
    this.reads.tick(nowMs);
    this.proposer.expire(nowMs);
    this.membership.tick(nowMs);
  }

  /** The loop was blocked: election and quorum timers restart instead of firing, and a lease ends. */
  restartElectionTimer(): void {
    this.#rounds.lease?.drop();
    this.raw.restartElectionTimer();
  }

  /** Requests a turn. */
  schedule(): void {
    this.#deps.loop.schedule(this);
  }

  /** Calls the core between turns; if it throws, that is a bug, and the node stops. */
  notifyCore(notify: (raw: RawNode) => void): void {
    try {
      notify(this.raw);
    } catch (error) {
      this.#deps.fail(error);
    }
    this.schedule();
  }

  /** A message for a core, on this node or another; includes the responses of finished work. */
  deliver(message: Message): void {
    if (this.role.isSilent) return;
    // The leader would count it as live, and send the same entries after each answer.
    if (this.intake.limit === 'nothing' && message.type === 'MsgHeartbeatResp') return;
    // The core's own timer does not know that another voter goes first.
    if (message.type === 'MsgPreVote' && !this.firstElection.mayCampaign) return;
    this.#lostEntries.noteSent(message);
    if (message.type === 'MsgTimeoutNow') this.#rounds.lease?.offered();
    if (isLocalDelivery(message)) this.raw.step(message);
    // Its data is sent on a separate socket.
    else if (message.type === 'MsgSnap') this.snapshots.send(message);
    else if (!this.outbox.send(message.to, message) && message.type === 'MsgApp')
      this.raw.reportUnreachable(message.to);
  }

  /** Applies a configuration entry; returns the new ConfState, encoded. */
  changeConf(entry: Entry): Uint8Array {
    // A sealed shard keeps its members.
    if (this.machine?.isSealed === true) return this.machine.meta.confState;
    this.#rounds.lease?.drop();
    const encoded = this.#appliedMembership.change(entry);
    // A new member cannot use a snapshot from before the change.
    this.snapshots.withdraw();
    return encoded;
  }

  /** An entry was applied. */
  applied(index: number, term: number, outcomes: readonly Outcome[]): void {
    this.proposer.applied(index, term, outcomes);
    const isConfChange = this.confHistory.lastIndex === index;
    this.membership.applied(index, term, isConfChange ? this.raw.confState() : undefined);
    this.#deps.metrics.appliedCommands += outcomes.length;
    this.time.applied(term, outcomes.length > 0);
    this.state.applied();
    this.comparison.applied(index, outcomes);
  }

  /** Everything up to `appliedIndex` is in the store: the log can be truncated, and the ring has space again. */
  flushed(appliedIndex: number): void {
    this.#truncator.flushed(appliedIndex);
    this.schedule();
  }

  /** The core has accepted a snapshot, and uses its membership: earlier entries must not be applied any more. */
  acceptSnapshot(snapshot: Snapshot): void {
    this.#applying.abandon();
    this.installs.accept(snapshot);
  }

  /** All appends before an accepted snapshot are durable: now it replaces the state. */
  installSnapshot(snapshot: Snapshot, hardState: HardState): void {
    this.state.beginReplacing();
    this.comparison.replaced(snapshot.index);
    this.installs.install(snapshot, hardState);
  }

  /** An accepted snapshot is durable, and `machine` has its state. */
  installed(machine: StateMachine): void {
    this.state.replace(machine);
    this.time.replaced(machine);
    this.#deps.failpoints?.hit('snapshotAfterInstall');
    const { appliedIndex, meta } = machine;
    this.#appliedMembership.restart(appliedIndex, meta.confState);
    this.proposer.snapshotInstalled(appliedIndex);
    this.membership.forgetUpTo(appliedIndex);
    this.comparison.replaced(appliedIndex);
    this.appender.installed();
    this.state.changed();
  }

  /**
   * The state is, or may be, corrupt: stops requests and applying. A leader first transfers leadership to a node that
   * is not among `suspects`, within an election timeout at most; then the replica takes no part in anything.
   */
  stopServing(suspects: readonly number[]): void {
    this.backups.close();
    this.snapshots.withdraw();
    if (this.#options.survivesDamage === true || this.machine?.isApplying === true) {
      // The node goes on, so a half-applied entry could otherwise reach the store.
      this.snapshots.stop();
      void this.state.stop();
    }
    if (this.isServing) {
      this.end('corrupt');
      const isHandingOver = this.isLeader && this.membership.handOver(undefined, suspects) !== undefined;
      if (isHandingOver) this.role.leave(this.#options.electionTicks);
      else this.role.fallSilent();
    }
    this.state.changed();
    this.schedule();
  }

  /** Ends all waiting requests. After that, the replica can only be closed. */
  end(reason: EndReason): void {
    this.#notifier.stop();
    this.comparison.stop();
    this.proposer.end(reason);
    this.reads.abandon(definite(reason));
    this.membership.end(reason);
  }

  /** Ends all waiting requests, and takes no part in anything from now on. Only the loop calls it; `discard` follows. */
  remove(): void {
    this.#isRemoved = true;
    this.end('notMember');
    this.role.fallSilent();
    this.state.changed();
  }

  /** After `remove`: resolves when it no longer uses its store or the log. Flushes nothing. */
  async discard(): Promise<void> {
    const streams = this.snapshots.close();
    await this.installs.abandon();
    await Promise.all([streams, this.abandon(), this.guard.settled()]);
  }

  /** Waits for a running install and flush, then flushes the rest. The transport must be closed. */
  async close(): Promise<void> {
    this.backups.close();
    await this.snapshots.close();
    await this.#fetcher.close();
    await this.installs.settled();
    await this.guard.settled();
    await this.time.close();
    await (this.#options.survivesDamage === true && !this.isServing ? this.state.stop() : this.state.close());
  }

  /** The node has failed: nothing is written any more. */
  async abandon(): Promise<void> {
    this.backups.close();
    this.snapshots.stop();
    await Promise.all([this.state.stop(), this.#fetcher.close(), this.time.settled()]);
  }

  get #isComparisonDue(): boolean {
    return this.comparison.isDue && this.time.allows === 'everything';
  }

  #applyEntries(untilMs: number): ApplyProgress {
    try {
      return this.#applying.run(untilMs);
    } catch (error) {
      if (!this.#survives(error)) throw error;
      return 'blocked';
    }
  }

  /** Stops this replica if that is enough. False if the node has to stop. */
  #survives(error: unknown): boolean {
    if (!isStoreDamage(error)) return false;
    if (this.#options.survivesDamage !== true && !(error instanceof DamagedValueError)) return false;
    // An entry must have the same result on all replicas, so one that cannot be applied is never skipped.
    this.guard.stopFor(error.message);
    return true;
  }

  #tickCore(number: number): void {
    const speaks = this.#heartbeats.tick(number, this.log.lastIndex());
    if (speaks) this.freshness.tick();
    this.raw.tick(!speaks);
    this.role.tick();
    this.firstElection.tick();
    this.#lostEntries.tick();
    this.time.tick(speaks);
    if (this.isServing && this.time.allows !== 'nothing') this.#leaderTasks.tick(this.#deps.clock.nowMs());
  }

  #handle(ready: Ready): void {
    if (ready.softState !== null) this.#changeRole(ready.softState.leaderId, ready.softState.role);
    for (const { context, index, promiseMs } of ready.readStates) this.#rounds.confirm(context, index, promiseMs);
    for (const message of ready.messages) {
      if (message.to === APPEND_THREAD) this.#append(message);
      else if (message.to === APPLY_THREAD) this.#applying.add(message);
      else this.deliver(message);
    }
  }

  #append(message: Message): void {
    if (message.entries.length > 0) this.#notifier.appended();
    this.time.appended(message.entries);
    this.appender.add(message);
  }

  #changeRole(leaderId: number, role: Role): void {
    const { leader: hadLeader, current: hadRole } = this.role;
    this.role.change(leaderId, role);
    const { leader } = this;
    if (leader !== hadLeader) {
      this.reads.giveUp();
      this.membership.leaderChanged(leader);
    }
    this.#deps.loop.roleChanged(this);
    if (leader !== hadLeader || role !== hadRole) this.comparison.leaderChanged();
    if (this.role.hasLeft) this.role.fallSilent();
  }
}

function newRawNode(storage: LogWindow, random: () => number, options: ReplicaOptions, applied: number): RawNode {
  return new RawNode({
    id: options.nodeId,
    electionTicks: options.electionTicks,
    heartbeatTicks: 1,
    storage,
    random,
    applied,
    asyncStorageWrites: true,
    inflightMessagesMax: options.inflightMessagesMax,
    inflightBytesMax: options.inflightBytesMax,
    disableProposalForwarding: true,
    commitByVote: true,
    deferCommitNotices: true,
    votePromiseMs: options.leaderLease?.promiseMs ?? 0,
  });
}
