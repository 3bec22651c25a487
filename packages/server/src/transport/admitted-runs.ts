/**
 * Keeps a second process of a node from taking the place of one that still answers. A copy of a data directory has the
 * identity of its original, so only the run id in the hello tells them apart.
 *
 * The process at the address that the cluster has for the node decides, so that all peers choose the same one. Silence
 * admits, because the node may have moved. The exception is a process that gives that very address, and was refused:
 * it has not moved, so it must answer there itself. Nothing is stored on disk.
 *
 * So a copy with its original's address can get in after it or this node restarts, if the original is stopped, or
 * connecting to it takes more than 100 ms. If the old address of a node that has moved is silent, its start and its
 * first connections take up to a second longer.
 */
import type { Clock } from '../env/env.js';
import type { Hello, Refusal } from './handshake-codec.js';

/** A refused process counts as running for this long after its last attempt, in milliseconds. It makes one every 5 s. */
const REFUSED_MS = 15_000;
/** Refused processes that are remembered of each node. A copy that restarts is a new one each time. */
const REFUSED_MAX = 8;

/** How to find the process that a node has now. */
export interface RunFinder {
  /** The address that the cluster has for the node. Never one from gossip, which a copy takes part in. */
  registeredAddress(nodeId: number): string | undefined;
  /**
   * The run id of the process with this data directory at the address; undefined if none answers in time.
   * @param isRoutine every start causes this question, so it must not wait long for a connection
   */
  readonly runAt: (address: string, incarnation: string, isRoutine?: boolean) => Promise<string | undefined>;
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

type RefusedRun = Run & { readonly refusal: Refusal; readonly atMs: number };

/** One per transport. */
export class AdmittedRuns {
  readonly #deps: AdmittedRunsDeps;
  /** The latest of each node. */
  readonly #admitted = new Map<number, Run>();
  /** By node, the latest attempt last. */
  readonly #refused = new Map<number, readonly RefusedRun[]>();
  /** By node and run id: the connections of one process share a question. */
  readonly #asking = new Map<string, Promise<Refusal | undefined>>();

  constructor(deps: AdmittedRunsDeps) {
    this.#deps = deps;
  }

  /**
   * Undefined admits the process.
   * @param isDialed this node has opened the connection, so the process is at the address that it gives
   */
  check(run: Run, isDialed = false): Promise<Refusal | undefined> {
    const { nodeId, runId, peerAddress } = run;
    if (this.#admitted.get(nodeId)?.runId === runId) return Promise.resolve(undefined);
    const registered = this.#deps.finder.registeredAddress(nodeId);
    const hasMoved = peerAddress !== registered;
    const isRoutine = !hasMoved && !this.#deps.isConnected(nodeId) && this.lastRefusal(run) === undefined;
    if (isRoutine && isDialed) {
      this.#admit(run);
      return Promise.resolve(undefined);
    }
    const key = `${nodeId} ${runId}`;
    return this.#asking.getOrInsertComputed(key, () =>
      this.#ask(run, registered, isRoutine).finally(() => this.#asking.delete(key)),
    );
  }

  /** Undefined unless the last check of this process has refused it. */
  lastRefusal({ nodeId, runId }: Run): Refusal | undefined {
    return this.#refused.get(nodeId)?.find((refused) => refused.runId === runId)?.refusal;
  }

  /** Second processes that keep trying to connect, one for each node and address. */
  refused(): readonly Run[] {
    const recent = [...this.#refused.values()]
      .flat()
      .filter(({ atMs }) => this.#deps.clock.nowMs() - atMs < REFUSED_MS);
    return [...new Map(recent.map((run) => [`${run.nodeId} ${run.peerAddress}`, run])).values()];
  }

  /** The node is no longer a peer. */
  forget(nodeId: number): void {
    this.#admitted.delete(nodeId);
    this.#refused.delete(nodeId);
  }

  async #ask(run: Run, registered: string | undefined, isRoutine: boolean): Promise<Refusal | undefined> {
    const { nodeId, incarnation, runId, peerAddress } = run;
    const { finder } = this.#deps;
    // A node that has just moved may not be registered at its new address yet.
    const addresses = new Set([registered, this.#admitted.get(nodeId)?.peerAddress].flatMap((at) => at || []));
    const ask = async (address: string) => ({ address, found: await finder.runAt(address, incarnation, isRoutine) });
    const answer = (await Promise.all([...addresses].map(ask))).find(({ found }) => found !== undefined);
    if (answer === undefined && peerAddress === registered && this.lastRefusal(run) !== undefined)
      return this.#refuse(run, `has run at ${peerAddress} beside this process`);
    if (answer === undefined || answer.found === runId) {
      this.#admit(run);
      return undefined;
    }
    if (peerAddress !== answer.address) this.#deps.onWrongAddress(nodeId, peerAddress);
    return this.#refuse(run, `already runs at ${answer.address}`);
  }

  #refuse(run: Run, why: string): Refusal {
    const message = `node ${run.nodeId} ${why}, so a second process with a copy of its data directory is refused. Stop that process, and never start a node from the copy`;
    const refusal: Refusal = { reason: 'secondProcess', message };
    const refused = [...this.#refusedBeside(run), { ...run, refusal, atMs: this.#deps.clock.nowMs() }];
    this.#refused.set(run.nodeId, refused.slice(-REFUSED_MAX));
    return refusal;
  }

  #admit(run: Run): void {
    const earlier = this.#admitted.get(run.nodeId);
    this.#admitted.set(run.nodeId, run);
    this.#refused.set(run.nodeId, this.#refusedBeside(run));
    if (earlier !== undefined && earlier.runId !== run.runId) this.#deps.onReplaced(run.nodeId);
  }

  #refusedBeside({ nodeId, runId }: Run): readonly RefusedRun[] {
    return this.#refused.get(nodeId)?.filter((refused) => refused.runId !== runId) ?? [];
  }
}
