/**
 * Requests of this node to change one shard's membership or leader: each is checked, passed to the core, and gets one
 * result. A leader that a change would remove transfers leadership first: a configuration takes effect when it is
 * applied, and a leader that is no longer a voter can neither campaign nor be outvoted in the old one (thesis 4.2.2).
 */
import { asV2, type ConfChange } from '@kvorum/core/raft/confchange/conf-change.js';
import type { RawNode } from '@kvorum/core/raft/raw-node.js';
import type { ConfState } from '@kvorum/core/raft/snapshot.js';
import {
  type ConfChangeResult,
  type MembershipRefused,
  memberKind,
  memberProgress,
  type MembershipStatus,
  isJoint,
  nodesOf,
  refused,
  type TransferResult,
} from './membership.js';
import type { EndReason } from '../outcome.js';

/** This node, and the nodes that it knows. */
export interface MembershipChangesOptions {
  readonly nodeId: number;
  /** Whether the node is this one, or has a known address. */
  readonly isKnownNode: (nodeId: number) => boolean;
  /** The voters that a leader should prefer as its successor. Default: none. */
  readonly nearSuccessors?: ((voters: readonly number[]) => readonly number[]) | undefined;
}

interface PendingChange {
  readonly index: number;
  readonly term: number;
  readonly deadlineMs: number;
  readonly onResult: (result: ConfChangeResult) => void;
}

interface PendingTransfer {
  readonly to: number;
  readonly deadlineMs: number;
  readonly onResult: (result: TransferResult) => void;
}

interface Successor {
  readonly id: number;
  readonly isActive: boolean;
  readonly stays: boolean;
  readonly match: number;
}

/** One per replica. Every call gets exactly one result. */
export class MembershipChanges {
  #changes: PendingChange[] = [];
  #transfer: PendingTransfer | undefined;
  #staysVoter = true;
  #chosenTerm: number | undefined;
  #endReason: EndReason | undefined;
  readonly #raw: RawNode;
  readonly #options: MembershipChangesOptions;

  constructor(raw: RawNode, options: MembershipChangesOptions) {
    this.#raw = raw;
    this.#options = options;
  }

  /** Whether an operator has asked this node to lead in this term. */
  get isChosen(): boolean {
    return this.#chosenTerm === this.#raw.term;
  }

  /** Proposes `change`. `onResult` is called once; if the change is refused, during this call. */
  propose(change: ConfChange, deadlineMs: number, onResult: (result: ConfChangeResult) => void): void {
    const refusal = this.#refusalOf(change);
    if (refusal !== undefined) {
      onResult(refusal);
      return;
    }
    const placed = this.#raw.proposeConfChange(change);
    if (!placed.isAccepted) {
      onResult(refused('overloaded', placed.reason));
      return;
    }
    this.#changes.push({ index: placed.index, term: placed.term, deadlineMs, onResult });
  }

  /** Transfers leadership to `to`. `onResult` is called once; if that is refused, during this call. */
  handTo(to: number, deadlineMs: number, onResult: (result: TransferResult) => void): void {
    const refusal = this.#leaderRefusal() ?? this.#transferRefusal(to);
    if (refusal !== undefined) {
      onResult(refusal);
      return;
    }
    if (to === this.#options.nodeId) {
      this.#chosenTerm = this.#raw.term;
      onResult({ kind: 'transferred', leader: to });
      return;
    }
    this.#settleTransfer({ kind: 'elsewhere', leader: this.#options.nodeId });
    this.#transfer = { to, deadlineMs, onResult };
    this.#raw.transferLeader(to);
  }

  /**
   * Asks the best successor to take over: a voter that remains one, preferably a near one, or one heard recently,
   * with the longest log. Returns undefined if there is none. With `after`, it must be a voter in that configuration; nodes in `avoided`
   * are not asked.
   */
  handOver(after?: ConfState, avoided: readonly number[] = []): number | undefined {
    return this.#handToBest(({ id }) => !avoided.includes(id) && (after === undefined || after.voters.includes(id)));
  }

  /**
   * Asks a connected voter to take over. False if there is none. The voter need not be active, because each check of
   * the quorum marks all followers as inactive until they answer again.
   */
  handToConnected(isConnected: (nodeId: number) => boolean): boolean {
    return this.#raw.isLeader && this.#handToBest(({ id }) => isConnected(id)) !== undefined;
  }

  /** This membership is now in effect on this replica. */
  inEffect(confState: ConfState): void {
    this.#staysVoter = confState.voters.includes(this.#options.nodeId);
  }

  /** An entry was applied; `confState` is the new membership, undefined unless it is a configuration entry. */
  applied(index: number, term: number, confState: ConfState | undefined): void {
    if (this.#changes.length === 0) return;
    this.#settleChanges(
      (change) => change.index <= index,
      (change) => {
        const isOwn = change.index === index && change.term === term && confState !== undefined;
        return isOwn
          ? { kind: 'applied', index, confState }
          : refused(
              'superseded',
              'a concurrent membership change was applied first: check kvorum members, and try again',
            );
      },
    );
  }

  /** A snapshot up to `index` was installed: the outcome of changes in it is unknown. */
  forgetUpTo(index: number): void {
    this.#settleChanges(
      (change) => change.index <= index,
      () => ({ kind: 'unknown', reason: 'snapshotInstalled' }),
    );
  }

  leaderChanged(leader: number | undefined): void {
    if (leader === undefined || leader === this.#options.nodeId) return;
    const isRight = this.#transfer?.to === leader;
    this.#settleTransfer(isRight ? { kind: 'transferred', leader } : { kind: 'elsewhere', leader });
  }

  /**
   * Call it once per tick: ends requests that have timed out, and transfers leadership away from a node that will not
   * remain a voter.
   */
  tick(nowMs: number): void {
    const changes = this.#changes;
    const transfer = this.#transfer;
    const staysVoter = this.#staysVoter;
    const raw = this.#raw;
    // The usual case, also on idle shards, so it must cost nothing.
    if (changes.length === 0 && transfer === undefined && (staysVoter || !raw.isLeader)) return;
    this.#settleChanges(
      (change) => nowMs >= change.deadlineMs,
      () => ({ kind: 'unknown', reason: 'timeout' }),
    );
    const isTransferring = raw.isLeader && raw.basicStatus().leadTransferee !== 0;
    if (transfer !== undefined && raw.isLeader && !isTransferring) {
      this.#settleTransfer({ kind: 'elsewhere', leader: this.#options.nodeId });
    } else if (transfer !== undefined && nowMs >= transfer.deadlineMs) {
      this.#settleTransfer({ kind: 'elsewhere', leader: undefined });
    }
    if (raw.isLeader && !staysVoter && !isTransferring) this.handOver();
  }

  end(reason: EndReason): void {
    this.#endReason = reason;
    this.#settleChanges(
      () => true,
      () => ({ kind: 'unknown', reason }),
    );
    this.#settleTransfer({ kind: 'unknown', reason });
  }

  status(sinceIndex: number, leader: number | undefined): MembershipStatus {
    const confState = this.#raw.confState();
    const { progress, leadTransferee, pendingConfIndex, applied } = this.#raw.status();
    return {
      confState,
      sinceIndex,
      kind: memberKind(confState, this.#options.nodeId),
      isJoint: isJoint(confState),
      leader,
      transferringTo: leadTransferee === 0 ? undefined : leadTransferee,
      isChangePending: pendingConfIndex > applied,
      progress: memberProgress(progress),
    };
  }

  #handToBest(isFit: (successor: Successor) => boolean): number | undefined {
    const { voters } = this.#raw.confState();
    const successors = [...this.#raw.status().progress]
      .filter(([id, { isLearner }]) => id !== this.#options.nodeId && !isLearner)
      .map(([id, { match, isRecentlyActive: isActive }]) => ({ id, isActive, stays: voters.includes(id), match }))
      .filter(isFit)
      .sort(
        (a, b) => Number(b.isActive) - Number(a.isActive) || Number(b.stays) - Number(a.stays) || b.match - a.match,
      );
    // The answer of a far voter can be the only one since the last check of the quorum, so a near one need not be active.
    const near = this.#options.nearSuccessors?.(voters) ?? [];
    const [first] = successors;
    const best = successors.find(({ id, match }) => near.includes(id) && match >= (first?.match ?? 0)) ?? first;
    if (best !== undefined) this.#raw.transferLeader(best.id);
    return best?.id;
  }

  #refusalOf(change: ConfChange): MembershipRefused | undefined {
    const leaderRefusal = this.#leaderRefusal();
    if (leaderRefusal !== undefined) return leaderRefusal;
    const unknownPeer = nodesOf(change).find((id) => !this.#options.isKnownNode(id));
    if (unknownPeer !== undefined)
      return refused(
        'unknownNode',
        `the leader does not know the address of node ${unknownPeer} yet; check with kvorum members that it has joined`,
      );
    const { leadTransferee, hasCommittedInTerm } = this.#raw.basicStatus();
    if (leadTransferee !== 0)
      return refused('handingOver', 'the leader is changing; try again in a moment', leadTransferee);
    if (!hasCommittedInTerm)
      return refused('pending', 'the new leader is not ready for membership changes yet; try again in a moment');
    const preview = this.#raw.previewConfChange(change);
    if (preview.problem !== null) return refused(preview.problem.kind, preview.problem.text);
    if (preview.confState.voters.includes(this.#options.nodeId)) return undefined;
    const successor = this.handOver(preview.confState);
    if (successor === undefined) {
      // It remains a voter of the outgoing half until a further change, and transfers leadership to the incoming half
      // before that.
      if (asV2(change).transition === 'explicit') return undefined;
      return refused(
        'noSuccessor',
        'the leader must hand over before this change, but no other voter is reachable and up to date; to see the reason: kvorum health',
      );
    }
    return refused(
      'handingOver',
      'this change removes the leader, which must hand over its leadership first; try again in a moment',
      successor,
    );
  }

  #leaderRefusal(): MembershipRefused | undefined {
    if (this.#endReason !== undefined) return refused(this.#endReason, 'the node is stopping');
    if (this.#raw.isLeader) return undefined;
    const { leaderId } = this.#raw;
    return refused('notLeader', 'this node is no longer the leader; try again', leaderId === 0 ? undefined : leaderId);
  }

  #transferRefusal(to: number): MembershipRefused | undefined {
    return memberKind(this.#raw.confState(), to) === 'voter'
      ? undefined
      : refused('notVoter', `node ${to} is not a voter; see kvorum members`);
  }

  #settleChanges(isDone: (change: PendingChange) => boolean, result: (change: PendingChange) => ConfChangeResult) {
    const done = this.#changes.filter(isDone);
    if (done.length === 0) return;
    this.#changes = this.#changes.filter((change) => !isDone(change));
    for (const change of done) change.onResult(result(change));
  }

  #settleTransfer(result: TransferResult): void {
    const transfer = this.#transfer;
    this.#transfer = undefined;
    transfer?.onResult(result);
  }
}
