/**
 * Keeps a second process of a node from taking the place of one that still answers. A copy of a data directory has the
 * identity of its original, so only the run id in the hello tells them apart.
 *
 * The process at the address that the cluster has for the node decides, so that all peers choose the same one. Silence
 * admits, because the node may have moved. Nothing is stored, and a refused process is judged anew at each attempt.
 */
import type { Clock } from '../env/env.js';
import type { Hello, Refusal } from './handshake-codec.js';

/** A refused process counts as running for this long after its last attempt, in milliseconds. It makes one every 5 s. */
const REFUSED_MS = 15_000;

/** How to find the process that a node has now. */
export interface RunFinder {
  /** The address that the cluster has for the node. Never one from gossip, which a copy takes part in. */
  registeredAddress(nodeId: number): string | undefined;
  /** The run id of the process with this data directory at the address; undefined if none answers in time. */
  readonly runAt: (address: string, incarnation: string) => Promise<string | undefined>;
}

export interface AdmittedRunsDeps {
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly finder: RunFinder;
  isConnected(nodeId: number): boolean;
  /** Another process of the node is admitted, so the connections with the earlier one have to end. */
  onReplaced(nodeId: number): void;
  /** The cluster has another address for the node than this one, at which a second process runs. */
  onWrongAddress(nodeId: number, address: string): void;
}

/** A process of a node. */
export type Run = Pick<Hello, 'nodeId' | 'incarnation' | 'runId' | 'peerAddress'>;

/** One per transport. */
export class AdmittedRuns {
  readonly #deps: AdmittedRunsDeps;
  /** The latest of each node. */
  readonly #admitted = new Map<number, Run>();
  readonly #refused = new Map<number, Run & { readonly refusal: Refusal; readonly atMs: number }>();
  /** By node and run id: the connections of one process share a question. */
  readonly #asking = new Map<string, Promise<Refusal | undefined>>();

  constructor(deps: AdmittedRunsDeps) {
    this.#deps = deps;
  }

  /** Undefined admits the process. One that restarts at its address is admitted without a question. */
  check(run: Run): Promise<Refusal | undefined> {
    const { nodeId, runId, peerAddress } = run;
    if (this.#admitted.get(nodeId)?.runId === runId) return Promise.resolve(undefined);
    const registered = this.#deps.finder.registeredAddress(nodeId);
    const hasMoved = peerAddress !== '' && peerAddress !== registered;
    if (!hasMoved && !this.#deps.isConnected(nodeId) && this.lastRefusal(run) === undefined) {
      this.#admit(run);
      return Promise.resolve(undefined);
    }
    const key = `${nodeId} ${runId}`;
    const asking = this.#asking.get(key) ?? this.#ask(run, registered).finally(() => this.#asking.delete(key));
    this.#asking.set(key, asking);
    return asking;
  }

  /** Undefined unless the last check of this process has refused it. */
  lastRefusal({ nodeId, runId }: Run): Refusal | undefined {
    const refused = this.#refused.get(nodeId);
    return refused?.runId === runId ? refused.refusal : undefined;
  }

  /** Second processes that keep trying to connect. */
  refused(): readonly Run[] {
    return [...this.#refused.values()].filter(({ atMs }) => this.#deps.clock.nowMs() - atMs < REFUSED_MS);
  }

  /** The node is no longer a peer. */
  forget(nodeId: number): void {
    this.#admitted.delete(nodeId);
    this.#refused.delete(nodeId);
  }

  async #ask(run: Run, registered: string | undefined): Promise<Refusal | undefined> {
    const { nodeId, incarnation, runId, peerAddress } = run;
    // A node that has just moved may not be registered at its new address yet.
    const addresses = new Set([registered, this.#admitted.get(nodeId)?.peerAddress].flatMap((at) => at || []));
    const ask = async (address: string) => ({ address, found: await this.#deps.finder.runAt(address, incarnation) });
    const answer = (await Promise.all([...addresses].map(ask))).find(({ found }) => found !== undefined);
    if (answer === undefined || answer.found === runId) {
      this.#admit(run);
      return undefined;
    }
    const message = `node ${nodeId} already runs at ${answer.address}, so a second process with a copy of its data directory is refused. Stop that process, and never start a node from the copy`;
    const refusal: Refusal = { reason: 'secondProcess', message };
    this.#refused.set(nodeId, { ...run, refusal, atMs: this.#deps.clock.nowMs() });
    if (peerAddress !== answer.address) this.#deps.onWrongAddress(nodeId, peerAddress);
    return refusal;
  }

  #admit(run: Run): void {
    const earlier = this.#admitted.get(run.nodeId);
    this.#admitted.set(run.nodeId, run);
    if (this.lastRefusal(run) !== undefined) this.#refused.delete(run.nodeId);
    if (earlier !== undefined && earlier.runId !== run.runId) this.#deps.onReplaced(run.nodeId);
  }
}
