/**
 * Decides which of the replicas that reported their hashes at one applied index are corrupt. Pure.
 *
 * There are two comparisons. Chain hash, revision and compactRevision depend only on the log, so they are always
 * compared. The content hash also depends on the progress of physical compaction, so it is compared only between
 * replicas that agree on the first and have finished compacting.
 *
 * A value is right if a quorum of the voters has it, in both halves of a joint configuration. While a quorum is still
 * possible, nobody is accused. When it no longer is, nobody is known to be right, and all are in doubt.
 */
import type { StateHashes } from '@kvorum/core/kv/meta.js';
import { hashText } from '@kvorum/core/kv/state-hash.js';
import { type JointConfig, jointVoteResult } from '@kvorum/core/raft/quorum/joint.js';
import type { VoteResult } from '@kvorum/core/raft/quorum/majority.js';
import type { NodeId } from '@kvorum/core/raft/types.js';
import type { Accusation } from '../../transport/comparison-codec.js';

/** The result for one index. */
export interface Verdict {
  /**
   * `equal`: a quorum agrees on everything that could be compared. `differs`: replicas differ, and it is unclear which
   * are right.
   */
  readonly state: 'open' | 'differs' | 'equal';
  /** Replicas that must stop serving. */
  readonly accused: ReadonlyMap<NodeId, Accusation>;
}

/** Judges the reports of one index. */
export function judge(reports: ReadonlyMap<NodeId, StateHashes>, voters: JointConfig): Verdict {
  const facts = new Map([...reports].map(([node, hashes]) => [node, factsOf(hashes)]));
  const right = contest(facts, voters);
  if (typeof right !== 'object') return unsettled(right, facts, 'log');
  const accused = accuse(facts, right.value, 'log');
  const contents = new Map<NodeId, string>();
  for (const [node, hashes] of reports) {
    // A corrupt replica gets a unique content, which cannot win.
    if (accused.has(node)) contents.set(node, `accused ${node}`);
    else if (!hashes.isCompacting) contents.set(node, hashText(hashes.contentHash));
  }
  const rightContent = contest(contents, voters);
  if (typeof rightContent !== 'object') {
    const { state, accused: inDoubt } = unsettled(rightContent, contents, 'content');
    return { state, accused: new Map([...inDoubt, ...accused]) };
  }
  return { state: 'equal', accused: new Map([...accuse(contents, rightContent.value, 'content'), ...accused]) };
}

/** The value that a quorum has; `open` while some value may still get one, otherwise `none`. */
function contest(
  values: ReadonlyMap<NodeId, string>,
  voters: JointConfig,
): { readonly value: string } | 'open' | 'none' {
  const voteFor = (value: string | undefined): VoteResult =>
    jointVoteResult(voters, {
      vote: (node) => (values.has(node) ? values.get(node) === value : undefined),
    });
  for (const value of new Set(values.values())) if (voteFor(value) === 'won') return { value };
  // Replicas without a report may all have a value that nobody has reported yet.
  const candidates = [undefined, ...new Set(values.values())];
  return candidates.some((value) => voteFor(value) === 'pending') ? 'open' : 'none';
}

function unsettled(
  outcome: 'open' | 'none',
  values: ReadonlyMap<NodeId, string>,
  differsIn: Accusation['differsIn'],
): Verdict {
  const differ = new Set(values.values()).size > 1;
  if (outcome === 'open') return { state: differ ? 'differs' : 'open', accused: new Map() };
  return {
    state: 'differs',
    accused: new Map([...values.keys()].map((node) => [node, { cause: 'noMajority', differsIn }])),
  };
}

function accuse(
  values: ReadonlyMap<NodeId, string>,
  right: string,
  differsIn: Accusation['differsIn'],
): Map<NodeId, Accusation> {
  const wrong = [...values].filter(([, value]) => value !== right);
  return new Map(wrong.map(([node]) => [node, { cause: 'minority', differsIn }]));
}

function factsOf({ appliedTerm, currentRevision, compactRevision, chainHash }: StateHashes): string {
  return `${appliedTerm} ${currentRevision} ${compactRevision} ${hashText(chainHash)}`;
}
