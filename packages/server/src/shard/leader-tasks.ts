/**
 * What a leader proposes on its own: removing idle sessions and expired keys and leases, raising the feature level
 * once all members support it, and naming a new history.
 *
 * The leader checks once per tick, and again after each batch of a large expiry. Proposals
 * that were refused, or lost in a leader change, are repeated later.
 */
import {
  encodeDelete,
  encodeExpireSessions,
  encodeRevokeLease,
  encodeSetFeatureLevel,
  encodeSetHistoryId,
} from '@kvorum/core/kv/command.js';
import { CorruptError } from '@kvorum/core/kv/errors.js';
import { BASE_LEVEL, FEATURE_LEVEL_MIN, HISTORY_ID_LEVEL } from '@kvorum/core/kv/feature-level.js';
import type { ShardTimes } from '@kvorum/core/kv/read-types.js';
import { SESSION_IDLE_MS } from '@kvorum/core/kv/session-codec.js';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import type { RawNode } from '@kvorum/core/raft/raw-node.js';
import { randomId } from '../env/random-ids.js';
import type { Outbox } from './outbox.js';
import { type LeaderEntries, PROPOSAL_RESERVE_BYTES } from './proposals/leader-entries.js';
import type { Replica } from './replica.js';

/** One per replica. */
export class LeaderTasks {
  readonly #sessions: SessionExpiry;
  readonly #keys: KeyExpiry;
  readonly #level: FeatureLevelRaiser;
  readonly #replica: Replica;

  /** @param ownLevel the newest feature level that the shard may have on this node */
  constructor(replica: Replica, entries: LeaderEntries, ownLevel: () => number, random: () => number) {
    this.#replica = replica;
    this.#sessions = new SessionExpiry(replica, entries);
    this.#keys = new KeyExpiry(replica, entries);
    this.#level = new FeatureLevelRaiser(replica, entries, ownLevel, random);
  }

  /** Called once a tick. */
  tick(nowMs: number): void {
    if (this.#isSealed) return;
    this.#sessions.tick(nowMs);
    this.#keys.tick();
    this.#level.tick();
  }

  /** Called once a turn, before the commands of clients are proposed. */
  beforeProposals(): void {
    if (!this.#isSealed) this.#level.beginTerm();
  }

  /** Called once a turn, after entries were applied. */
  applied(): void {
    if (!this.#isSealed) this.#keys.applied();
  }

  /** Then expired keys stay, and would be proposed again for ever. */
  get #isSealed(): boolean {
    return this.#replica.machine?.isSealed === true;
  }
}

/** A replica and its time. */
interface TimedReplica extends Pick<Replica, 'isLeader' | 'machine'> {
  readonly time: Pick<Replica['time'], 'now'>;
}

/** Time between two checks for idle sessions. */
export const SESSION_CHECK_MS = 10_000;
/** The time is also recorded after this part of what the next lease had left, but not more often than this. */
const RECORD_PART = 1 / 4;
const RECORD_MS_MIN = 1_000;

/**
 * Proposes an entry that ends idle sessions. The state machine picks the sessions by shardTime when it applies the
 * entry, so the result is the same on every replica, whoever proposed the entry and however often. While keys or leases
 * can expire, the entry is always proposed, because it records the time: if the whole cluster stops, leases get
 * back only the time since the last entry.
 */
export class SessionExpiry {
  #checkedMs = Number.NEGATIVE_INFINITY;
  readonly #replica: TimedReplica;
  readonly #entries: Pick<LeaderEntries, 'propose'>;

  constructor(replica: TimedReplica, entries: Pick<LeaderEntries, 'propose'>) {
    this.#replica = replica;
    this.#entries = entries;
  }

  tick(nowMs: number): void {
    const { isLeader, machine, time } = this.#replica;
    if (!isLeader || machine === undefined || nowMs < this.#checkedMs + RECORD_MS_MIN) return;
    const { shardMs } = time.now();
    const recordAfterMs = Math.max(RECORD_MS_MIN, (machine.nextDeadlines.shardMs - machine.shardTimeMs) * RECORD_PART);
    if (nowMs < this.#checkedMs + SESSION_CHECK_MS && shardMs < machine.shardTimeMs + recordAfterMs) return;
    this.#checkedMs = nowMs;
    if (machine.hasDeadlines || machine.hasIdleSessions(SESSION_IDLE_MS, shardMs)) {
      this.#entries.propose([[encodeExpireSessions(SESSION_IDLE_MS)]], true);
    }
  }
}

/** Maximum keys and leases expired by one check; other work runs before the next check. */
const EXPIRIES_PER_LOOK = 2_000;
const EXPIRIES_PER_ENTRY = 100;
/** Maximum size of the keys expired by one check, so that they fit into the space reserved for priority commands. */
const EXPIRED_KEY_BYTES = PROPOSAL_RESERVE_BYTES / 2;

const nothing = { index: 0, term: 0, now: { shardMs: 0, keyMs: 0 } };

/** The replica whose keys expire. */
interface ExpiringReplica extends TimedReplica {
  readonly raw: Pick<RawNode, 'term'>;
  readonly guard: Pick<Replica['guard'], 'reportDamage'>;
}

/** Proposes deleting expired keys and revoking expired leases, and keeps the evictions of a cache going. */
export class KeyExpiry {
  /**
   * The last proposed expiry entry, and the time of that check. Keys that had expired by then and still exist after the
   * entry did not fit into that check.
   */
  #proposed = nothing;
  readonly #replica: ExpiringReplica;
  readonly #entries: Pick<LeaderEntries, 'propose'>;

  constructor(replica: ExpiringReplica, entries: Pick<LeaderEntries, 'propose'>) {
    this.#replica = replica;
    this.#entries = entries;
  }

  /** Continues if the last check left expired keys or leases. */
  applied(): void {
    const { machine } = this.#replica;
    if (machine?.hasDue(this.#proposed.now) === true || machine?.hasEvictionsLeft === true) this.tick();
  }

  tick(): void {
    const { isLeader, machine, raw, time } = this.#replica;
    if (!isLeader || machine === undefined) return;
    const now = time.now();
    if (!machine.hasDue(now) && !machine.hasEvictionsLeft) return;
    if (this.#proposed.term === raw.term && this.#proposed.index > machine.appliedIndex) return;
    const commands = this.#expiries(machine, raw.term, now);
    if (machine.hasEvictionsLeft) commands.push(encodeExpireSessions(SESSION_IDLE_MS));
    if (commands.length === 0) return;
    const batches: Uint8Array[][] = [];
    while (commands.length > 0) batches.push(commands.splice(0, EXPIRIES_PER_ENTRY));
    const result = this.#entries.propose(batches, true);
    this.#proposed =
      typeof result === 'object' ? { index: result.index + batches.length - 1, term: result.term, now } : nothing;
  }

  #expiries(machine: StateMachine, term: number, now: ShardTimes): Uint8Array[] {
    try {
      const { keys, leases } = machine.due(now, EXPIRIES_PER_LOOK, EXPIRED_KEY_BYTES);
      return [
        ...keys.map((key) => encodeDelete(key, { expiredInTerm: term })),
        ...leases.map((lease) => encodeRevokeLease(lease, term)),
      ];
    } catch (error) {
      if (!(error instanceof CorruptError)) throw error;
      this.#replica.guard.reportDamage(error);
      return [];
    }
  }
}

/** The replica, and the feature levels of its members. */
export interface LevelledReplica extends Pick<Replica, 'isLeader'> {
  readonly raw: Pick<RawNode, 'id' | 'term' | 'confState' | 'basicStatus'>;
  readonly machine: Pick<StateMachine, 'featureLevel' | 'historyId'> | undefined;
  readonly outbox: Pick<Outbox, 'featureLevelOf'>;
}

/**
 * Raises the feature level of the shard: to the base level at once, because a node without it cannot connect, and
 * further once every member, voter or learner, is connected and supports a higher one. A member that is away counts as
 * having the base level, because it may return with an older version. In a new shard its last handshake counts, so that
 * a new cluster does not behave like an old one.
 *
 * From level 4 on, it also draws an id for a history that has none: a new, restored, recovered or upgraded one.
 */
export class FeatureLevelRaiser {
  /** What this replica has proposed as leader of that term; its log keeps the entry as long as it leads. */
  #proposed = { term: 0, level: 0 };
  readonly #replica: LevelledReplica;
  readonly #entries: Pick<LeaderEntries, 'propose'>;
  readonly #ownLevel: () => number;
  readonly #random: () => number;
  /** The last term in which it had nothing left to propose. */
  #begunTerm = 0;

  /** @param ownLevel the newest level that the shard may have on this node */
  constructor(
    replica: LevelledReplica,
    entries: Pick<LeaderEntries, 'propose'>,
    ownLevel: () => number,
    random: () => number,
  ) {
    this.#replica = replica;
    this.#entries = entries;
    this.#ownLevel = ownLevel;
    this.#random = random;
  }

  /** A new leader does not wait for its next tick, so that the id comes before the commands of clients. */
  beginTerm(): void {
    const { raw, isLeader } = this.#replica;
    if (isLeader && raw.term !== this.#begunTerm) this.tick();
  }

  tick(): void {
    const { raw, machine, isLeader } = this.#replica;
    if (!isLeader || machine === undefined) return;
    const { featureLevel, historyId } = machine;
    const level = featureLevel >= this.#ownLevel() ? featureLevel : Math.max(featureLevel, this.#levelOfAll());
    const needsId = level >= HISTORY_ID_LEVEL && historyId === 0;
    const isProposed = this.#proposed.term === raw.term && this.#proposed.level >= level;
    if (isProposed || (level === featureLevel && !needsId)) {
      this.#begunTerm = raw.term;
      return;
    }
    const commands = level === featureLevel ? [] : [encodeSetFeatureLevel(level)];
    if (needsId) commands.push(encodeSetHistoryId(randomId(this.#random())));
    if (typeof this.#entries.propose([commands], true) === 'object') this.#proposed = { term: raw.term, level };
  }

  /** The newest level that all members support; 0 while unknown. */
  #levelOfAll(): number {
    const { raw, outbox, machine } = this.#replica;
    const isNew = machine?.featureLevel === FEATURE_LEVEL_MIN;
    const { pendingConfIndex, applied } = raw.basicStatus();
    // A pending change may add a member whose level is unknown. Entries of earlier terms count as such.
    // That is over in a moment, so a new shard need not pass through the base level.
    if (pendingConfIndex > applied) return 0;
    const { voters, votersOutgoing, learners } = raw.confState();
    const others = [...voters, ...votersOutgoing, ...learners].filter((id) => id !== raw.id);
    return Math.min(this.#ownLevel(), ...others.map((id) => outbox.featureLevelOf(id, isNew) ?? BASE_LEVEL));
  }
}
