/** The kinds of simulated run: which knobs select each, which seeds make it, and the class that runs it. */
import { burstKnobs } from './bursts/burst-knobs.js';
import { BurstRun } from './bursts/burst-run.js';
import { distanceKnobs } from './distances/distance-knobs.js';
import { DistanceRun } from './distances/distance-run.js';
import { incidentKnobs } from './incidents/incident-knobs.js';
import { orderKnobs } from './key-order/order-knobs.js';
import { OrderRun } from './key-order/order-run.js';
import { KEYSPACE_SEEDS, keyspaceKnobs } from './keyspaces/keyspace-knobs.js';
import { KeyspaceRun } from './keyspaces/keyspace-run.js';
import type { FixedKnobs } from './knobs.js';
import { operatorKnobs } from './operator/operator-knobs.js';
import { OperatorRun } from './operator/operator-run.js';
import { queueKnobs } from './queues/queue-knobs.js';
import { QueueRun } from './queues/queue-run.js';
import { restoreKnobs } from './restores/restore-knobs.js';
import { RestoreRun } from './restores/restore-run.js';
import { roomKnobs } from './room/room-knobs.js';
import type { RunOptions, RunReport } from './run-report.js';
import { Simulation } from './simulation.js';
import { splitKnobs } from './splits/split-knobs.js';
import { SplitRun } from './splits/split-run.js';
import { troubleKnobs } from './troubles/trouble-knobs.js';

export interface RunKind {
  readonly name: string;
  /** What a dealt run gets. Any value above 0 selects the kind, too. */
  readonly knobs: FixedKnobs;
  /** The seeds that make such a run: those that leave this remainder when divided by `oneIn`. */
  readonly seeds: { readonly oneIn: number; readonly remainder: number };
  readonly Run: new (seed: number, options: RunOptions) => { run(): Promise<RunReport> };
}

/** If knobs select several kinds, the last one counts: shards can split under an operator. */
export const runKinds = [
  { name: 'usual', knobs: {}, seeds: { oneIn: 1, remainder: 0 }, Run: Simulation },
  { name: 'restores', knobs: restoreKnobs, seeds: { oneIn: 3, remainder: 0 }, Run: RestoreRun },
  { name: 'keyspaces', knobs: keyspaceKnobs, seeds: KEYSPACE_SEEDS, Run: KeyspaceRun },
  { name: 'queue', knobs: queueKnobs, seeds: { oneIn: 5, remainder: 0 }, Run: QueueRun },
  { name: 'bursts', knobs: burstKnobs, seeds: { oneIn: 5, remainder: 2 }, Run: BurstRun },
  { name: 'order', knobs: orderKnobs, seeds: { oneIn: 4, remainder: 1 }, Run: OrderRun },
  { name: 'distances', knobs: distanceKnobs, seeds: { oneIn: 5, remainder: 2 }, Run: DistanceRun },
  // The seed's remainders by 2 and 5 choose the incident of the last split, so one in five would always get the same.
  { name: 'splits', knobs: splitKnobs, seeds: { oneIn: 3, remainder: 2 }, Run: SplitRun },
  { name: 'operator', knobs: operatorKnobs, seeds: { oneIn: 5, remainder: 3 }, Run: OperatorRun },
  { name: 'room', knobs: roomKnobs, seeds: { oneIn: 5, remainder: 1 }, Run: OperatorRun },
  { name: 'incidents', knobs: incidentKnobs, seeds: { oneIn: 5, remainder: 4 }, Run: OperatorRun },
  { name: 'troubles', knobs: troubleKnobs, seeds: { oneIn: 4, remainder: 2 }, Run: OperatorRun },
] as const satisfies readonly RunKind[];

type KnownKind = (typeof runKinds)[number];
export type KindName = KnownKind['name'];

/** Makes one run, of the kind that the given knobs select. Rejects only if the simulator itself has a bug. */
export function runSeed(seed: number, options: RunOptions = {}): Promise<RunReport> {
  const { Run } = kindOf(options.fixed ?? {});
  return new Run(seed, options).run();
}

/** The seed has no say in this, so a recorded run keeps its kind when the shares change. */
export function kindOf(fixed: FixedKnobs): KnownKind {
  const given = Object.entries(fixed).filter(([, value]) => typeof value === 'number' && value > 0);
  return runKinds.findLast(({ knobs }) => given.some(([name]) => name in knobs)) ?? runKinds[0];
}

/** The runs that a seed makes if no knobs are given, the usual one first. */
export function dealKinds(seed: number): readonly KnownKind[] {
  return runKinds.filter(({ seeds }) => seed % seeds.oneIn === seeds.remainder);
}
