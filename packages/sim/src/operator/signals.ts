/** What an operator can see of a cluster: `/readyz`, `can-stop` and `health`. */
import type { ClusterHealth } from '@kvorum/server/internal/membership/cluster-service.js';
import { infoOf } from '@kvorum/server/internal/node/server.js';
import type { Machine } from '../machine/machine.js';
import type { NodeCalls } from '../rights/node-calls.js';
import type { Script } from '../script.js';
import type { EventQueue } from '../world/event-queue.js';
import { WAIT_MS_MAX } from './operator-knobs.js';

const ASK_EVERY_MS = 300;
const PROBE_TIMEOUT_MS = 1_000;

/** Why a state is not reached; undefined if it is. */
type Missing = () => Promise<string | undefined> | string | undefined;

/**
 * The warnings, except those that a healthy simulated cluster can have. Its network has no TLS, of which a cluster with
 * rights warns. Spikes, and a hang a few minutes ago, can make 1% of a node's syncs slow.
 */
export function warningsOf(
  { problems }: Pick<ClusterHealth, 'problems'>,
  machines: readonly Machine[],
): readonly string[] {
  const isSlow = (id: number | undefined): boolean =>
    machines.some(({ nodeId, diskLatency }) => nodeId === id && diskLatency.hasSlowSyncs);
  return problems
    .filter(({ code, nodeId }) => code !== 'NO_TLS' && !(code === 'SLOW_DISK' && isSlow(nodeId)))
    .map(({ message }) => message);
}

export class Signals {
  readonly #calls: NodeCalls;
  readonly #queue: EventQueue;
  readonly #script: Script;

  constructor(calls: NodeCalls, queue: EventQueue, script: Script) {
    this.#calls = calls;
    this.#queue = queue;
    this.#script = script;
  }

  /** Undefined if the node that was asked gave no answer. */
  async health(at?: Machine): Promise<ClusterHealth | undefined> {
    return (await this.#calls.call('health', ({ node }) => node.cluster.health(), at)).value;
  }

  async whyNotReady(machines: readonly Machine[]): Promise<string | undefined> {
    const answers = await Promise.all(
      machines.map((at) => this.#calls.call('readyz', ({ node }) => infoOf(node).checkReady(PROBE_TIMEOUT_MS), at)),
    );
    return answers.find(({ problem }) => problem !== undefined)?.problem;
  }

  async whyNotStop(machines: readonly Machine[], erase: boolean, at?: Machine): Promise<string | undefined> {
    const nodes = machines.map(({ nodeId }) => nodeId);
    const { value, problem } = await this.#calls.call(
      `can-stop ${nodes.join(' ')}`,
      ({ node }) => node.cluster.canStop({ nodes, erase }),
      at,
    );
    return value?.canStop === false ? value.summary : problem;
  }

  /** Resolves with what is still missing after `withinMs`. */
  async waitFor(missing: Missing, withinMs: number): Promise<string | undefined> {
    const limitMs = this.#queue.nowMs + withinMs;
    for (;;) {
      const why = await missing();
      if (why === undefined || this.#queue.nowMs > limitMs) return why;
      await this.#calls.sleep(ASK_EVERY_MS);
    }
  }

  /** Ends the run if it takes too long. */
  async reach(checker: string, missing: Missing, withinMs = WAIT_MS_MAX): Promise<void> {
    const why = await this.waitFor(missing, withinMs);
    if (why !== undefined) this.#script.end(checker, why);
  }
}
