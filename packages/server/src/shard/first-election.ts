/**
 * After a start, the voter with the longest log goes first. Raft lets any majority elect a leader, which is safe only if
 * no disk has forgotten anything. A disk that was put back to a snapshot has: with a voter that was away, it would
 * outvote the node that has all writes.
 *
 * So a restarted replica asks the other voters where their logs end. Until its first leader, it neither requests nor
 * grants pre-votes for a log that is older than an answer, or while an answer is missing. The voter with the newest log
 * campaigns at once. All this only delays elections, for a limited time, so it cannot break Raft's safety.
 *
 * A voter that refuses the connection is not waited for. If all voters that have a write miss the election, it is lost.
 */
import type { Message } from '@kvorum/core/raft/message.js';
import { NO_NODE } from '@kvorum/core/raft/types.js';
import type { LogPosition } from '../storage/wal/wal.js';
import type { LogEndMessage } from '../transport/log-end-codec.js';
import { isOlder } from './log/log-order.js';
import type { Replica } from './replica.js';
import type { ReplicaOptions } from './replica-deps.js';

/** Election timeouts after which a voter that has not answered no longer counts. */
const SILENT_TIMEOUTS = 1;
/** Election timeouts after which any log may win: the voter with the newest one may be unable to. */
const WAIT_TIMEOUTS = 4;

/** The answer of a node that cannot be elected. */
export const NO_LOG_END: LogPosition = { term: 0, index: 0 };

/** From the start to the first leader. */
interface Wait {
  ticks: number;
  /** By node: its latest answer. */
  readonly ends: Map<number, LogPosition>;
  /** By node: its latest request for a pre-vote that has to wait. A restarted node sends only one. */
  readonly held: Map<number, Message>;
  /** The voter that was last found to go first. */
  first: number;
  /** Ticks in which another voter was to go first. */
  deferredTicks: number;
}

/** One per replica. Those that were not restarted only answer. */
export class FirstElection {
  #wait: Wait | undefined;
  /** Above 0 for an election timeout after a request for a vote: a campaign would disturb that election. */
  #votingTicks = 0;
  readonly #replica: Pick<Replica, 'shard' | 'raw' | 'outbox' | 'role'>;
  readonly #electionTicks: number;

  /** @param isRestarted whether the replica continues a log that it found on disk */
  constructor(
    replica: Pick<Replica, 'shard' | 'raw' | 'outbox' | 'role'>,
    { electionTicks }: Pick<ReplicaOptions, 'electionTicks'>,
    isRestarted: boolean,
  ) {
    this.#replica = replica;
    this.#electionTicks = electionTicks;
    if (isRestarted) this.#wait = { ticks: 0, ends: new Map(), held: new Map(), first: NO_NODE, deferredTicks: 0 };
  }

  /** Whether this replica may request pre-votes. */
  get mayCampaign(): boolean {
    return this.#wait === undefined || this.#allows(this.#wait, this.#ownEnd());
  }

  /** Whether it should campaign unasked. A voter that goes first gets at least a tick, or the two may split the votes. */
  get mayGoAhead(): boolean {
    const wait = this.#wait;
    return wait === undefined || ((wait.first === this.#replica.raw.id || wait.deferredTicks > 0) && this.mayCampaign);
  }

  /** Call it when the replica begins to take part, and when a node has connected or refused a connection. */
  ask(): void {
    const wait = this.#wait;
    if (wait === undefined) return;
    // Also those that are late: their answer still counts.
    for (const voter of this.#others()) if (!wait.ends.has(voter)) this.#send(voter, 'ask');
    this.#advance(wait);
  }

  tick(): void {
    if (this.#votingTicks > 0) this.#votingTicks -= 1;
    const wait = this.#wait;
    if (wait === undefined) return;
    wait.ticks += 1;
    if (wait.ticks >= WAIT_TIMEOUTS * this.#electionTicks) {
      this.end();
      for (const request of wait.held.values()) this.#replica.raw.step(request);
      return;
    }
    // Told again, because its campaign may have failed, or it may no longer be able to lead.
    if (wait.first !== NO_NODE && wait.first !== this.#replica.raw.id) {
      wait.first = NO_NODE;
      wait.deferredTicks += 1;
    }
    this.ask();
  }

  /** There is a leader, or the replica takes no part any more. */
  end(): void {
    this.#wait = undefined;
  }

  received(from: number, { kind, term, index }: LogEndMessage): void {
    const { raw, role } = this.#replica;
    if (kind !== 'answer') this.#send(from, 'answer');
    this.#wait?.ends.set(from, { term, index });
    if (this.#wait !== undefined) this.#advance(this.#wait);
    if (kind !== 'goFirst' || !role.isServing) return;
    // A leader that waits for an election was restarted.
    if (raw.leaderId === from) raw.forgetLeader();
    this.#campaign();
  }

  /** Call it with each message for the core. True if the core gets it later, or never. */
  holds(message: Message): boolean {
    if (message.type === 'MsgVote') this.#votingTicks = this.#electionTicks;
    const wait = this.#wait;
    if (wait === undefined || message.type !== 'MsgPreVote') return false;
    const end = endIn(message);
    // The core refuses a log that is older than its own, and the refusal tells the term and the commit index.
    if (isOlder(end, this.#ownEnd()) || this.#allows(wait, end)) return false;
    wait.held.set(message.from, message);
    return true;
  }

  #advance(wait: Wait): void {
    const { raw, role } = this.#replica;
    if (this.#missing(wait).length > 0) return;
    for (const [from, request] of wait.held) {
      if (!this.#allows(wait, endIn(request))) continue;
      wait.held.delete(from);
      raw.step(request);
    }
    const first = this.#first(wait);
    if (first === wait.first || !role.reachesQuorum()) return;
    wait.first = first;
    if (first === raw.id) this.#campaign();
    else this.#send(first, 'goFirst');
  }

  #campaign(): void {
    const { raw, role } = this.#replica;
    const isElecting = raw.role === 'candidate' || this.#votingTicks > 0;
    if (raw.leaderId === NO_NODE && !isElecting && role.isServing && this.mayCampaign) raw.campaign();
  }

  #allows(wait: Wait, end: LogPosition): boolean {
    return this.#missing(wait).length === 0 && this.#answers(wait).every(([, other]) => !isOlder(end, other));
  }

  /** The voter with the newest log. Among equal logs it depends on the shard, so that leaders spread over the nodes. */
  #first(wait: Wait): number {
    const { raw, shard } = this.#replica;
    const all = [...this.#answers(wait), [raw.id, this.#ownEnd()] as const];
    const newest = all.filter(([, end]) => all.every(([, other]) => !isOlder(end, other))).map(([voter]) => voter);
    return newest.sort((a, b) => a - b)[shard % newest.length] ?? raw.id;
  }

  #answers({ ends }: Wait): readonly (readonly [number, LogPosition])[] {
    const voters = this.#others();
    return [...ends].filter(([node]) => voters.includes(node));
  }

  /** The voters whose answer is worth waiting for. */
  #missing({ ends, ticks }: Wait): readonly number[] {
    if (ticks >= SILENT_TIMEOUTS * this.#electionTicks) return [];
    return this.#others().filter((voter) => !ends.has(voter));
  }

  /** The other voters, without those whose process has ended. */
  #others(): readonly number[] {
    const { raw, outbox } = this.#replica;
    const { voters, votersOutgoing } = raw.confState();
    return [...new Set([...voters, ...votersOutgoing])].filter((voter) => voter !== raw.id && !outbox.isDown(voter));
  }

  #ownEnd(): LogPosition {
    const { raw, role } = this.#replica;
    return role.isServing && raw.isVoter(raw.id)
      ? { term: raw.lastTerm, index: raw.basicStatus().lastIndex }
      : NO_LOG_END;
  }

  #send(to: number, kind: LogEndMessage['kind']): void {
    this.#replica.outbox.notify(to, 'logEnd', { kind, ...this.#ownEnd() });
  }
}

function endIn({ logTerm, index }: Message): LogPosition {
  return { term: logTerm, index };
}
