/** The cluster as faults see it: what they may do, and to which machines. */
import type { Moment } from './moments.js';
import type { Random } from '@kvorum/server/internal/env/env.js';
import type { MemoryNetwork } from '@kvorum/server/internal/env/testing/memory-network.js';
import type { Knobs } from '../knobs.js';
import type { AddressBook } from '../machine/address-book.js';
import type { Machine } from '../machine/machine.js';
import type { Processor } from '../machine/processor.js';
import type { EventQueue } from '../world/event-queue.js';
import type { SimTiming } from '../world/sim-network.js';

export interface FaultyCluster {
  readonly knobs: Knobs;
  readonly random: Random;
  readonly queue: EventQueue;
  readonly network: MemoryNetwork;
  readonly addresses: AddressBook;
  readonly timing: SimTiming;
  readonly machines: readonly Machine[];
  /** Processes of real clients, by host name. */
  readonly clientHosts: ReadonlyMap<string, Processor>;
  /** All nodes have met each other, so from now on a lost directory is noticed. */
  readonly isFormed: boolean;
  /** A machine that reports that it leads the default keyspace. */
  leader(): Machine | undefined;
  /** A random duration for a lasting fault. */
  duration(): number;
  /** Starts the machine after some time, if faults are still on. */
  startLater(machine: Machine): void;
  /** Starts the machine now, if faults are still on. */
  start(machine: Machine): void;
  /** Calls `strike` after `delayMs`, if faults are still on then. */
  later(delayMs: number, strike: () => void): void;
  /** Calls `strike` once, at the next matching event of a node. */
  when(moment: Moment, strike: (machine: Machine) => void): void;
  log(what: string): void;
  /**
   * Whether synced bytes of the machine may be destroyed: a majority of each shard's voters must keep all of theirs.
   */
  mayLose(machine: Machine): boolean;
  /** Counts a delayed fault when it happens. */
  count(kind: string): void;
}
