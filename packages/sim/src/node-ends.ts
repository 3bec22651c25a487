/** Nodes that exit on their own: as expected after a fault, or because of a bug. */
import type { Random } from '@kvorum/server/internal/env/env.js';
import { NodeFailedError } from '@kvorum/server/internal/node/errors.js';
import { logEvents } from '@kvorum/server/internal/shard/log-events.js';
import type { LoggedEvent, Machine } from './machine/machine.js';
import type { Violate } from './run-report.js';
import { codeOf, textOf } from './words.js';
import { exponential } from './world/chance.js';
import type { EventQueue } from './world/event-queue.js';
import type { Tally } from './world/tally.js';

export interface NodeEndsDeps {
  readonly queue: EventQueue;
  readonly random: Random;
  readonly counts: Tally;
  readonly violate: Violate;
}

export interface NodeEndsOptions {
  /** Mean time for which a machine stays off. */
  readonly offMs: number;
  /** The cluster replaces nodes by itself, so the machine of a lost node becomes a new one. */
  readonly isManaged: boolean;
  /** A node that ended by a bug is restarted without a report. */
  readonly goesOnAfterBugs: boolean;
}

/** The node reports damage. Only destroyed bytes may cause this, because synced data is complete. */
const damageKinds: ReadonlySet<string> = new Set(['damaged', 'DATA_DIR_DAMAGED']);

/** The disk failed, or the host lacks something. The data is complete, and the node can start again later. */
const diskKinds: ReadonlySet<string> = new Set(['disk', 'DATA_DIR_UNUSABLE']);

export class NodeEnds {
  /** Number of exits caused by a bug, if the run continues after them. */
  byBug = 0;
  /** By machine, how its node finally ended. */
  readonly #lastEnds = new Map<Machine, string>();
  readonly #deps: NodeEndsDeps;
  readonly #options: NodeEndsOptions;

  constructor(deps: NodeEndsDeps, options: NodeEndsOptions) {
    this.#deps = deps;
    this.#options = options;
  }

  /** A node ended by itself, or could not start. */
  ended(machine: Machine, error: unknown): void {
    const { counts, random } = this.#deps;
    const kind = error instanceof NodeFailedError ? error.kind : codeOf(error);
    counts.add(`node failed: ${kind}`);
    const isExcused =
      (diskKinds.has(kind) && machine.isFailureExpected) ||
      (machine.isDamaged && kind !== 'internal') ||
      (kind === 'identityRefused' && machine.isWiped) ||
      (this.#options.isManaged && (kind === 'removed' || (kind === 'corrupt' && machine.misreader.hasMisread)));
    if (!isExcused) {
      this.#endedWithoutCause(machine, kind, error);
      return;
    }
    if (!diskKinds.has(kind) && this.#options.isManaged) {
      this.#comeBack(machine);
      return;
    }
    machine.isDoomed = !diskKinds.has(kind);
    if (machine.isDoomed) return;
    if (random.float() < 0.5) machine.cutPower();
    this.startLater(machine);
  }

  /** A line of a node's log. A node with damaged data does not end if it can join as a new one. */
  logged(machine: Machine, { event, text }: LoggedEvent): void {
    const hasCause = machine.isDamaged || machine.misreader.hasMisread;
    if (event === logEvents.dataDamaged && !hasCause)
      this.#deps.violate('no damage without a cause', `${machine.name}: ${text}`);
  }

  /** The node joins again as a new one and keeps its old data. If even that is damaged, operators wipe the machine. */
  #comeBack(machine: Machine): void {
    const { directory, nodeId } = machine;
    const end = `${directory} ${nodeId}`;
    if (this.#lastEnds.get(machine) === end) machine.wipe();
    this.#lastEnds.set(machine, end);
    this.startLater(machine);
  }

  /** Starts the machine after some time, unless it must stay down. */
  startLater(machine: Machine): void {
    const { queue, random } = this.#deps;
    queue.after(exponential(random, this.#options.offMs), () => {
      if (!machine.isDoomed) machine.start();
    });
  }

  #endedWithoutCause(machine: Machine, kind: string, error: unknown): void {
    const { violate } = this.#deps;
    const what = `${machine.name} ended: ${kind}: ${textOf(error)}`;
    if (damageKinds.has(kind)) violate('no damage without a cause', what);
    else if (!this.#options.goesOnAfterBugs) violate('nodes run', what);
    else {
      this.byBug += 1;
      this.startLater(machine);
    }
  }
}
