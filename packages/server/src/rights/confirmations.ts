/** Finds out which nodes have applied a change of the rights: both ends of the call between nodes. */
import type { Clock } from '../env/env.js';
import { rightsCall } from '../membership/calls/call-table.js';
import { type AnswerCall, answerCall, type CallDefinition } from '../membership/calls/peer-calls.js';
import type { NodeRow } from '../registry/registry.js';
import { PeerCallError } from '../transport/calls/peer-call-error.js';
import type { LocalRights } from './local-rights.js';

/** How long a node waits for the change before it answers. */
const ANSWER_MS = 1_000;
/** After a call that did not confirm it. */
const PAUSE_MS = 50;

export interface ConfirmationDeps {
  readonly clock: Clock;
  readonly nodeId: number;
  readonly incarnation: string;
  readonly call: <Request, Answer>(
    nodeId: number,
    call: CallDefinition<Request, Answer>,
    request: NoInfer<Request>,
    timeoutMs: number,
  ) => Promise<Answer>;
  /** Saves what the system shard has applied, so that it is there after a crash. False if that is not possible now. */
  readonly save: () => Promise<boolean>;
  /** This node's ports that other machines can reach without TLS. */
  readonly plainPorts: readonly string[];
  /** The node's option. With it, those ports are no obstacle. */
  readonly trustNetwork: boolean;
}

interface Question {
  readonly revision: number;
  readonly mustSave: boolean;
}

export interface Confirmation {
  /** Of the rights that the node has. */
  readonly revision: number;
  readonly plainPorts: readonly string[];
}

type Member = Pick<NodeRow, 'nodeId' | 'incarnation'>;

export class Confirmations {
  readonly #deps: ConfirmationDeps;
  readonly #local: LocalRights;
  /** By node. Changes share a call, so that their number does not matter. */
  readonly #running = new Map<number, Promise<Confirmation | undefined>>();

  constructor(deps: ConfirmationDeps, local: LocalRights) {
    this.#deps = deps;
    this.#local = local;
  }

  answer(): [string, AnswerCall] {
    return answerCall(rightsCall, (request) => {
      if (request.incarnation === this.#deps.incarnation) return this.#confirm(request);
      throw new PeerCallError('UNREACHABLE', 'another node has this address', true);
    });
  }

  /** Undefined if the node has not confirmed that revision by `untilMs`, and never before then, unless this one stops. */
  async from(member: Member, question: Question, untilMs: number): Promise<Confirmation | undefined> {
    const { clock } = this.#deps;
    while (!this.#local.isClosed && clock.nowMs() < untilMs) {
      const timeoutMs = untilMs - clock.nowMs();
      const answer = await (question.mustSave
        ? this.#ask(member, question, timeoutMs)
        : this.#askShared(member, timeoutMs));
      if (answer !== undefined && answer.revision >= question.revision) return answer;
      if (answer === undefined) await this.#local.until(() => false, Math.min(PAUSE_MS, untilMs - clock.nowMs()));
    }
    return undefined;
  }

  #askShared(member: Member, timeoutMs: number): Promise<Confirmation | undefined> {
    const { nodeId } = member;
    const question = { revision: this.#local.applied.revision, mustSave: false };
    return this.#running.getOrInsertComputed(nodeId, () =>
      this.#ask(member, question, timeoutMs).finally(() => this.#running.delete(nodeId)),
    );
  }

  async #ask({ nodeId, incarnation }: Member, question: Question, timeoutMs: number) {
    try {
      if (nodeId === this.#deps.nodeId) return await this.#confirm(question);
      return await this.#deps.call(nodeId, rightsCall, { incarnation, ...question }, Math.ceil(timeoutMs));
    } catch (error) {
      if (error instanceof PeerCallError) return undefined;
      throw error;
    }
  }

  async #confirm({ revision: wanted, mustSave }: Question): Promise<Confirmation> {
    const { save, trustNetwork } = this.#deps;
    const plainPorts = trustNetwork ? [] : this.#deps.plainPorts;
    const isApplied = await this.#local.until(() => this.#local.applied.revision >= wanted, ANSWER_MS);
    const { revision } = this.#local.applied;
    if (isApplied && (!mustSave || (await save()))) return { revision, plainPorts };
    throw new PeerCallError('UNREACHABLE', 'the node does not have the change yet', true);
  }
}
