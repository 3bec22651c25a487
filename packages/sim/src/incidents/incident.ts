/** One incident: the steps that its plan can take, and what it can demand of the cluster. */
import type { Random } from '@kvorum/server/internal/env/env.js';
import type { Failpoint } from '@kvorum/server/internal/env/failpoints.js';
import { isPlaced } from '@kvorum/server/internal/registry/placement.js';
import type { Knobs } from '../knobs.js';
import type { Machine } from '../machine/machine.js';
import type { Operator } from '../operator/operator.js';
import type { OperatorChecks } from '../operator/operator-checks.js';
import type { Signals } from '../operator/signals.js';
import type { Writes } from '../operator/writes.js';
import type { NodeCalls } from '../rights/node-calls.js';
import type { Script } from '../script.js';
import type { ClusterEvents, SimCluster } from '../sim-cluster.js';
import { pick, shuffled } from '../world/chance.js';
import type { Tally } from '../world/tally.js';

/** Time for elections, and for a leader to hand over. It is shorter than what repairs get. */
const SERVES_WITHIN_MS = 45_000;

const ignore = (): void => undefined;
const unwatched: ClusterEvents = {
  ...{ onLogged: ignore, onUp: ignore, onFailed: ignore, onRole: ignore },
  ...{ onFailpoint: ignore, onCut: ignore, onReadBack: ignore },
};

export interface IncidentDeps {
  readonly cluster: SimCluster;
  readonly knobs: Knobs;
  readonly script: Script;
  readonly calls: NodeCalls;
  readonly signals: Signals;
  readonly writes: Writes;
  readonly operator: Operator;
  readonly checks: OperatorChecks;
  readonly random: Random;
  readonly counts: Tally;
  readonly faults: Tally;
  /** A machine loses its power once at its failpoint, and starts again. */
  readonly powerCuts: Map<Machine, Failpoint>;
  /** Ends the run unless the cluster becomes healthy, with all replicas in their places, and nothing else is missing. */
  readonly settle: (missing?: () => Promise<string | undefined>) => Promise<void>;
}

export class Incident {
  readonly deps: IncidentDeps;
  readonly members: readonly Machine[];
  readonly #nodeIds: readonly number[];

  constructor(deps: IncidentDeps) {
    this.deps = deps;
    this.members = deps.operator.members;
    this.#nodeIds = this.members.map(({ nodeId }) => nodeId);
  }

  /** Checkers do not look into it, and its node may end for any reason. */
  addMachine(): Machine {
    return this.deps.cluster.addMachine(unwatched);
  }

  /** One of the placed shards. */
  pickShard(): number {
    const { checks, random } = this.deps;
    return pick(random, [...checks.registry.placement.shards.keys()].filter(isPlaced));
  }

  /** In a random order. */
  votersOf(shard: number): readonly Machine[] {
    const { checks, random } = this.deps;
    const voters = checks.majorities.votersOf(shard);
    return shuffled(random, this.members).filter(({ nodeId }) => voters.includes(nodeId));
  }

  /** Each shard takes a user's write through some node. */
  async expectServing(withinMs = SERVES_WITHIN_MS): Promise<void> {
    const { calls, random, signals, writes } = this.deps;
    const serving = writes.places.map((place) => {
      const atAnyNode = async (): Promise<string | undefined> => {
        const told = await Promise.all(shuffled(random, calls.up).map((at) => writes.writeAsUser(place, at)));
        return told.some(({ code }) => code === 'ok') ? undefined : told.map(({ problem }) => problem).join('; ');
      };
      return signals.reach('shards serve', atAnyNode, withinMs);
    });
    await Promise.all(serving);
  }

  /** No node was removed or replaced since the incident began. */
  expectSameNodes(): void {
    const { checks, script } = this.deps;
    this.members.forEach(({ name, nodeId }, at) => {
      if (nodeId !== this.#nodeIds[at] || checks.registry.nodes.get(nodeId)?.state !== 'active')
        script.end('nodes keep their places', `${name} was node ${this.#nodeIds[at]}, which is no member any more`);
    });
  }

  /** Starts the nodes in a random order, within this time. */
  async start(machines: readonly Machine[], withinMs = 0): Promise<void> {
    const { random, signals } = this.deps;
    const starts = shuffled(random, machines).map(async (machine) => {
      await this.sleep(random.float() * withinMs);
      machine.start();
      await signals.reach('nodes become ready', () => (machine.isUp ? undefined : `${machine.name} does not start`));
    });
    await Promise.all(starts);
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.deps.cluster.queue.after(ms, resolve));
  }

  log(what: string, machines: readonly Machine[]): void {
    this.deps.cluster.log.add('--', `${what} ${namesOf(machines)}`);
  }
}

export function namesOf(machines: readonly Machine[]): string {
  return machines.map(({ name, nodeId }) => `${name} (node ${nodeId})`).join(', ');
}
