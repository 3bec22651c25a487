/**
 * The simulated cluster: machines, the network between them, and their logs. It knows no faults, clients or checkers.
 */
import { LIFETIMES_LEVEL } from '@kvorum/core/kv/feature-level.js';
import { hashText } from '@kvorum/core/kv/state-hash.js';
import { MemoryNetwork } from '@kvorum/server/internal/env/testing/memory-network.js';
import { DEFAULT_SHARD, SYSTEM_SHARD } from '@kvorum/server/internal/registry/placement.js';
import type { Knobs } from './knobs.js';
import { APP_TOKEN, type ClientHost } from './api-clients/client-host.js';
import { AddressBook } from './machine/address-book.js';
import { loggedNetwork } from './machine/logged-network.js';
import { Machine, type MachineDeps, type MachineEvents } from './machine/machine.js';
import { Processor } from './machine/processor.js';
import { stream } from './world/chance.js';
import { EventLog } from './world/event-log.js';
import { EventQueue } from './world/event-queue.js';
import { SimTiming } from './world/sim-network.js';

export interface SimClusterOptions {
  readonly seed: number;
  readonly knobs: Knobs;
  /** Gets every line of the event log. */
  readonly print?: ((line: string) => void) | undefined;
}

/** Events of the cluster. */
export type ClusterEvents = Omit<MachineEvents, 'log'>;

/** The system shard and the shard of the default keyspace. */
const SHARDS: readonly number[] = [SYSTEM_SHARD, DEFAULT_SHARD];

export class SimCluster {
  readonly queue = new EventQueue();
  readonly log: EventLog;
  readonly timing: SimTiming;
  readonly network: MemoryNetwork;
  readonly addresses = new AddressBook();
  readonly machines: readonly Machine[];
  /** Processes of clients, by host name. */
  readonly #clientHosts = new Map<string, Processor>();
  /** Also those of `addMachine`. */
  readonly #byName = new Map<string, Machine>();
  readonly #machineDeps: Omit<MachineDeps, 'events'>;
  readonly #seed: number;
  readonly #token: string | undefined;
  readonly #turnMs: number;
  readonly #founding: Knobs['founding'];
  /** Every node has been part of the cluster, so from now on a lost directory is noticed. */
  isFormed = false;

  constructor({ seed, knobs, print }: SimClusterOptions, events: ClusterEvents) {
    const { queue } = this;
    this.#seed = seed;
    this.#token = knobs.rightsEveryMs > 0 ? APP_TOKEN : undefined;
    this.#turnMs = knobs.turnMs;
    this.#founding = knobs.founding;
    this.log = new EventLog({ nowMs: () => queue.nowMs, print });
    const inputOf = (host: string) => {
      const processor = this.#byName.get(host)?.processor ?? this.#clientHosts.get(host);
      return processor === undefined ? undefined : (run: () => void) => processor.input(run);
    };
    this.timing = new SimTiming(queue, stream(seed, 'network'), inputOf, knobs);
    this.network = new MemoryNetwork(this.timing);
    this.#machineDeps = { seed, knobs, queue, network: this.network, addresses: this.addresses };
    this.machines = Array.from({ length: knobs.nodes }, () => this.addMachine(events));
    if (knobs.farMs)
      for (const { name } of this.machines.slice(0, (knobs.nodes - 1) / 2)) this.timing.farHosts.add(name);
  }

  /** One more machine on the network. It is not among `machines`, so no client or checker chooses it. */
  addMachine(events: ClusterEvents): Machine {
    const log = (who: string, what: string): void => this.log.add(who, what);
    const machine = new Machine(this.#byName.size + 1, { ...this.#machineDeps, events: { ...events, log } });
    this.#byName.set(machine.name, machine);
    return machine;
  }

  start(): void {
    for (const machine of this.machines) machine.start();
  }

  /** A process on its own host, connected through the network. */
  addClientHost(name: string): ClientHost {
    const { queue } = this;
    const random = stream(this.#seed, `${name} process`);
    const log = (what: string): void => this.log.add(name, what);
    const pace = { rate: 1, turnMsMax: this.#turnMs, lookMsMax: 0, wallOffsetMs: 0 };
    const processor = new Processor({ queue, random, pace, log });
    this.#clientHosts.set(name, processor);
    const network = loggedNetwork({ network: this.network.host(name), processor, log });
    return { name, processor, network, random, token: this.#token };
  }

  /** Processes of clients, by host name. */
  get clientHosts(): ReadonlyMap<string, Processor> {
    return this.#clientHosts;
  }

  /** Checks whether the cluster has formed. This never becomes false again. */
  noteFormed(): void {
    if (this.isFormed || !this.machines.every((machine) => machine.noteFormed())) return;
    // A cluster with fixed peers can replace nodes only after it has taken over its membership.
    this.isFormed = this.#founding !== 'peers' || this.#hasTakenOver();
  }

  /** Every node is in the registry, which is the only thing that writes to the system shard. */
  #hasTakenOver(): boolean {
    const rows = this.leaderOf(SYSTEM_SHARD)?.shards?.shard(SYSTEM_SHARD)?.machine?.keyCount ?? 0;
    return rows > this.machines.length;
  }

  /** False until a leader has raised the feature level. */
  canTransact(): boolean {
    const levels = this.machines.map(({ shards }) => shards?.shard(DEFAULT_SHARD)?.machine?.featureLevel ?? 0);
    return Math.max(...levels) >= LIFETIMES_LEVEL;
  }

  /** For each shard, the machine that reports that it leads. */
  leaders(): (Machine | undefined)[] {
    return SHARDS.map((shard) => this.leaderOf(shard));
  }

  /** A machine that reports that it leads the default keyspace. */
  leader(): Machine | undefined {
    return this.leaderOf(DEFAULT_SHARD);
  }

  /** A machine that reports that it leads the shard. */
  leaderOf(shard: number): Machine | undefined {
    return this.machines.find(({ shards }) => shards?.shard(shard)?.isLeader === true);
  }

  /** For each shard, index and hashes of all serving replicas on running members. */
  states(isMember: (shard: number, id: number) => boolean): string[][] {
    return SHARDS.map((shard) => {
      const replicas = this.machines
        .filter(({ isOn, isDoomed, nodeId }) => isOn && !isDoomed && isMember(shard, nodeId))
        .map(({ shards, name }) => ({ name, replica: shards?.shard(shard) }))
        .filter(({ replica }) => replica?.isServing !== false);
      // The hash of the content depends on how far the compaction is.
      const isCompacting = replicas.some(({ replica }) => replica?.machine?.isCompacting === true);
      return replicas.map(({ name, replica }) => {
        const machine = replica?.machine;
        if (machine === undefined) return name;
        const content = isCompacting ? '' : hashText(machine.contentHash);
        return `${machine.appliedIndex} ${hashText(machine.chainHash)} ${content}`;
      });
    });
  }

  /** Ends all faults, except that destroyed data stays destroyed, and starts all machines. */
  heal(): void {
    this.network.heal();
    this.timing.slow.clear();
    for (const machine of this.machines) {
      machine.heal();
      machine.start();
    }
    for (const processor of this.#clientHosts.values()) processor.resume();
  }

  /** The end of the run. */
  abandon(): void {
    for (const machine of this.#byName.values()) machine.abandon();
    for (const processor of this.#clientHosts.values()) processor.end();
  }
}
