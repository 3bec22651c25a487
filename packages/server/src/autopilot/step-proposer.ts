/**
 * Proposes the membership steps of one shard, and logs their results. No copy gets a vote before its state was compared
 * with that of the voters: a corrupt copy, or that of a corrupt leader, could outvote the right replicas.
 */
import { type ConfChange, LEAVE_JOINT } from '@kvorum/core/raft/confchange/conf-change.js';
import type { Clock, Log } from '../env/env.js';
import type { ConfChangeResult, MembershipRefusal } from '../shard/configuration/membership.js';
import type { Replica } from '../shard/replica.js';
import type { ShardRequests } from '../shard/shard-requests.js';
import type { MembershipStep } from './plan-step.js';

/** Temporary refusals: the next leader or the next check plans the step again. */
const passing: ReadonlySet<MembershipRefusal> = new Set([
  'notLeader',
  'handingOver',
  'pending',
  'joint',
  'notJoint',
  'superseded',
  'overloaded',
  'stopping',
  'failed',
  'corrupt',
]);

/**
 * How long a comparison counts, in milliseconds. After that even an undecided one is repeated, because the voter that
 * can decide may have skipped it with a snapshot.
 */
const COMPARED_MS_MAX = 30_000;
/**
 * A comparison confirms no replica that is compacting, so it is repeated. The pause doubles from this on: a leader
 * remembers only a few comparisons, and a slow replica must get the time to report on one.
 */
const FIRST_PAUSE_MS = 100;

export interface StepProposerDeps {
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly log: Log;
  readonly replica: Replica;
  readonly requests: Pick<ShardRequests, 'changeMembership'>;
  /** The new voters of the last step have the right state, so that step should be planned again. */
  readonly onCompared: () => void;
}

export class StepProposer {
  readonly #deps: StepProposerDeps;
  readonly #timeoutMs: number;
  #lastRefusal = '';
  /** Only comparisons from this index on count. A learner's last regular one can be many writes ago. */
  #comparing: { readonly fromIndex: number; readonly untilMs: number; nextMs: number; pauseMs: number } | undefined;

  constructor(deps: StepProposerDeps, timeoutMs: number) {
    this.#deps = deps;
    this.#timeoutMs = timeoutMs;
  }

  /** Proposes the step during the call, or the comparison that it needs first. Resolves with true if it was applied. */
  async propose(step: MembershipStep): Promise<boolean> {
    const newVoters = step.changes.flatMap(({ type, nodeId }) => (type === 'addVoter' ? nodeId : []));
    if (newVoters.length > 0 && !this.#confirm(newVoters)) return false;
    this.#comparing = undefined;
    const result = await this.#deps.requests.changeMembership(changeOf(step), this.#timeoutMs);
    this.#logResult(step, result);
    return result.kind === 'applied';
  }

  #confirm(nodeIds: readonly number[]): boolean {
    const { clock, replica, onCompared } = this.#deps;
    const nowMs = clock.nowMs();
    const { comparison, machine } = replica;
    if (this.#comparing === undefined || nowMs >= this.#comparing.untilMs) {
      const fromIndex = (machine?.appliedIndex ?? 0) + 1;
      this.#comparing = { fromIndex, untilMs: nowMs + COMPARED_MS_MAX, nextMs: nowMs, pauseMs: FIRST_PAUSE_MS };
    }
    const comparing = this.#comparing;
    const sinceIndex = Math.max(comparing.fromIndex, replica.membershipStatus().sinceIndex);
    if (comparison.confirm(nodeIds, sinceIndex, onCompared)) return true;
    // If only a missing voter can decide, more entries do not help, and could make it need this leader's snapshot.
    if (nowMs < comparing.nextMs || comparison.isUndecided(sinceIndex)) return false;
    comparing.nextMs = nowMs + comparing.pauseMs;
    comparing.pauseMs *= 2;
    comparison.compareNow();
    return false;
  }

  #logResult({ reason, changes }: MembershipStep, result: ConfChangeResult): void {
    const { log, replica } = this.#deps;
    const fields = {
      shard: replica.shard,
      reason,
      changes: changes.map(({ type, nodeId }) => `${type} ${nodeId}`).join(', '),
    };
    if (result.kind === 'applied') {
      this.#lastRefusal = '';
      log.info(describeStep(changes, 'made', 'removed', 'finished'), fields);
      return;
    }
    const what = `cannot ${describeStep(changes, 'make', 'remove', 'finish')}`;
    if (result.kind === 'unknown' || passing.has(result.reason)) {
      log.debug(`${what} yet`, { ...fields, why: result.reason });
      return;
    }
    if (this.#lastRefusal === result.text) return;
    this.#lastRefusal = result.text;
    log.warn(`${what}: ${result.text}. The cluster keeps trying; if this persists, run kvorum health`, {
      ...fields,
      why: result.text,
    });
  }
}

/** A step in words, with the verbs in the form that the sentence needs. */
function describeStep(changes: MembershipStep['changes'], make: string, remove: string, finish: string): string {
  if (changes.length === 0) return `${finish} the membership change`;
  const parts = changes.map(({ type, nodeId }) =>
    type === 'remove'
      ? `${remove} node ${nodeId}`
      : `${make} node ${nodeId} a ${type === 'addVoter' ? 'voter' : 'learner'}`,
  );
  return parts.join(' and ');
}

function changeOf({ changes, staysJoint }: MembershipStep): ConfChange {
  if (changes.length === 0) return LEAVE_JOINT;
  return { version: 2, transition: staysJoint === true ? 'explicit' : 'auto', changes, context: new Uint8Array(0) };
}
