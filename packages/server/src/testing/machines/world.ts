/**
 * Machines with complete nodes in one process, over a network in memory and a clock that the test moves, all from one
 * seed. The test decides what happens.
 */
import { AssertionError } from 'node:assert/strict';
import type { Log, LogFields, Random } from '../../env/env.js';
import { silentLog } from '../../env/silent-log.js';
import { ManualClock } from '../../env/testing/manual-clock.js';
import { MemoryNetwork } from '../../env/testing/memory-network.js';
import { below, createSeededRandom } from '../../env/testing/seeded-random.js';
import type { StartOptions } from '../../node/start.js';
import { Machine, type MachineOptions } from './machine.js';

/** Options of a node on a machine. Times are virtual. */
export const machineNodeOptions: StartOptions = {
  dataDir: 'data',
  clientAddress: 'off',
  diskReserveBytes: 0,
  walSegmentBytes: 8 * 1024,
  heartbeatMs: 20,
  electionTimeoutMs: 100,
  connectTimeoutMs: 100,
};

export interface WorldOptions {
  /** Default: 1. */
  readonly seed?: number;
  /**
   * Maximum time and microtasks of a step, so that a test can act between any two. Default: each step is 5 ms with all
   * its consequences.
   */
  readonly step?: { readonly ms: number; readonly ticks: number };
  /** Virtual time after which {@link World.until} gives up. Default: 60,000. */
  readonly waitMsMax?: number;
}

export class World {
  readonly clock = new ManualClock();
  readonly network = new MemoryNetwork(this.clock);
  readonly random: Random;
  readonly machines: Machine[] = [];
  /** Lines of all logs, as `machine: message`. */
  readonly lines: string[] = [];
  /** The fields of each line. */
  readonly fields: (LogFields | undefined)[] = [];
  /** The lines that are warnings or errors. */
  readonly alarms: string[] = [];
  readonly #options: WorldOptions;

  constructor(options: WorldOptions = {}) {
    this.random = createSeededRandom(options.seed ?? 1);
    this.network.delayMs = 1;
    this.#options = options;
  }

  addMachine(host: string, options: MachineOptions): Machine {
    const machine = new Machine(this, host, options);
    this.machines.push(machine);
    return machine;
  }

  /** The log of the node on a host. */
  logOf(host: string): Log {
    const logLine = (message: string, fields?: LogFields): void => {
      this.lines.push(`${host}: ${message}`);
      this.fields.push(fields);
    };
    const alarm = (message: string, fields?: LogFields): void => {
      this.alarms.push(`${host}: ${message}`);
      logLine(message, fields);
    };
    return {
      ...silentLog,
      info: logLine,
      warn: alarm,
      error: (message, fields) => alarm(`${message} ${JSON.stringify(fields)}`, fields),
    };
  }

  /** Lets a little time pass, with all or some of its consequences. */
  async step(): Promise<void> {
    const { step } = this.#options;
    this.clock.advance(step === undefined ? 5 : 1 + below(this.random, step.ms));
    if (step === undefined) await new Promise(setImmediate);
    else await this.ticks(step.ticks);
  }

  async steps(count: number): Promise<void> {
    for (let step = 0; step < count; step += 1) await this.step();
  }

  async pass(ms: number): Promise<void> {
    const untilMs = this.clock.nowMs() + ms;
    while (this.clock.nowMs() < untilMs) await this.step();
  }

  async until(isTrue: () => boolean, what: string): Promise<void> {
    const { waitMsMax = 60_000 } = this.#options;
    const untilMs = this.clock.nowMs() + waitMsMax;
    while (!isTrue()) {
      if (this.clock.nowMs() > untilMs) {
        throw this.inVain(`waited ${waitMsMax} ms in vain for ${what}: ${this.describe()}`);
      }
      await this.step();
    }
  }

  /** Lets time pass until the work is done. */
  async drive<T>(work: Promise<T>): Promise<T> {
    let isDone = false;
    const result = work.finally(() => (isDone = true));
    result.catch(() => undefined);
    await this.until(() => isDone, 'an answer');
    return result;
  }

  /** Runs fewer than this many microtasks. */
  ticks(bound: number): Promise<void> {
    return ticks(below(this.random, bound));
  }

  end(): void {
    for (const { life } of this.machines) life?.kill();
  }

  /** Information for the error of a wait that failed. */
  protected describe(): string {
    const states = this.machines.map(({ host, life }) => `${host} ${life?.node?.status().state ?? 'not started'}`);
    const failures = this.machines.flatMap(({ life }) => life?.failure?.stack ?? []);
    return [states.join('; '), ...failures, ...this.lines.slice(-40)].join('\n');
  }

  protected inVain(message: string): Error {
    return new AssertionError({ message });
  }
}

/** Runs this many microtasks. */
export async function ticks(count: number): Promise<void> {
  for (let left = count; left > 0; left -= 1) await Promise.resolve();
}

/** The host name of a node with this number. */
export function hostOf(id: number): string {
  return `node-${id}`;
}

/** Options of nodes that are peers of each other. */
export function peersOf(ids: readonly number[]): Readonly<Record<number, string>> {
  return Object.fromEntries(ids.map((id) => [id, `${hostOf(id)}:2380`]));
}
