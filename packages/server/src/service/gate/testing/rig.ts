/** An `Admission` in virtual time, with calls that a test starts and ends. */
import assert from 'node:assert/strict';
import { createNodeMetrics } from '../../../env/node-metrics.js';
import { silentLog } from '../../../env/silent-log.js';
import { ManualClock } from '../../../env/testing/manual-clock.js';
import { Admission, type GateOptions } from '../admission.js';
import type { Ticket } from '../ticket.js';

export interface Call {
  readonly source: string;
  readonly place: Ticket;
  state: 'waiting' | 'running' | 'refused' | 'dropped' | 'ended';
}

interface Wanted {
  readonly operations?: number;
  readonly bytes?: number;
  readonly timeoutMs?: number | undefined;
}

export class Rig {
  readonly clock = new ManualClock({ isStepped: true });
  readonly metrics = createNodeMetrics().gate;
  readonly lines: string[] = [];
  readonly started: Call[] = [];
  readonly gate: Admission;
  readonly refusals: [connection: object, operations: number][] = [];
  readonly withLeases = new Set<object>();
  syncMs = 0;
  /** Of each request of a connection that is an object. */
  cost = 1;
  compilerLimits = 0;
  readonly outages = { electionMs: Number.NEGATIVE_INFINITY, connectionMs: Number.NEGATIVE_INFINITY };
  /** Running calls, the oldest first. */
  #running: Call[] = [];

  constructor(options: Partial<GateOptions> = {}, limits = { wide: 8, tight: 4 }) {
    const note = (message: string, fields = {}) => void this.lines.push(`${message} ${JSON.stringify(fields)}`);
    const log = { ...silentLog, warn: note, info: note };
    const meter = {
      costOf: (_connection: object, requests: number) => this.cost * requests,
      hasLeases: (connection: object) => this.withLeases.has(connection),
      countRefused: (connection: object, operations: number) => void this.refusals.push([connection, operations]),
      busiestCallers: () => 'ann',
    };
    const limitCompiler = (): void => {
      this.compilerLimits += 1;
    };
    const node = { meter, limitCompiler, lastSyncMs: () => this.syncMs, outages: this.outages };
    const all = { requestQueueBytes: 2 ** 30, refuseOverload: true, ...options };
    this.gate = new Admission({ clock: this.clock, log, metrics: this.metrics, ...node }, all, limits);
  }

  call(source: string, { operations = 1, bytes = 0, timeoutMs }: Wanted = {}): Call {
    const place = this.gate.enter(source, operations, bytes, timeoutMs);
    const call: Call = { source, place, state: place.isRefused ? 'refused' : 'waiting' };
    const start = (): void => {
      assert.equal(call.state, 'waiting');
      call.state = 'running';
      this.started.push(call);
      this.#running.push(call);
    };
    const refuse = (): void => {
      assert.equal(call.state, 'waiting');
      call.state = 'refused';
    };
    if (place.isWaiting) place.waiter = { start, refuse, onExpired: () => this.cancel(call) };
    else if (!place.isRefused) start();
    if (place.isWaiting && timeoutMs !== undefined && timeoutMs < 5_000)
      this.clock.setTimer(timeoutMs, () => this.cancel(call));
    return call;
  }

  calls(count: number, source: string, wanted?: Wanted): Call[] {
    return Array.from({ length: count }, () => this.call(source, wanted));
  }

  cancel(call: Call): void {
    if (call.state === 'waiting') call.state = 'dropped';
    call.place.abandon();
  }

  /** Ends the oldest running calls, if they have run for `takesMs`. */
  finish(count: number, takesMs = 0): void {
    const isDone = ({ place }: Call) => this.clock.nowMs() - place.sinceMs - place.waitedMs >= takesMs;
    for (const call of this.#running.slice(0, count).filter(isDone)) {
      call.state = 'ended';
      call.place.end(true);
    }
    this.#running = this.#running.filter(({ state }) => state === 'running');
  }

  turn(afterMs = 0): void {
    this.clock.advance(afterMs);
    this.clock.runDeferred();
  }

  /** The node ends 20 calls a second. `send` runs every 50 ms. Returns the calls that it has made. */
  serve(forMs: number, send: () => Call[] = () => []): Call[] {
    const sent: Call[] = [];
    for (let ms = 0; ms < forMs; ms += 50) {
      sent.push(...send());
      this.finish(1);
      this.turn(50);
    }
    return sent;
  }
}
