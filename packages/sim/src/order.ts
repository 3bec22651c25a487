/** A request for one run, executed in this process or a child. */
import { type GroupFailure, groupsOf, runGroups } from './groups/seed-groups.js';
import type { FixedKnobs } from './knobs.js';
import type { SimOptions } from './options.js';
import { dealKinds, runSeed } from './run-kinds.js';
import type { RunReport } from './run-report.js';
import { readSeedsFile } from './seeds-file.js';

/** Everything that is needed to repeat the run. */
export interface Order {
  readonly seed: number;
  readonly fixed: FixedKnobs;
  readonly steps: number | undefined;
  /** The run is made twice, to compare the event logs. */
  readonly isTwice: boolean;
  /** Groups of Raft cores to run with the cluster. */
  readonly groups: readonly number[];
}

/** The answer of a child process. */
export interface Answer {
  readonly order: Order;
  readonly report: RunReport;
  readonly groupFailures: readonly GroupFailure[];
}

/** The runs that the command line asks for. */
export function ordersOf({ seeds, seedsFile, fixed, steps, isTwice, hasGroups }: SimOptions): readonly Order[] {
  const known = seedsFile === undefined ? [] : readSeedsFile(seedsFile);
  const deal = (seed: number) =>
    dealKinds(seed).map(({ name, knobs }) => ({ seed, fixed: knobs, groups: name === 'usual' ? groupsOf(seed) : [] }));
  return [
    ...known.map((one) => ({ seed: one.seed, fixed: { ...one.fixed, ...fixed }, groups: [] })),
    ...(hasGroups ? seeds.flatMap(deal) : seeds.map((seed) => ({ seed, fixed, groups: [] }))),
  ].map((run, at) => ({ ...run, steps, isTwice: isTwice && at % 10 === 0 }));
}

export async function runOrder(order: Order, print?: (line: string) => void): Promise<Answer> {
  const report = await runCluster(order, print);
  return { order, report, groupFailures: runGroups(order.groups) };
}

async function runCluster(order: Order, print?: (line: string) => void): Promise<RunReport> {
  const { seed, fixed, steps } = order;
  const report = await runSeed(seed, { fixed, steps, print });
  if (!order.isTwice) return report;
  const again = await runSeed(seed, { fixed, steps });
  if (again.digest === report.digest) return report;
  const message = `the event log of the second run differs: ${report.digest} and ${again.digest}`;
  return { ...report, violations: [...report.violations, { checker: 'determinism', message }] };
}
