/** Proposes the membership steps of one shard, and logs their results. */
import { type ConfChange, LEAVE_JOINT } from '@kvorum/core/raft/confchange/conf-change.js';
import type { Log } from '../env/env.js';
import type { ConfChangeResult, MembershipRefusal } from '../shard/configuration/membership.js';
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

export class StepProposer {
  readonly #log: Log;
  readonly #shard: number;
  readonly #requests: Pick<ShardRequests, 'changeMembership'>;
  readonly #timeoutMs: number;
  #lastRefusal = '';

  constructor(log: Log, shard: number, requests: Pick<ShardRequests, 'changeMembership'>, timeoutMs: number) {
    this.#log = log;
    this.#shard = shard;
    this.#requests = requests;
    this.#timeoutMs = timeoutMs;
  }

  /** Proposes the step during the call. Resolves with true if it was applied. */
  async propose(step: MembershipStep): Promise<boolean> {
    const result = await this.#requests.changeMembership(changeOf(step), this.#timeoutMs);
    this.#logResult(step, result);
    return result.kind === 'applied';
  }

  #logResult({ reason, changes }: MembershipStep, result: ConfChangeResult): void {
    const log = this.#log;
    const fields = {
      shard: this.#shard,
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
