/**
 * Keeps a shard's time on one replica. Keys end by key time, which counts all time. Leases and sessions end by shard
 * time, which counts only time in which a quorum could renew them. Entries carry both, but are rare in an idle shard, so
 * the leader also tells its time with each heartbeat.
 *
 * A new leader goes through these phases:
 *
 * | phase | what happens | it proposes |
 * |---|---|---|
 * | asking | it asks the voters for the time (`starting-time.ts`), and applies its log | nothing |
 * | catchingUp | only the first time after its start: it deletes the keys that have expired meanwhile | priority commands |
 * | open | it tells the time, and lets shard time run while a quorum answers | everything |
 */
import { KEY_TIME_LEVEL } from '@kvorum/core/kv/feature-level.js';
import type { ShardTimes } from '@kvorum/core/kv/read-types.js';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import type { Entry } from '@kvorum/core/raft/entry.js';
import type { KnownTime, TimeMessage } from '../../transport/time-codec.js';
import type { Replica } from '../replica.js';
import type { ReplicaDeps, ReplicaOptions } from '../replica-deps.js';
import { LogClock } from './log-clock.js';
import { MarkSaver } from './mark-saver.js';
import { ShardClock } from './shard-clock.js';
import { startingTime } from './starting-time.js';
import { TimeMarks } from './time-marks.js';
import { WallClock } from './wall-clock.js';

/** How long after this node's start a voter that kept running may need to connect: more than its pause between tries. */
const CONNECT_MS = 1_200;

/** What a leader knows in one term. */
interface Leadership {
  readonly term: number;
  readonly sinceMs: number;
  phase: 'asking' | 'catchingUp' | 'open';
  readonly reports: Map<number, ShardClock>;
  /** Keys with a deadline up to this key time are deleted before it opens, by the entries up to `openedIndex`. */
  startKeyMs: number;
  openedIndex: number;
  /** The newest round that a quorum had answered at the last tick. */
  roundMs: number;
  /** The commit index at the last tick, and when it last rose or nothing waited for it. */
  commit: number;
  committedMs: number;
}

/** One per replica. */
export class Timekeeper {
  readonly marks: TimeMarks;
  /** Undefined in the system shard, whose past nobody reads. */
  readonly #markSaver: MarkSaver | undefined;
  /** Undefined until a leader of feature level 4 has told the time, or this replica has become one. */
  #clock: ShardClock | undefined;
  readonly #logClock: LogClock;
  readonly #wallClock: WallClock;
  #leadership: Leadership | undefined;
  /** The state lacks no expiry from before this node's start once it has applied this index. */
  #caughtUpIndex = Number.POSITIVE_INFINITY;
  /** The term of the last applied entry with commands; after a start or snapshot, possibly a later one. */
  #loggedTerm: number;
  /** How long shard time runs on after the last sign of a quorum: longer than the pause between two heartbeats. */
  readonly #graceMs: number;
  readonly #startMs: number;
  readonly #hasKeyTime: boolean;
  readonly #replica: Replica;
  readonly #deps: Pick<ReplicaDeps, 'clock' | 'log'>;

  constructor(replica: Replica, deps: ReplicaDeps, options: ReplicaOptions, machine: StateMachine) {
    this.#replica = replica;
    this.#deps = deps;
    this.#hasKeyTime = options.hasDeadlines;
    this.#graceMs = (Math.ceil(options.electionTicks / 2) + 1) * options.tickMs;
    this.#startMs = deps.clock.nowMs();
    this.#logClock = new LogClock(replica, deps.clock);
    this.#wallClock = new WallClock(deps);
    this.marks = new TimeMarks(machine, deps.store.timeMarks);
    this.#markSaver = this.#hasKeyTime ? new MarkSaver(this.marks, deps) : undefined;
    this.#loggedTerm = machine.appliedTerm;
    if (!this.#hasKeyTime) this.#caughtUpIndex = 0;
  }

  /**
   * The present time. Until the replica has heard it from a leader, key time is an estimate by the wall clock: enough to
   * delay a read, never to end a key.
   */
  now(): ShardTimes {
    if (this.#clock !== undefined) return this.#clock.at(this.#deps.clock.nowMs());
    const shardMs = this.#logClock.shardTimeMs();
    const { keyTimeMs = 0, shardTimeMs = 0 } = this.#replica.machine ?? {};
    const byWallClockMs = this.hasCaughtUp ? 0 : this.#wallClock.keyMs();
    return { shardMs, keyMs: Math.max(shardMs + keyTimeMs - shardTimeMs, byWallClockMs) };
  }

  /** Whether {@link now} is the time of the present leader, not an estimate. */
  get isKnown(): boolean {
    return this.#clock?.term === this.#replica.raw.term;
  }

  /** Time that may have passed since this key time, and that key time has not counted; negative for the opposite. */
  uncountedMsSince(keyMs: number): number {
    return this.#wallClock.uncountedMsSince(keyMs);
  }

  /** False while the state may have keys that expired when the cluster was stopped. */
  get hasCaughtUp(): boolean {
    const { machine } = this.#replica;
    if (machine === undefined) return false;
    return machine.appliedIndex >= this.#caughtUpIndex || machine.featureLevel < KEY_TIME_LEVEL;
  }

  /** Which commands may be proposed now, if this replica leads. */
  get allows(): 'nothing' | 'priority' | 'everything' {
    const { isLeader, term } = this.#replica.raw;
    if (!this.#hasKeyTime || !isLeader) return 'everything';
    const phase = this.#leadership?.term === term ? this.#leadership.phase : 'asking';
    return phase === 'open' ? 'everything' : phase === 'catchingUp' ? 'priority' : 'nothing';
  }

  /**
   * For a child that was just founded: key time runs on as its parent counts it, and shard time stands at the seal. So
   * its first leader need not wait for all voters, as after a cold start.
   */
  continueFrom(parent: Timekeeper): void {
    const { machine } = this.#replica;
    const clock = parent.#clock;
    this.marks.add(parent.marks.all());
    if (machine === undefined || clock === undefined || clock.term < parent.#loggedTerm) return;
    const nowMs = this.#deps.clock.nowMs();
    this.#clock = new ShardClock(
      { ...clock.known(nowMs), term: machine.appliedTerm, limitMs: machine.shardTimeMs },
      nowMs,
    );
  }

  /** New entries are in the log. */
  appended(entries: readonly Entry[]): void {
    if (this.#clock === undefined) this.#logClock.appended(entries);
  }

  /** An entry was applied. */
  applied(term: number, hasCommands: boolean): void {
    if (hasCommands) this.#loggedTerm = term;
    const { machine } = this.#replica;
    if (machine !== undefined) this.marks.applied(machine);
    if (this.#clock !== undefined) return;
    this.#logClock.applied();
    const { raw, leader } = this.#replica;
    // A leader that began below the level catches up nothing, so reads need not pause when it raises the level.
    const isBelowLevel = machine !== undefined && machine.featureLevel < KEY_TIME_LEVEL;
    if (isBelowLevel && leader !== undefined && term === raw.term) this.#caughtUpIndex = 0;
  }

  /** A snapshot has replaced the state. */
  replaced(machine: StateMachine): void {
    this.#logClock.replaced();
    this.#loggedTerm = machine.appliedTerm;
    this.marks.replaced(machine);
  }

  received(from: number, message: TimeMessage): void {
    const { raw, outbox } = this.#replica;
    const { term } = message;
    const nowMs = this.#deps.clock.nowMs();
    if (message.kind === 'ask') outbox.notify(from, 'time', { kind: 'report', term, time: this.#report(nowMs) });
    else if (message.kind === 'report') {
      if (this.#leadership?.term === term) this.#leadership.reports.set(from, new ShardClock(message.time, nowMs));
    } else if (term === raw.term && from === raw.leaderId) {
      if (this.#clock?.term === term) this.#clock.follow(message.time, this.#graceMs, nowMs);
      else this.#clock = new ShardClock(message.time, nowMs);
      this.#caughtUpIndex = Math.min(this.#caughtUpIndex, message.index);
    }
  }

  /** Call it in each turn, after entries were applied. True if a leader may propose more than before. */
  advance(): boolean {
    const { raw, machine } = this.#replica;
    if (!this.#hasKeyTime || !raw.isLeader || machine === undefined) return false;
    const leadership = this.#leadership?.term === raw.term ? this.#leadership : this.#beginLeading();
    const { phase } = leadership;
    if (machine.appliedTerm !== raw.term || machine.isApplying) return false;
    if (machine.featureLevel < KEY_TIME_LEVEL) leadership.phase = 'open';
    else if (this.#clock?.term !== raw.term) this.#startClock(leadership, machine);
    if (leadership.phase === 'catchingUp') this.#openIfCaughtUp(leadership, machine);
    return leadership.phase !== phase;
  }

  /** @param isHeartbeat whether a leader sends heartbeats with this tick */
  tick(isHeartbeat: boolean): void {
    const { raw } = this.#replica;
    const leadership = raw.isLeader && this.#leadership?.term === raw.term ? this.#leadership : undefined;
    if (leadership?.phase === 'asking') this.#ask(leadership);
    this.#markSaver?.tick();
    if (this.#clock === undefined) return;
    const nowMs = this.#deps.clock.nowMs();
    this.#wallClock.compare(this.#clock.at(nowMs).keyMs);
    if (leadership?.phase !== 'open' || this.#clock.term !== raw.term) return;
    if (this.#canRenew(leadership, nowMs)) this.#clock.runFor(this.#graceMs, nowMs);
    if (isHeartbeat) this.#notifyFollowers(leadership, this.#clock.report(nowMs));
  }

  /** For the test node, whose clock jumps: until the next tick, shard time runs on for `ms` instead of the usual time. */
  limitShardTime(ms: number): void {
    this.#clock?.runFor(ms, this.#deps.clock.nowMs());
  }

  /** The node stops. Resolves when its reading of the wall clock and its marks are stored. */
  async close(): Promise<void> {
    await this.#wallClock.settled();
    if (this.#clock !== undefined) this.#wallClock.compare(this.now().keyMs);
    await Promise.all([this.#wallClock.settled(), this.#markSaver?.close()]);
  }

  /** Resolves when nothing is being written. */
  async settled(): Promise<void> {
    await Promise.all([this.#wallClock.settled(), this.#markSaver?.settled()]);
  }

  #beginLeading(): Leadership {
    const sinceMs = this.#deps.clock.nowMs();
    this.#leadership = {
      ...{ term: this.#replica.raw.term, sinceMs, phase: 'asking', reports: new Map() },
      ...{ startKeyMs: 0, openedIndex: 0, roundMs: 0, commit: 0, committedMs: sinceMs },
    };
    this.#ask(this.#leadership);
    return this.#leadership;
  }

  #ask({ term, reports }: Leadership): void {
    const { raw, outbox } = this.#replica;
    const { voters, votersOutgoing } = raw.confState();
    for (const voter of new Set([...voters, ...votersOutgoing]))
      if (voter !== raw.id && !reports.has(voter)) outbox.notify(voter, 'time', { kind: 'ask', term });
  }

  #report(nowMs: number): KnownTime {
    return this.#clock?.known(nowMs) ?? { term: 0, keyMs: this.#wallClock.keyMs(), aheadMs: 0, limitMs: 0, heardMs: 0 };
  }

  /** Sets the clock for this term, if enough is known. Shard time stands until the leader opens. */
  #startClock(leadership: Leadership, machine: StateMachine): void {
    const nowMs = this.#deps.clock.nowMs();
    // A leader that is open already has just raised the feature level.
    const start = leadership.phase === 'open' ? this.now() : this.#startingTime(leadership, machine, nowMs);
    if (start === undefined) return;
    const { keyMs, shardMs } = start;
    const time = { term: leadership.term, keyMs, aheadMs: keyMs - shardMs, limitMs: shardMs, heardMs: keyMs };
    if (!this.hasCaughtUp) {
      leadership.startKeyMs = keyMs;
      if (machine.nextDeadlines.keyMs < Number.POSITIVE_INFINITY)
        this.#deps.log.info('counting the time since the last write towards the ttl of keys', {
          ms: keyMs - machine.keyTimeMs,
        });
    }
    this.#clock = new ShardClock(time, nowMs);
    this.#wallClock.compare(keyMs);
    leadership.phase = 'catchingUp';
  }

  #startingTime(leadership: Leadership, machine: StateMachine, nowMs: number): ShardTimes | undefined {
    const { raw } = this.#replica;
    const { voters, votersOutgoing } = raw.confState();
    const reports = new Map([...leadership.reports].map(([voter, clock]) => [voter, clock.known(nowMs)]));
    const waitUntilMs = Math.max(this.#startMs + CONNECT_MS, leadership.sinceMs + this.#graceMs);
    return startingTime({
      voters: { incoming: voters, outgoing: votersOutgoing },
      reports: reports.set(raw.id, this.#report(nowMs)),
      logged: { term: this.#loggedTerm, shardMs: machine.shardTimeMs, keyMs: machine.keyTimeMs },
      graceMs: this.#graceMs,
      hasWaited: nowMs >= waitUntilMs || !machine.hasDeadlines,
    });
  }

  #openIfCaughtUp(leadership: Leadership, { nextDeadlines, appliedIndex, isSealed }: StateMachine): void {
    // A sealed shard deletes nothing, and must open to say that it is sealed.
    if ((nextDeadlines.keyMs <= leadership.startKeyMs && !isSealed) || this.#clock === undefined) return;
    const nowMs = this.#deps.clock.nowMs();
    leadership.phase = 'open';
    leadership.openedIndex = appliedIndex;
    this.#caughtUpIndex = 0;
    this.#clock.runFor(this.#graceMs, nowMs);
    this.#notifyFollowers(leadership, this.#clock.report(nowMs));
  }

  /** Whether a keep-alive would succeed: a quorum has answered since the last tick, and no disk holds up the log. */
  #canRenew(leadership: Leadership, nowMs: number): boolean {
    const { raw, log, appender, freshness } = this.#replica;
    const { commit } = raw.basicStatus();
    if (commit > leadership.commit || (commit === log.lastIndex() && !appender.isSyncing))
      leadership.committedMs = nowMs;
    const roundMs = freshness.answeredRoundMs();
    const isAnswered = roundMs > leadership.roundMs;
    leadership.commit = commit;
    leadership.roundMs = roundMs;
    return isAnswered && nowMs - leadership.committedMs <= this.#graceMs;
  }

  #notifyFollowers({ term, openedIndex: index }: Leadership, time: KnownTime): void {
    const { raw, outbox } = this.#replica;
    const { voters, votersOutgoing, learners } = raw.confState();
    for (const member of new Set([...voters, ...votersOutgoing, ...learners]))
      if (member !== raw.id) outbox.notify(member, 'time', { kind: 'tell', term, time, index });
  }
}
