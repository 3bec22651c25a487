/**
 * Brings machines to a named failpoint while clients write, cuts the power of the first one there, restarts it from
 * what is left, and checks everything. If load alone does not reach a point, the run does what is needed: a missing
 * node, a power failure during a write, a backup.
 */
import type { Failpoint } from '../../env/failpoints.js';
import { below } from '../../env/testing/seeded-random.js';
import { verifyBackup } from '../../storage/snapshots/verify-backup.js';
import { defaultShardOf } from '../cluster.js';
import { CutWorld, type CutWorldOptions } from './cut-world.js';
import { Violation } from './kept-writes.js';
import type { Machine } from '../machines/machine.js';

/** Attempts to reach a point; each takes a second or two of virtual time. */
const ROUNDS_MAX = 30;
/** With this test's load and retention, a node that was away for this long gets a snapshot. */
const STEPS_AWAY = 60;
const STEPS_OF_LOAD = 40;

export class FailpointRun {
  readonly world: CutWorld;
  readonly hits = new Map<Failpoint, number>();
  /** Cuts the power of the first machine that gets there. */
  #armed: Failpoint | undefined;
  /** Also cuts the power here, every time, so that a log needs repair. */
  #leadIn: Failpoint | undefined;

  constructor(options: CutWorldOptions) {
    this.world = new CutWorld({ ...options, onHit: (machine, name) => this.#onHit(machine, name) });
  }

  /**
   * Returns whether the point was reached, and so the power was cut there. Throws a {@link Violation} if something is
   * wrong afterwards.
   */
  async cutAt(name: Failpoint): Promise<boolean> {
    this.#armed = name;
    this.world.startWriters();
    for (let round = 0; round < ROUNDS_MAX && this.#armed !== undefined; round += 1) {
      this.#startAll();
      await this.#provoke(name);
      for (let i = 0; i < STEPS_OF_LOAD && this.#armed !== undefined; i += 1) await this.world.step();
    }
    const isReached = this.#armed === undefined;
    this.#armed = undefined;
    this.#leadIn = undefined;
    this.#startAll();
    await this.world.settleAndVerify();
    return isReached;
  }

  #onHit(machine: Machine, name: Failpoint): void {
    this.hits.set(name, (this.hits.get(name) ?? 0) + 1);
    if (name === this.#armed) this.#armed = undefined;
    else if (name !== this.#leadIn || this.#armed === undefined) return;
    machine.cut();
  }

  #startAll(): void {
    for (const machine of this.world.machines) if (machine.life === undefined) machine.start();
  }

  async #provoke(name: Failpoint): Promise<void> {
    if (name.startsWith('recovery')) {
      this.#leadIn = name.endsWith('Remove') ? 'tableBeforeSync' : 'walBeforeSync';
      return;
    }
    if (name.startsWith('hardState')) this.#cutLeader();
    if (name.startsWith('backup')) return this.#backUp();
    if (/^(snapshot|generation|current)/.test(name)) await this.#sendOneAway();
  }

  /** The others hold an election. */
  #cutLeader(): void {
    const leads = ({ life }: Machine) => life?.node !== undefined && defaultShardOf(life.node).role === 'leader';
    this.world.machines.find(leads)?.cut();
  }

  /** Writes continue without one node for long enough that it needs a snapshot. */
  async #sendOneAway(): Promise<void> {
    const { world } = this;
    const away = world.machines[below(world.random, world.machines.length)];
    if (away?.life?.node === undefined) return;
    away.cut();
    for (let i = 0; i < STEPS_AWAY; i += 1) await world.step();
    if (away.life === undefined) away.start();
  }

  async #backUp(): Promise<void> {
    const { world } = this;
    const nodes = world.nodes();
    const node = nodes[below(world.random, nodes.length)];
    if (node === undefined) return;
    let outcome: 'read' | Violation | undefined;
    // Never settles if the power of the node fails.
    void node.kv
      .backup({ consistency: 'serializable' })
      .then(({ chunks }) => verifyBackup(chunks))
      .then(
        () => (outcome = 'read'),
        (error: unknown) => (outcome = new Violation('ended', `a backup: ${String(error)}`)),
      );
    for (let i = 0; i < STEPS_OF_LOAD && outcome === undefined; i += 1) await world.step();
    if (outcome instanceof Violation) throw outcome;
  }
}
