/** An operator who knows only the public signals, and acts as soon as the last action is visible and a signal allows it. */
import type { Random } from '@kvorum/server/internal/env/env.js';
import { hasWarning } from '@kvorum/server/internal/env/warnings.js';
import type { Knobs } from '../knobs.js';
import type { Machine } from '../machine/machine.js';
import type { NodeCalls } from '../rights/node-calls.js';
import type { SimCluster } from '../sim-cluster.js';
import { chance, pick, shuffled, spread } from '../world/chance.js';
import type { Tally } from '../world/tally.js';
import { type Layout, RESERVE_BYTES, WAIT_MS_MAX } from './operator-knobs.js';
import { type Signals, warningsOf } from './signals.js';

export const operatorActions = [
  ...(['restart', 'replace a disk', 'fill a disk', 'kill nodes', 'kill a zone'] as const),
  ...(['add a node', 'add a zone', 'remove a node', 'remove a zone'] as const),
];
type Action = (typeof operatorActions)[number];

/** A replaced disk is the most dangerous action. */
const MENU: readonly Action[] = [...operatorActions, 'replace a disk', 'replace a disk', 'restart'];
/** After this time with a no from `can-stop`, the operator does something else. */
const PATIENCE_MS = 4_000;

export interface OperatorDeps {
  readonly cluster: SimCluster;
  readonly knobs: Knobs;
  readonly layout: Layout;
  readonly random: Random;
  readonly calls: NodeCalls;
  readonly signals: Signals;
  readonly faults: Tally;
  /** Ends the run unless every shard takes a write. */
  readonly checkServing: () => Promise<void>;
}

export class Operator {
  /** The machines that should run a node. */
  members: readonly Machine[];
  /** Every shard had three sound replicas and room for them, so `/readyz` is enough. */
  #trustsReady = false;
  #full: Machine | undefined;
  #actions = 0;
  readonly #deps: OperatorDeps;

  constructor(deps: OperatorDeps) {
    this.#deps = deps;
    this.members = deps.cluster.machines.slice(0, deps.layout.firstNodes);
  }

  /** Acts until it has taken this many actions in the whole run. Then all nodes must become ready. */
  async actUntil(actions: number): Promise<void> {
    const { faults, knobs, random, signals } = this.#deps;
    while (this.#actions < actions) {
      if (chance(random, 0.4)) this.#freeDisk();
      if (!this.#trustsReady && this.#full === undefined) {
        const health = await signals.health();
        this.#trustsReady =
          health !== undefined && warningsOf(health, this.members).length === 0 && health.toleratedFailures > 0;
      }
      const action = pick(random, MENU);
      if (!(await this.#try(action))) continue;
      faults.add(`operator: ${action}`);
      this.#actions += 1;
    }
    this.#freeDisk();
    await signals.reach('nodes become ready', async () => {
      const why = await signals.whyNotReady(this.members);
      // A lost node has its grace time again if its successor was removed at once.
      if (knobs.deadNodeGraceMs > WAIT_MS_MAX && why?.includes('kvorum remove') === true) await this.removeLostNodes();
      return why;
    });
  }

  /** As `health` advises. A lost node stays in the list for days, unless another one runs at its address. */
  async removeLostNodes(): Promise<void> {
    const { calls } = this.#deps;
    const { members = [] } = (await calls.call('members', ({ node }) => node.cluster.members())).value ?? {};
    for (const { nodeId, peerAddress } of members) {
      if (this.members.some((machine) => machine.nodeId === nodeId || machine.node?.peerAddress === peerAddress))
        continue;
      await calls.call(`remove ${nodeId}`, ({ node }) => node.cluster.remove(nodeId));
    }
  }

  /** False if the action is not possible or not allowed now. */
  #try(action: Action): Promise<boolean> {
    const { cluster, random } = this.#deps;
    const one = pick(random, this.members);
    const spare = shuffled(random, cluster.machines).filter((machine) => !this.members.includes(machine));
    const inNewZone = spare.find((machine) => this.#zoneOf(machine, this.members).length === 0);
    const actions: Record<Action, () => Promise<boolean>> = {
      restart: () => this.#restart(one, false),
      'replace a disk': () => this.#restart(one, true),
      'fill a disk': () => this.#fill(one),
      'kill nodes': () => this.#kill(undefined),
      'kill a zone': () => this.#kill(this.#zoneOf(one, this.members)),
      'add a node': () => this.#add(spare.slice(0, 1)),
      'add a zone': () => this.#add(inNewZone === undefined ? [] : this.#zoneOf(inNewZone, spare)),
      'remove a node': () => this.#remove([one]),
      'remove a zone': () => this.#remove(this.#zoneOf(one, this.members)),
    };
    return actions[action]();
  }

  async #restart(machine: Machine, erase: boolean): Promise<boolean> {
    const { calls, checkServing, random } = this.#deps;
    if (!(await this.#mayStop([machine], erase))) return false;
    this.#log(erase ? 'replaces the disk of' : 'restarts', [machine]);
    if (chance(random, 0.5)) await calls.call('stop', ({ node }) => node.close(), machine);
    machine.cutPower();
    if (erase) this.#erase(machine);
    if (chance(random, 0.3)) await checkServing();
    await this.#start([machine]);
    return true;
  }

  /** Kills the zone, or else as many nodes as `health` says that the cluster survives. */
  async #kill(zone: readonly Machine[] | undefined): Promise<boolean> {
    const { checkServing, random, signals } = this.#deps;
    const { toleratedFailures = 0, toleratesZoneFailure = false } = (await signals.health()) ?? {};
    const machines = zone ?? shuffled(random, this.members).slice(0, toleratedFailures);
    if (zone === undefined ? toleratedFailures === 0 : !toleratesZoneFailure) return false;
    this.#log('kills', machines);
    for (const machine of machines) machine.cutPower();
    await checkServing();
    for (const machine of machines) if (chance(random, 0.3)) this.#erase(machine);
    await this.#start(machines);
    return true;
  }

  async #fill(machine: Machine): Promise<boolean> {
    const { checkServing, random, signals } = this.#deps;
    if (this.#full !== undefined || !(await this.#mayStop([machine], false))) return false;
    this.#log('fills the disk of', [machine]);
    this.#full = machine;
    this.#trustsReady = false;
    machine.leaveFree(Math.round(RESERVE_BYTES * spread(random, 0.05, 0.9)));
    await signals.reach('a full disk is reported', async () => {
      const own = (await signals.health())?.nodes.find(({ nodeId }) => nodeId === machine.nodeId);
      const isNamed = hasWarning(own, 'DISK_FULL') || hasWarning(own, 'WRITES_REFUSED');
      return isNamed ? undefined : `health says nothing of ${machine.name}`;
    });
    await checkServing();
    return true;
  }

  async #add(machines: readonly Machine[]): Promise<boolean> {
    if (machines.length === 0) return false;
    this.#log('adds', machines);
    this.members = [...this.members, ...machines];
    await this.#start(machines);
    return true;
  }

  /** Enough nodes with room for all replicas stay. */
  async #remove(machines: readonly Machine[]): Promise<boolean> {
    const { calls, layout, signals } = this.#deps;
    const staying = this.members.filter((machine) => !machines.includes(machine));
    const withRoom = staying.filter((machine) => machine !== this.#full);
    if (layout.keyspaces.some(({ replicas }) => replicas > withRoom.length)) return false;
    if (!(await this.#mayStop(machines, true))) return false;
    // As the manual says: only that node may have reported a repair.
    if (machines.some(({ node }) => node?.status().isReady !== true)) this.#trustsReady = false;
    this.#log('removes', machines);
    this.members = staying;
    for (const machine of machines) {
      const { nodeId } = machine;
      await signals.reach('nodes can leave', async () => {
        const { problem } = await calls.call(`leave ${nodeId}`, ({ node }) => node.cluster.leave(nodeId), withRoom[0]);
        return machine.isOn ? problem : undefined;
      });
      this.#erase(machine);
    }
    return true;
  }

  async #mayStop(machines: readonly Machine[], erase: boolean): Promise<boolean> {
    const { random, signals } = this.#deps;
    if (!this.#trustsReady || chance(random, 0.25))
      return (await signals.waitFor(() => signals.whyNotStop(machines, erase), PATIENCE_MS)) === undefined;
    await signals.reach('nodes become ready', () => signals.whyNotReady(this.members));
    return true;
  }

  /** At another address, the new node can replace the old one only after the grace time. */
  #erase(machine: Machine): void {
    const { cluster, knobs, random } = this.#deps;
    if (machine === this.#full) this.#full = undefined;
    machine.wipe();
    if (knobs.deadNodeGraceMs < WAIT_MS_MAX && chance(random, 0.3)) cluster.addresses.move(machine.name);
  }

  async #start(machines: readonly Machine[]): Promise<void> {
    for (const machine of machines) machine.start();
    const missing = () => machines.filter(({ isUp }) => !isUp).map(({ name }) => `${name} does not start`)[0];
    await this.#deps.signals.reach('nodes become ready', missing);
  }

  #freeDisk(): void {
    if (this.#full === undefined) return;
    this.#log('frees the disk of', [this.#full]);
    this.#full.setCapacity(undefined);
    this.#full = undefined;
  }

  #zoneOf({ id }: Machine, among: readonly Machine[]): readonly Machine[] {
    const zones = Math.max(1, this.#deps.knobs.zones);
    return among.filter((other) => other.id % zones === id % zones);
  }

  #log(what: string, machines: readonly Machine[]): void {
    const names = machines.map(({ name, nodeId }) => `${name} (node ${nodeId})`);
    this.#deps.cluster.log.add('--', `the operator ${what} ${names.join(', ')}`);
  }
}
