/** Prints the results: failed seeds with their last log lines, and totals. */
import { incidentNames } from './incidents/incident-knobs.js';
import { faultKinds } from './knobs.js';
import { membershipKinds } from './membership/draw-change.js';
import { operatorActions } from './operator/operator.js';
import type { Answer, Order } from './order.js';
import { type KindName, kindOf } from './run-kinds.js';
import type { RunReport } from './run-report.js';
import { workloads } from './workload/requests.js';
import { Tally } from './world/tally.js';

/** Lines of the event log that are printed for a failed seed. */
const LINES_SHOWN = 60;

/** Prints a run that broke a guarantee: which, where, what happened before, and how to repeat it. */
export function printFailure({ order, report }: Answer, commit: string): void {
  const { seed, steps, simulatedMs } = report;
  const seconds = (simulatedMs / 1000).toFixed(1);
  console.log(`\nseed ${seed} FAILED at commit ${commit} after ${seconds} simulated seconds and ${steps} steps`);
  for (const { checker, message } of report.violations) console.log(`  ${checker}: ${message}`);
  console.log(`  knobs: ${JSON.stringify(report.knobs)}`);
  console.log(`  last lines of the event log:`);
  for (const line of report.tail.slice(-LINES_SHOWN)) console.log(`    ${line.slice(0, 300)}`);
  console.log(`  repeat with: npm run sim -- ${repeatArguments(order)}`);
}

/** Has `--knobs` even if there are none: without it, the seed would make its other runs, too. */
export function repeatArguments({ seed, fixed, steps, isTwice }: Order): string {
  const end = steps === undefined ? '' : ` --steps ${steps}`;
  return `--seed ${seed} --knobs '${JSON.stringify(fixed)}'${end}${isTwice ? ' --twice' : ''}`;
}

/** Prints groups that broke a guarantee or ended by an error, and how to repeat them. */
export function printGroupFailures({ groupFailures }: Answer, commit: string): void {
  for (const { group, checker, message } of groupFailures) {
    console.log(`\ngroup ${group} FAILED at commit ${commit}\n  ${checker}: ${message}`);
    console.log(`  repeat with: npm run sim -- --group ${group}`);
  }
}

/** In this many runs, every kind of fault and work must happen, and the power must fail at every failpoint. */
const SEEDS_FOR_ALL = 50;

/** What the runs with keyspaces among them must have had. */
const KEYSPACE_FAULTS = [
  'placed replica found corrupt',
  'pause of minutes',
  'late message',
  'death',
  'operator: drop',
  'operator: leave',
];
const SHARDED_WORK = [
  'merged lists',
  'merged watches from a cursor',
  'transactions refused across slots',
  'backups of sharded keyspaces',
];

/** Sums over runs. */
export class Totals {
  failed = 0;
  readonly #startedMs = performance.now();
  readonly #sums = new Tally();
  readonly #faults = new Tally();
  readonly #counts = new Tally();
  readonly #failpointHits = new Tally();
  readonly #failpointCuts = new Tally();
  readonly #failedSeeds: string[] = [];
  readonly #failedGroups: string[] = [];
  readonly #runs = new Map<KindName, number>();
  /** Faults and work of the usual runs and those with keyspaces. Other kinds must not hide what these miss. */
  readonly #covered = new Tally();
  #groups = 0;
  #hasFixedIncident = false;
  #last: RunReport | undefined;
  #fewest = {
    acknowledged: Number.POSITIVE_INFINITY,
    faults: Number.POSITIVE_INFINITY,
    lines: Number.POSITIVE_INFINITY,
  };

  add({ order, report, groupFailures }: Answer): void {
    const kind = kindOf(order.fixed).name;
    this.#runs.set(kind, this.#runsOf(kind) + 1);
    if (order.fixed.incident !== undefined) this.#hasFixedIncident = true;
    this.#groups += order.groups.length;
    this.#failedGroups.push(...groupFailures.map(({ group, checker }) => `${group} (${checker})`));
    if (report.violations.length > 0) {
      this.failed += 1;
      this.#failedSeeds.push(
        `${report.seed} (${kind}: ${[...new Set(report.violations.map(({ checker }) => checker))].join(', ')})`,
      );
    }
    this.#sums.add('simulated ms', Math.round(report.simulatedMs));
    this.#sums.add('operations', report.operations);
    this.#sums.add('acknowledged', report.acknowledged);
    this.#sums.add('log lines', report.lines);
    this.#faults.addAll(report.faults);
    for (const { name, hits, cuts } of report.failpoints) {
      this.#failpointHits.add(name, hits);
      this.#failpointCuts.add(name, cuts);
    }
    this.#counts.addAll(report.counts);
    if (kind === 'usual' || kind === 'keyspaces') this.#covered.addAll([...report.faults, ...report.counts]);
    this.#last ??= report;
    // The other kinds have their own minimums of activity, or none.
    if (kind !== 'usual') return;
    this.#last = report;
    const menu: ReadonlySet<string> = new Set(faultKinds);
    const faults = report.faults.reduce((sum, [fault, count]) => sum + (menu.has(fault) ? count : 0), 0);
    this.#fewest = {
      acknowledged: Math.min(this.#fewest.acknowledged, report.acknowledged),
      faults: Math.min(this.#fewest.faults, faults),
      lines: Math.min(this.#fewest.lines, report.lines),
    };
  }

  /** Nothing is broken in clusters or groups, and nothing is missing. */
  get isGood(): boolean {
    return this.failed === 0 && this.#failedGroups.length === 0 && this.missing().length === 0;
  }

  /**
   * Faults and work that never happened, and failpoints without a power failure, if there were enough runs for all of
   * them.
   */
  missing(): readonly string[] {
    const actions =
      this.#runsOf('operator') < SEEDS_FOR_ALL ? [] : operatorActions.map((action) => `operator: ${action}`);
    const incidents =
      this.#runsOf('incidents') < SEEDS_FOR_ALL || this.#hasFixedIncident
        ? []
        : incidentNames.map((name) => `incident: ${name}`);
    const notTaken = [...actions, ...incidents].filter((action) => this.#faults.count(action) === 0);
    if (Math.max(this.#runsOf('usual'), this.#runsOf('keyspaces')) < SEEDS_FOR_ALL) return notTaken;
    const points = this.#failpointCuts.entries().filter(([, cuts]) => cuts === 0);
    const ofKeyspaces = this.#runsOf('keyspaces') === 0 ? [] : KEYSPACE_FAULTS;
    return [
      ...(this.#runsOf('usual') < SEEDS_FOR_ALL ? [] : this.#missingInUsualRuns()),
      ...notTaken,
      ...ofKeyspaces.filter((kind) => this.#covered.count(kind) === 0),
      ...(this.#covered.count('sharded keyspaces') === 0 ? [] : SHARDED_WORK).filter(
        (work) => this.#covered.count(work) === 0,
      ),
      ...points.map(([name]) => `a power cut at ${name}`),
    ];
  }

  #runsOf(kind: KindName): number {
    return this.#runs.get(kind) ?? 0;
  }

  #missingInUsualRuns(): readonly string[] {
    const faults = [...faultKinds, ...membershipKinds.map((kind) => `membership: ${kind}`)];
    const works = [
      'snapshots during load',
      'corrupt replicas found',
      ...workloads.map((workload) => `workload ${workload}`),
    ];
    return [...faults, ...works].filter((name) => this.#covered.count(name) === 0);
  }

  print(): void {
    const seconds = (performance.now() - this.#startedMs) / 1000;
    const seeds = Math.max(...this.#runs.values());
    console.log(`\nfaults: ${list(this.#faults)}`);
    const failpoints = this.#failpointCuts
      .entries()
      .map(([name, cuts]) => `${name} ${cuts}/${this.#failpointHits.count(name)}`);
    console.log(`failpoints (power cuts/times reached): ${failpoints.join(', ')}`);
    console.log(`counts: ${list(this.#counts)}`);
    console.log(`sums: ${list(this.#sums)}`);
    if (this.#runsOf('usual') > 0) console.log(`fewest in a run: ${JSON.stringify(this.#fewest)}`);
    if (seeds === 1 && this.#last !== undefined)
      console.log(`event log: ${this.#last.lines} lines, sha256 ${this.#last.digest}`);
    const missing = this.missing();
    if (missing.length > 0) console.log(`NEVER HAPPENED: ${missing.join(', ')}`);
    if (this.#failedGroups.length > 0) console.log(`failed groups: ${this.#failedGroups.join('; ')}`);
    if (this.#groups > 0) console.log(`${this.#groups} groups, ${this.#failedGroups.length} failed`);
    console.log(`runs: ${[...this.#runs].map(([kind, runs]) => `${kind} ${runs}`).join(', ')}`);
    if (this.failed > 0) console.log(`failed: ${this.#failedSeeds.join('; ')}`);
    console.log(`${seeds} seeds, ${this.failed} failed, ${seconds.toFixed(1)} s`);
  }
}

function list(tally: Tally): string {
  return tally
    .entries()
    .map(([name, count]) => `${name} ${count}`)
    .join(', ');
}
