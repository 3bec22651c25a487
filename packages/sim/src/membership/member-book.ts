/**
 * The members of the two first shards, as seen on all replicas: the newest membership, and older ones that may still apply. A
 * replica that restarts returns to what it had flushed, so an older membership is over only when every member has
 * flushed a later one.
 */
import type { ConfState } from '@kvorum/core/raft/snapshot.js';
import { decodeConfState } from '@kvorum/server/internal/shard/configuration/conf-state-codec.js';
import { DEFAULT_SHARD, isPlaced } from '@kvorum/server/internal/registry/placement.js';
import type { Machine } from '../machine/machine.js';

/** A requested change whose outcome is not yet known. */
export interface Wanted {
  readonly shard: number;
  readonly target: ConfState;
  /** The leader's term; the entry is at or before `upTo`. */
  readonly term: number;
  readonly upTo: number;
}

/** An operator's request that a node gives up its vote (leave, demote) or gets one (promote). */
export type VoteMove = { readonly from: number } | { readonly to: number };

export interface MemberBookOptions {
  readonly nowMs: () => number;
  /** How long an unreported membership change may take; 0 if every change is reported. */
  readonly settleMs: number;
}

interface ShardBook {
  /** By the index of the log entry, ascending. */
  readonly changes: Map<number, ConfState>;
  /** What each machine has flushed, even if it is off now. */
  readonly flushed: Map<number, number>;
  appliedIndex: number;
  appliedTerm: number;
}

export class MemberBook {
  readonly #shards = new Map<number, ShardBook>();
  readonly #first: ConfState;
  readonly #machines: readonly Machine[];
  readonly #options: MemberBookOptions;
  #wanted: Wanted[] = [];
  #votersWanted = Number.POSITIVE_INFINITY;
  #moveRequestedMs = Number.NEGATIVE_INFINITY;
  /** The cluster keeps these requests after they have timed out, and follows them when a learner is ready. */
  readonly #moves = new Set<VoteMove>();
  #lostBefore = 0;
  #lostMs = Number.NEGATIVE_INFINITY;

  constructor(machines: readonly Machine[], first: ConfState, options: MemberBookOptions) {
    this.#machines = machines;
    this.#options = options;
    this.#first = first;
  }

  look(machine: Machine): void {
    this.#isLossFresh();
    for (const replica of machine.shards?.all ?? []) {
      if (isPlaced(replica.shard)) continue;
      const { machine: state, confHistory } = replica;
      const book = this.#book(replica.shard);
      book.flushed.set(machine.nodeId, replica.flushedIndex);
      for (const { index, confState } of confHistory.changes) {
        if (!book.changes.has(index)) book.changes.set(index, decodeConfState(confState));
      }
      if (state === undefined) continue;
      book.appliedIndex = Math.max(book.appliedIndex, state.appliedIndex);
      book.appliedTerm = Math.max(book.appliedTerm, state.appliedTerm);
    }
    this.#wanted = this.#wanted.filter(({ shard, term, upTo }) => {
      const { appliedIndex, appliedTerm } = this.#book(shard);
      return appliedTerm <= term && (appliedTerm < term || appliedIndex < upTo);
    });
  }

  /** A change may happen from now on. */
  want(wanted: Wanted): void {
    this.#wanted.push(wanted);
  }

  /** The change will definitely not happen. */
  forget(wanted: Wanted): void {
    this.#wanted = this.#wanted.filter((one) => one !== wanted);
  }

  /** The maximum number of voters, for a cluster that manages its own members. */
  wantVoters(count: number): void {
    this.#votersWanted = count;
  }

  /**
   * An operator makes a request that may make another node a voter, in a cluster that manages its own members. Call
   * the returned function if it is refused.
   */
  requestMove(move: VoteMove): () => void {
    this.#moves.add(move);
    const before = this.#moveRequestedMs;
    const nowMs = this.#options.nowMs();
    this.#moveRequestedMs = nowMs;
    return () => {
      this.#moves.delete(move);
      if (this.#moveRequestedMs === nowMs) this.#moveRequestedMs = before;
    };
  }

  /** The newest membership that any replica applied. */
  newest(shard: number): ConfState {
    const { changes } = this.#book(shard);
    return changes.get(Math.max(...changes.keys())) ?? this.#first;
  }

  isMember(shard: number, id: number): boolean {
    const { voters, votersOutgoing, learners } = this.newest(shard);
    return [...voters, ...votersOutgoing, ...learners].includes(id);
  }

  /**
   * Whether synced bytes of the machine may be destroyed: every membership that may apply must keep a majority in each
   * of its halves.
   */
  mayLose(machine: Machine): boolean {
    // The machine has no node id yet, or the cluster may not have reacted to the last loss.
    if (machine.nodeId === 0 || this.#isLossFresh()) return false;
    // Voters are about to be removed, and this machine might be the one that remains.
    if ([...this.#shards.keys()].some((shard) => this.newest(shard).voters.length > this.#votersWanted)) return false;
    if (this.#isOnlyVoteMoving()) return false;
    const lost = new Set([...this.lost(), machine.nodeId]);
    return [...this.#shards.keys()].every((shard) =>
      this.#possible(shard).every((confState) => isMinorityLost(confState, lost)),
    );
  }

  /** Whether the only voter of a shard may be about to hand its vote to another node. */
  #isOnlyVoteMoving(): boolean {
    const { nowMs, settleMs } = this.#options;
    const isRecent = nowMs() - this.#moveRequestedMs < settleMs;
    return [...this.#shards.keys()].some((shard) => {
      const { voters, learners } = this.newest(shard);
      const isOpen = (move: VoteMove): boolean =>
        'from' in move ? voters.includes(move.from) : learners.includes(move.to);
      return voters.length === 1 && (isRecent || [...this.#moves].some(isOpen));
    });
  }

  /**
   * A self-managed cluster promotes nodes that were healthy when it last checked, without consulting this class. The
   * result of such a decision must be visible before the next loss.
   */
  #isLossFresh(): boolean {
    const { nowMs, settleMs } = this.#options;
    const { size } = this.lost();
    if (size !== this.#lostBefore) {
      this.#lostBefore = size;
      this.#lostMs = nowMs();
    }
    return nowMs() - this.#lostMs < settleMs;
  }

  /** Nodes whose synced bytes were destroyed, or whose state is wrong. */
  lost(): ReadonlySet<number> {
    const lost = this.#machines.flatMap(({ isDamaged, isWiped, misreader, nodeId, lostNodeIds }) =>
      isDamaged || isWiped || misreader.isArmed ? [nodeId, ...lostNodeIds] : [...lostNodeIds],
    );
    return new Set(lost);
  }

  /** Number of lost nodes that are voters of the default keyspace. */
  lostVoters(): number {
    const { voters, votersOutgoing } = this.newest(DEFAULT_SHARD);
    const lost = this.lost();
    return [...new Set([...voters, ...votersOutgoing])].filter((id) => lost.has(id)).length;
  }

  /** Every membership that may apply to some member now, or soon. */
  #possible(shard: number): readonly ConfState[] {
    const { changes, flushed } = this.#book(shard);
    const lost = this.lost();
    const alive = this.#machines.filter(({ nodeId }) => this.isMember(shard, nodeId) && !lost.has(nodeId));
    const allHave = Math.min(...alive.map(({ nodeId }) => flushed.get(nodeId) ?? 0));
    const inOrder = [...changes].sort(([a], [b]) => a - b);
    const counted = inOrder.filter((_, i) => (inOrder[i + 1]?.[0] ?? Number.POSITIVE_INFINITY) > allHave);
    const wanted = this.#wanted.filter((one) => one.shard === shard);
    return [...counted.map(([, confState]) => confState), ...wanted.map(({ target }) => target)];
  }

  #book(shard: number): ShardBook {
    let book = this.#shards.get(shard);
    if (book === undefined) {
      const changes = new Map([[0, this.#first]]);
      book = { changes, flushed: new Map(), appliedIndex: 0, appliedTerm: 0 };
      this.#shards.set(shard, book);
    }
    return book;
  }
}

/** Whether each half keeps a majority, and there is a voter. */
export function isMinorityLost({ voters, votersOutgoing }: ConfState, lost: ReadonlySet<number>): boolean {
  const isFine = (half: readonly number[]): boolean =>
    half.filter((id) => lost.has(id)).length <= Math.floor((half.length - 1) / 2);
  return voters.length > 0 && isFine(voters) && (votersOutgoing.length === 0 || isFine(votersOutgoing));
}
