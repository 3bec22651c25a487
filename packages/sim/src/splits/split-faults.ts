/** Faults that wait for a step of a split. They hit the node that has reached it, or any other. */
import { SYSTEM_SHARD } from '@kvorum/server/internal/registry/placement.js';
import { clientFaults } from '../faults/client-faults.js';
import type { FaultyCluster } from '../faults/cluster-faults.js';
import { bothWays, cutForAWhile } from '../faults/network-faults.js';
import type { LateMessages } from '../keyspaces/late-messages.js';
import type { Machine } from '../machine/machine.js';
import { RESERVE_BYTES } from '../operator/operator-knobs.js';
import { chance, pick, spread } from '../world/chance.js';
import { type Reached, type SplitStep, splitSteps } from './split-steps.js';

export interface SplitFaultsDeps {
  readonly cluster: FaultyCluster;
  readonly late: LateMessages;
  readonly changeReplicas: () => void;
}

type Strike = (deps: SplitFaultsDeps, machine: Machine, parent: number) => unknown;

const strikes: Readonly<Record<string, Strike>> = {
  'power cut of all': ({ cluster }) => cluster.machines.map((machine) => cutPower(cluster, machine)),
  kill({ cluster }, machine) {
    machine.kill();
    cluster.startLater(machine);
  },
  death({ cluster }, machine) {
    machine.cutPower();
    cluster.later(spread(cluster.random, 2_000, 10_000), () => cluster.start(machine));
  },
  isolation({ cluster }, { name }) {
    const others = cluster.machines.flatMap((other) => (other.name === name ? [] : other.name));
    cutForAWhile(cluster, bothWays([name], others), 2 * cluster.duration());
  },
  pause: ({ cluster }, { processor }) => processor?.isPaused === false && processor.pause(cluster.duration()),
  'stalled store'({ cluster }, { diskLatency }) {
    diskLatency.storeStalledUntilMs = cluster.queue.nowMs + cluster.duration();
  },
  'full disk'({ cluster }, machine) {
    machine.leaveFree(Math.round(RESERVE_BYTES * spread(cluster.random, 0.05, 0.9)));
    cluster.later(2 * cluster.duration(), () => machine.setCapacity(undefined));
  },
  'parent unheard': ({ late }, machine, parent) => late.deafen(machine, parent),
  'registry unheard': ({ late }, machine) => late.deafen(machine, SYSTEM_SHARD),
  'registry stopped': ({ cluster, late }) => cluster.machines.map((machine) => late.deafen(machine, SYSTEM_SHARD)),
  'answers lost': ({ cluster }) => clientFaults.clientAnswersLost(cluster),
  move: ({ changeReplicas }) => changeReplicas(),
};

/** The probability that the start of one node's copy adds a fault, and the share of power cuts at the step itself. */
const FAULT_SHARE = 0.5;
const POWER_CUT_SHARE = 0.35;

/** Returns the listener for the steps. */
export function aimFaults(deps: SplitFaultsDeps): (reached: Reached) => void {
  const { cluster } = deps;
  const { random, machines } = cluster;
  const awaited = new Set<SplitStep>();
  return ({ step, machine, parent }) => {
    if (step === 'start' && chance(random, FAULT_SHARE)) awaited.add(pick(random, splitSteps));
    // Not always the first node that gets there.
    if (chance(random, 0.3) || !awaited.delete(step)) return;
    cluster.log(`${machine.name} is at "${step}" of the split of shard ${parent}`);
    if (chance(random, POWER_CUT_SHARE)) {
      cluster.count(`split: power cut at ${step}`);
      return cutPower(cluster, machine);
    }
    const [kind, strike] = pick(random, Object.entries(strikes));
    const target = pick(random, [machine, ...machines]);
    cluster.log(`fault ${kind} at ${target.name}`);
    cluster.count(`split: ${kind}`);
    strike(deps, target, parent);
  };
}

function cutPower(cluster: FaultyCluster, machine: Machine): void {
  machine.cutPower();
  cluster.startLater(machine);
}
