/**
 * One replica's part in comparing states. Data in, data out: the replica reports what it applied and received, and
 * carries out the result.
 *
 * Reports are facts about committed entries, so any leader can collect them. After a change of leader or a reconnect,
 * the newest reports are sent again, and a leader judges an index again with each report.
 */
import type { StateHashes } from '@kvorum/core/kv/meta.js';
import type { JointConfig } from '@kvorum/core/raft/quorum/joint.js';
import type { NodeId } from '@kvorum/core/raft/types.js';
import type { Accusation, ComparisonMessage } from '../../transport/comparison-codec.js';
import { judge, type Verdict } from './verdict.js';

/** Comparisons that are remembered: own reports on every replica, all reports on a leader. */
export const COMPARISONS_KEPT = 8;

/** The present state of the replica. */
export interface ComparisonView {
  readonly nodeId: NodeId;
  /** Undefined if unknown. */
  readonly leader: NodeId | undefined;
  readonly isLeader: boolean;
  readonly voters: JointConfig;
}

/** Actions, in this order. */
export type ComparisonOutput =
  | { readonly kind: 'send'; readonly to: NodeId; readonly message: ComparisonMessage }
  /** A quorum has the same state at this index; reported once for each. */
  | { readonly kind: 'equal'; readonly index: number }
  /** Replicas differ, and it is unclear which are right; reported once for each index. */
  | { readonly kind: 'differs'; readonly index: number }
  /** This replica must stop serving. `suspects` are all that must. */
  | {
      readonly kind: 'stop';
      readonly index: number;
      readonly accusation: Accusation;
      readonly suspects: readonly NodeId[];
    };

interface Collected {
  readonly reports: Map<NodeId, StateHashes>;
  announced: 'open' | 'differs' | 'equal';
}

/** One per replica. Memory is bounded. */
export class StateComparer {
  /** Own reports, oldest first. */
  #own: readonly StateHashes[] = [];
  /** On a leader: reports by index. */
  readonly #collected = new Map<number, Collected>();
  /** On a leader: its last result for each replica. */
  readonly #judged = new Map<NodeId, { readonly index: number; readonly isWrong: boolean }>();
  readonly #view: () => ComparisonView;

  constructor(view: () => ComparisonView) {
    this.#view = view;
  }

  /** This replica has applied a comparison entry; these are its hashes right after it. */
  applied(hashes: StateHashes): ComparisonOutput[] {
    this.#own = [...this.#own, hashes].slice(-COMPARISONS_KEPT);
    const view = this.#view();
    if (view.isLeader) return this.#collect(view, view.nodeId, hashes);
    return this.#reportsTo(view, [hashes]);
  }

  /** Another replica sent its hashes, or a leader its verdict. */
  received(from: NodeId, { hashes, accusation }: ComparisonMessage): ComparisonOutput[] {
    const view = this.#view();
    if (accusation === undefined) return view.isLeader ? this.#collect(view, from, hashes) : [];
    const isMine = this.#own.some((reported) => areSame(reported, hashes));
    if (!isMine) return [];
    return [{ kind: 'stop', index: hashes.appliedIndex, accusation, suspects: [view.nodeId] }];
  }

  /**
   * Whether this leader found the replica corrupt, and no correct state of it since. Without a majority, nobody is
   * known to be wrong.
   */
  isAccused(node: NodeId): boolean {
    return this.#judged.get(node)?.isWrong === true;
  }

  /** Whether this leader saw that the replica has the state of a quorum, at this index or later. */
  isConfirmed(node: NodeId, sinceIndex: number): boolean {
    const judged = this.#judged.get(node);
    return judged?.isWrong === false && judged.index >= sinceIndex;
  }

  /** Whether the newest result, at this index or later, is that replicas differ and it is unclear which are right. */
  isUndecided(sinceIndex: number): boolean {
    const results = [...this.#collected].filter(
      ([index, { announced }]) => index >= sinceIndex && announced !== 'open',
    );
    return results.sort(([a], [b]) => b - a)[0]?.[1].announced === 'differs';
  }

  /** The leader, or this replica's role, has changed. */
  leaderChanged(): ComparisonOutput[] {
    this.#collected.clear();
    this.#judged.clear();
    const view = this.#view();
    if (view.isLeader) return this.#own.flatMap((hashes) => this.#collect(view, view.nodeId, hashes));
    return this.#reportsTo(view, this.#own);
  }

  /** The node has connected; earlier messages may be lost. */
  connected(node: NodeId): ComparisonOutput[] {
    const view = this.#view();
    return node === view.leader ? this.#reportsTo(view, this.#own) : [];
  }

  /** The reported state is being replaced: verdicts on it no longer count. */
  forgetOwn(): void {
    this.#own = [];
  }

  #reportsTo({ leader, isLeader }: ComparisonView, reports: readonly StateHashes[]): ComparisonOutput[] {
    if (leader === undefined || isLeader) return [];
    return reports.map((hashes) => ({ kind: 'send', to: leader, message: { hashes, accusation: undefined } }));
  }

  #collect(view: ComparisonView, from: NodeId, hashes: StateHashes): ComparisonOutput[] {
    const index = hashes.appliedIndex;
    const collected = this.#at(index);
    if (collected === undefined) return [];
    collected.reports.set(from, hashes);
    const verdict = judge(collected.reports, view.voters);
    this.#remember(index, collected.reports, verdict);
    const outputs: ComparisonOutput[] = [];
    if (verdict.state !== 'open' && verdict.state !== collected.announced) {
      collected.announced = verdict.state;
      outputs.push({ kind: verdict.state, index });
    }
    // Others first, because a leader that has stopped sends nothing any more.
    for (const [node, accusation] of verdict.accused) {
      const reported = collected.reports.get(node);
      if (node === view.nodeId || reported === undefined) continue;
      outputs.push({ kind: 'send', to: node, message: { hashes: reported, accusation } });
    }
    const accusation = verdict.accused.get(view.nodeId);
    const suspects = [...verdict.accused.keys()];
    if (accusation !== undefined) outputs.push({ kind: 'stop', index, accusation, suspects });
    return outputs;
  }

  #remember(index: number, reports: ReadonlyMap<NodeId, StateHashes>, { state, accused }: Verdict): void {
    for (const [node, { isCompacting }] of reports) {
      const accusation = accused.get(node);
      const isWrong = accusation?.cause === 'minority';
      const isSound = state === 'equal' && accusation === undefined && !isCompacting;
      if ((isWrong || isSound) && index >= (this.#judged.get(node)?.index ?? 0))
        this.#judged.set(node, { index, isWrong });
    }
  }

  /** The reports at an index; undefined if it is older than all remembered ones. */
  #at(index: number): Collected | undefined {
    const known = this.#collected.get(index);
    if (known !== undefined) return known;
    if (this.#collected.size >= COMPARISONS_KEPT) {
      const oldest = Math.min(...this.#collected.keys());
      if (index < oldest) return undefined;
      this.#collected.delete(oldest);
    }
    const fresh: Collected = { reports: new Map(), announced: 'open' };
    this.#collected.set(index, fresh);
    return fresh;
  }
}

function areSame(one: StateHashes, other: StateHashes): boolean {
  return (
    one.appliedIndex === other.appliedIndex &&
    one.appliedTerm === other.appliedTerm &&
    one.currentRevision === other.currentRevision &&
    one.compactRevision === other.compactRevision &&
    one.isCompacting === other.isCompacting &&
    one.chainHash.low === other.chainHash.low &&
    one.chainHash.high === other.chainHash.high &&
    one.contentHash.low === other.contentHash.low &&
    one.contentHash.high === other.contentHash.high
  );
}
