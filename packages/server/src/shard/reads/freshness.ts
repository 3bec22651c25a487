/**
 * The maximum age of one replica's state, for reads with `maxStaleness`. With each tick, the leader starts a round, and
 * members answer at once. The next round tells each member what the answers have proven, counted from the moment when
 * the member itself sent its last answer.
 *
 * Times are measured by the monotonic clocks of the member and its leader, and never compared between nodes. If a clock
 * is slow by a fraction d, the true age is up to 1 / (1 - d) times the measured one; nothing else depends on clocks.
 * Paused processes and delayed messages only make the state look older, because each time is taken early rather than
 * late. A random number per process start tells apart messages to different runs.
 *
 * It never waits, and decides nothing except whether such a read is answered, and whether reads go elsewhere.
 */
import { jointCommittedIndex } from '@kvorum/core/raft/quorum/joint.js';
import type { ConfState } from '@kvorum/core/raft/snapshot.js';
import type {
  FreshnessAnswer,
  FreshnessMessage,
  FreshnessProof,
  FreshnessRound,
} from '../../transport/freshness-codec.js';
import type { RawNode } from '@kvorum/core/raft/raw-node.js';
import type { Clock } from '../../env/env.js';
import type { Outbox } from '../outbox.js';

/** The parts of the core that ages depend on. */
export type FreshnessCore = Pick<
  RawNode,
  'id' | 'term' | 'isLeader' | 'leaderId' | 'unconfirmedReadIndex' | 'confState' | 'isMember'
>;

/** The inputs for computing the age. */
export interface FreshnessDeps {
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly raw: FreshnessCore;
  readonly outbox: Pick<Outbox, 'notify'>;
  /** Entries up to here are in the state. */
  readonly appliedIndex: () => number;
  /** In [0, 1). */
  readonly random: () => number;
}

const RUN_NUMBERS = 2 ** 32;

/** A replica is behind if it has not applied what its leader had committed this long ago. */
const BEHIND_MS = 300;
/** Without a newer proof, the leader may be gone, and this replica's data the best there is. */
const PROOF_MS_MAX = 1_000;

/** One per replica and process run. */
export class Freshness {
  readonly #points = new FreshPoints();
  readonly #run: number;
  readonly #startMs: number;
  #rounds: LeaderRounds;
  /** A commit index of the leader, which stays until it is applied; and when the first and last proof since came. */
  #awaited = { index: 0, sinceMs: 0, lastMs: 0 };
  readonly #deps: FreshnessDeps;

  constructor(deps: FreshnessDeps) {
    this.#deps = deps;
    this.#run = Math.floor(deps.random() * RUN_NUMBERS);
    this.#startMs = deps.clock.nowMs();
    this.#rounds = new LeaderRounds(deps.raw.id, 0);
  }

  /** Starts a round, on a leader. */
  tick(): void {
    const { raw, outbox } = this.#deps;
    if (!raw.isLeader) return;
    const nowMs = this.#nowMs();
    const confState = raw.confState();
    const commit = raw.unconfirmedReadIndex;
    const confirmedMs = this.#roundsOfTerm().confirmedMs(confState, nowMs);
    // A single voter gets no answers that would add this point, and while an entry is being applied, reads can only use
    // the last point.
    if (commit !== undefined && confirmedMs > 0) this.#points.add(confirmedMs, commit, this.#deps.appliedIndex());
    for (const member of membersOf(confState)) {
      if (member === raw.id) continue;
      const proof = commit === undefined ? undefined : this.#rounds.proofFor(member, confirmedMs, commit);
      outbox.notify(member, 'freshness', { kind: 'round', term: raw.term, roundMs: nowMs, proof });
    }
  }

  /** A message of another node. Ignored unless it is of the present term. */
  received(from: number, message: FreshnessMessage): void {
    if (message.term !== this.#deps.raw.term) return;
    if (message.kind === 'round') this.#onRound(from, message);
    else this.#onAnswer(from, message);
  }

  /** Every write acknowledged longer ago than this is in the state up to `appliedIndex`. Undefined if unknown. */
  stalenessMs(appliedIndex: number): number | undefined {
    this.#noteConfirmed(this.#nowMs());
    return this.#points.stalenessMs(appliedIndex, 1 + this.#deps.clock.nowMs() - this.#startMs);
  }

  /** Whether this replica is catching up with a leader that it hears. Only a hint. */
  get isBehind(): boolean {
    return this.isBehindBy(BEHIND_MS);
  }

  /** Whether it is behind, and lacks what its leader had committed `ms` ago. */
  isBehindBy(ms: number): boolean {
    const { index, sinceMs, lastMs } = this.#awaited;
    if (lastMs - sinceMs < Math.max(ms, BEHIND_MS)) return false;
    return this.#deps.appliedIndex() < index && this.#nowMs() - lastMs <= PROOF_MS_MAX;
  }

  /** On a leader: when the newest round began that a quorum has answered, 0 if none. It rises while there is one. */
  answeredRoundMs(): number {
    return this.#roundsOfTerm().confirmedMs(this.#deps.raw.confState(), this.#nowMs());
  }

  #onRound(from: number, { term, roundMs, proof }: FreshnessRound): void {
    const { raw, outbox } = this.#deps;
    if (raw.leaderId !== from) return;
    const nowMs = this.#nowMs();
    if (proof !== undefined) this.#learn(proof, nowMs);
    outbox.notify(from, 'freshness', { kind: 'answer', term, roundMs, run: this.#run, sentMs: nowMs });
  }

  #learn({ echoRun, echoMs, ageMs, commit }: FreshnessProof, nowMs: number): void {
    // The answer is to a former process, with another clock.
    if (echoRun !== this.#run || echoMs > nowMs) return;
    this.#points.add(echoMs - ageMs, commit, this.#deps.appliedIndex());
    if (this.#deps.appliedIndex() < this.#awaited.index) this.#awaited.lastMs = nowMs;
    else this.#awaited = { index: commit, sinceMs: nowMs, lastMs: nowMs };
  }

  #onAnswer(from: number, answer: FreshnessAnswer): void {
    const { raw } = this.#deps;
    if (!raw.isLeader || !raw.isMember(from)) return;
    const nowMs = this.#nowMs();
    this.#roundsOfTerm().answered(from, answer, nowMs);
    this.#noteConfirmed(nowMs);
  }

  /** A leader uses its own rounds. */
  #noteConfirmed(nowMs: number): void {
    const { raw } = this.#deps;
    const commit = raw.isLeader ? raw.unconfirmedReadIndex : undefined;
    if (commit === undefined) return;
    const confirmedMs = this.#roundsOfTerm().confirmedMs(raw.confState(), nowMs);
    if (confirmedMs > 0) this.#points.add(confirmedMs, commit, this.#deps.appliedIndex());
  }

  #roundsOfTerm(): LeaderRounds {
    const { id, term } = this.#deps.raw;
    if (this.#rounds.term !== term) this.#rounds = new LeaderRounds(id, term);
    return this.#rounds;
  }

  /** Whole milliseconds since this run began, rounded down, from 1 on: 0 means never. */
  #nowMs(): number {
    return 1 + Math.floor(this.#deps.clock.nowMs() - this.#startMs);
  }
}

function membersOf({ voters, votersOutgoing, learners }: ConfState): Iterable<number> {
  return new Set([...voters, ...votersOutgoing, ...learners]);
}

interface Heard {
  /** The newest round that the member has answered. */
  readonly roundMs: number;
  readonly run: number;
  /** By the member's clock. */
  readonly sentMs: number;
  /** By this leader's clock, not earlier than its arrival. */
  readonly heardMs: number;
}

/**
 * The leader's side: which of its rounds a quorum has answered. A voter that answers a round of term T, started at s,
 * knew of no later term at some time after s. Every later leader needs the vote of such a voter, so nobody else led at
 * s. Therefore everything acknowledged before s is in this leader's log, and committed here once it has committed an
 * entry of its own term (Raft paper 8; thesis 6.4).
 *
 * For one replica in one term. Times are positive whole milliseconds of its clock, rounded down.
 */
class LeaderRounds {
  readonly term: number;
  readonly #heard = new Map<number, Heard>();
  readonly #ownId: number;

  constructor(ownId: number, term: number) {
    this.#ownId = ownId;
    this.term = term;
  }

  /** A member answered. Answers to future rounds are ignored. */
  answered(from: number, { roundMs, run, sentMs }: FreshnessAnswer, nowMs: number): void {
    if (roundMs > nowMs) return;
    const before = this.#heard.get(from);
    // The member's last message may be from another process run, but the answers of one connection arrive in order.
    this.#heard.set(from, { roundMs: Math.max(roundMs, before?.roundMs ?? 0), run, sentMs, heardMs: nowMs + 1 });
  }

  /**
   * The start of the newest round that a quorum has answered; 0 if there is none. This replica counts as having
   * answered.
   */
  confirmedMs({ voters, votersOutgoing }: ConfState, nowMs: number): number {
    const roundOf = (id: number): number | undefined => (id === this.#ownId ? nowMs : this.#heard.get(id)?.roundMs);
    return jointCommittedIndex({ incoming: voters, outgoing: votersOutgoing }, { ackedIndex: roundOf });
  }

  /**
   * The proof to send to the member. The age is that of the confirmed round when the member's last message arrived, not
   * now: the member counts from when it sent that message, which was earlier. So a delayed message never reduces the
   * age, and no delay counts twice.
   */
  proofFor(member: number, confirmedMs: number, commit: number): FreshnessProof | undefined {
    const heard = this.#heard.get(member);
    if (heard === undefined || confirmedMs === 0) return undefined;
    const { run: echoRun, sentMs: echoMs, heardMs } = heard;
    return { echoRun, echoMs, ageMs: Math.max(0, heardMs - confirmedMs), commit };
  }
}

/**
 * Limit of points whose index is not applied yet. Beyond it, later ones are left out, so that the first one can be
 * reached.
 */
export const FRESH_POINTS_MAX = 16;

interface FreshPoint {
  readonly asOfMs: number;
  readonly index: number;
}

/**
 * What a replica knows about the age of its state. Each point says that all writes acknowledged before a certain time
 * are among the entries up to an index. That stays true under any leader, and counts once the replica has applied the
 * index. Pure; times are of the local clock. One per replica and process run.
 */
export class FreshPoints {
  /** In ascending order of both. */
  readonly #waiting: FreshPoint[] = [];
  #reachedMs: number | undefined;

  /**
   * All writes acknowledged before `asOfMs` are among the entries up to `index`; those up to `appliedIndex` are
   * applied.
   */
  add(asOfMs: number, index: number, appliedIndex: number): void {
    this.#reach(appliedIndex);
    const waiting = this.#waiting;
    if (asOfMs <= (waiting.at(-1)?.asOfMs ?? this.#reachedMs ?? Number.NEGATIVE_INFINITY)) return;
    // The new point replaces those with the same or a higher index.
    while ((waiting.at(-1)?.index ?? -1) >= index) waiting.pop();
    if (waiting.length < FRESH_POINTS_MAX) waiting.push({ asOfMs, index });
  }

  /** The state up to `appliedIndex` is no older than this; undefined if unknown. */
  stalenessMs(appliedIndex: number, nowMs: number): number | undefined {
    this.#reach(appliedIndex);
    return this.#reachedMs === undefined ? undefined : Math.max(0, nowMs - this.#reachedMs);
  }

  /** Drops applied points, whether or not there are reads. */
  #reach(appliedIndex: number): void {
    const waiting = this.#waiting;
    for (let first = waiting[0]; first !== undefined && first.index <= appliedIndex; first = waiting[0]) {
      this.#reachedMs = first.asOfMs;
      waiting.shift();
    }
  }
}
