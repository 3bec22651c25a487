/**
 * Power failures at named failpoints. Each failpoint of the seed is armed at some time; the first machine that reaches
 * it loses power exactly there, and restarts. For points that load alone rarely reaches, the run repeats what leads to
 * them.
 */
import { type Failpoint } from '@kvorum/server/internal/env/failpoints.js';
import type { Machine } from '../machine/machine.js';
import type { FailpointCount } from '../run-report.js';
import { chance } from '../world/chance.js';
import { Tally } from '../world/tally.js';
import type { FaultyCluster } from './cluster-faults.js';
import { needsSnapshots } from './failpoint-deal.js';
import { leadInTo, triggerOf } from './failpoint-triggers.js';

/** The machine restarts at once, within this time, or as late as after other faults. */
const QUICK_RETURN_MS_MAX = 30;
/** Time between two attempts to drive the cluster to a failpoint. */
const TRY_EVERY_MS = 1500;
/** Points are armed in this first part of the fault phase, so that the last ones are reached too. */
const ARMING_SHARE = 0.6;
/** Points that take long to reach are armed early. */
const ARMING_SHARE_EARLY = 0.25;

export class FailpointCuts {
  readonly #hits = new Tally();
  readonly #cuts = new Tally();
  readonly #cluster: FaultyCluster;
  readonly #armed = new Set<Failpoint>();
  /** Failpoints that are not reached yet, armed or not. */
  readonly #open: Set<Failpoint>;
  /** Failpoints where power is also cut, because an armed failpoint is reached only afterwards. */
  #leadIns: readonly Failpoint[] = [];
  #isOver = false;

  constructor(cluster: FaultyCluster) {
    this.#cluster = cluster;
    this.#open = new Set(cluster.knobs.failpoints);
  }

  /** Called before the machines start, because some points are reached only then. */
  start(): void {
    const { knobs, queue, random } = this.#cluster;
    for (const name of knobs.failpoints) {
      if (isOfFirstStart(name) || (name.startsWith('current') && (knobs.nodes < 3 || chance(random, 0.5))))
        this.#arm(name);
      else {
        const share = needsSnapshots(name) ? ARMING_SHARE_EARLY : ARMING_SHARE;
        queue.after(random.float() * share * knobs.faultsMs, () => this.#arm(name));
      }
    }
  }

  /** The power failed at every failpoint of the seed. */
  get isDone(): boolean {
    return this.#open.size === 0;
  }

  /** Whether a remaining failpoint can be reached only by a node that needs a snapshot. */
  get areNodesNeeded(): boolean {
    return !this.#isOver && [...this.#open].some(needsSnapshots);
  }

  stop(): void {
    this.#isOver = true;
  }

  /** A machine has reached a point. */
  hit(machine: Machine, name: Failpoint): void {
    this.#hits.add(name);
    if (this.#isOver) return;
    if (!this.#armed.delete(name)) {
      if (!this.#leadIns.includes(name)) return;
      this.#leadIns = this.#leadIns.filter((other) => other !== name);
    }
    this.#open.delete(name);
    this.#cuts.add(name);
    this.#cluster.log(`${machine.name} at failpoint ${name}`);
    this.#cut(machine);
  }

  counts(names: readonly Failpoint[]): FailpointCount[] {
    return names.map((name) => ({ name, hits: this.#hits.count(name), cuts: this.#cuts.count(name) }));
  }

  #cut(machine: Machine): void {
    const { random } = this.#cluster;
    machine.cutPower();
    if (chance(random, 0.3)) this.#cluster.startLater(machine);
    else this.#cluster.later(random.float() * QUICK_RETURN_MS_MAX, () => this.#cluster.start(machine));
  }

  #arm(name: Failpoint): void {
    if (this.#isOver) return;
    this.#cluster.log(`failpoint ${name} armed`);
    this.#armed.add(name);
    this.#tryToReach(name);
  }

  #tryToReach(name: Failpoint): void {
    // Where there are keyspaces, their moves reach the points.
    if (this.#isOver || !this.#armed.has(name) || this.#cluster.knobs.keyspaces > 0) return;
    const leadIn = leadInTo(name);
    if (leadIn !== undefined && !this.#leadIns.includes(leadIn)) this.#leadIns = [...this.#leadIns, leadIn];
    triggerOf(name)?.(this.#cluster);
    this.#cluster.queue.after(TRY_EVERY_MS, () => this.#tryToReach(name));
  }
}

function isOfFirstStart(name: Failpoint): boolean {
  return /^(identity|registry|format|generation.*Create)/.test(name);
}
