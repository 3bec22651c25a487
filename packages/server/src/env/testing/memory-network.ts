/**
 * A network inside one process, over any clock: hosts by name, streams and datagrams with delay, and faults on request.
 * A stream can be delayed, stall, be reset or lose its end; datagrams are in `memory-datagrams.ts`. Bytes are read at
 * delivery, not when they are written, which reveals a sender that reuses its buffer too early.
 */
import { systemWords } from '@kvorum/protocol';
import type { Clock } from '../env.js';
import {
  type Address,
  type Connection,
  type ConnectionHandler,
  type Listener,
  type Network,
  NetworkError,
} from '../network.js';
import { LimitedLines } from './limited-lines.js';
import { MemoryDatagrams } from './memory-datagrams.js';

/** Bytes that can wait in a stream before `write` returns false. */
const WRITE_MARK_BYTES = 256 * 1024;

const FIRST_FREE_PORT = 40_000;

/** The timing between hosts; a simulator has its own. `run` belongs to its host, which may be slow to run it. */
export interface NetworkTiming {
  /** Calls `run` at host `to` when data that leaves host `from` now arrives. `bytes` are those of a stream. */
  after(from: string, to: string, run: () => void, bytes?: number): void;
  /** Calls `run` at a host after some time. */
  later(host: string, delayMs: number, run: () => void): void;
  /** How many of the arrived bytes are delivered at once, ≥ 1. */
  chunkBytes(arrivedBytes: number): number;
  /** How often a datagram arrives: 0 if it is lost, 2 if it is duplicated. Each copy has its own delay. */
  datagramCopies(from: string, to: string): number;
}

type TimingClock = Pick<Clock, 'setTimer' | 'defer' | 'nowMs'>;

/** All hosts of one test. */
export class MemoryNetwork {
  /** One-way delay of data and connection attempts, without another timing. */
  delayMs = 0;
  /** The rate of the streams from one host to another, without another timing. */
  bytesPerMs = Number.POSITIVE_INFINITY;
  /** Names the queue of that rate. Streams with the same name share it. */
  queueOf = (from: string, to: string): string => `${from} ${to}`;
  /** How often each datagram arrives, without another timing. */
  datagramCopies: (from: string, to: string) => number = () => 1;
  readonly #timing: NetworkTiming;
  readonly #listeners = new Map<string, (connection: Connection) => void>();
  readonly #ends = new Set<MemoryConnection>();
  readonly #cuts = new Set<string>();
  readonly #datagrams: MemoryDatagrams;
  #nextPort = FIRST_FREE_PORT;

  constructor(timing: TimingClock | NetworkTiming) {
    this.#timing = 'after' in timing ? timing : this.#clockTiming(timing);
    this.#datagrams = new MemoryDatagrams({
      timing: this.#timing,
      isCut: (from, to) => this.isCut(from, to),
      freePort: () => this.#nextPort++,
    });
  }

  /** The network of the host with this name; others connect to it under the name. */
  host(name: string): Network {
    return {
      listen: (address, onConnection) => this.#listen(address, onConnection),
      connect: (address, timeoutMs) => this.#connect(name, address, timeoutMs),
      bindDatagrams: (address, onDatagram) => this.#datagrams.bind(name, address, onDatagram),
    };
  }

  /** Stops everything from one host to the other, until `heal`. Streams lose nothing, datagrams are lost. */
  cut(from: string, to: string): void {
    this.#cuts.add(`${from} ${to}`);
  }

  /** Ends all cuts; delayed data continues. */
  heal(): void {
    this.#cuts.clear();
    for (const end of this.#ends) end.pump();
  }

  /** Ends one cut. */
  mend(from: string, to: string): void {
    this.#cuts.delete(`${from} ${to}`);
    for (const end of this.#ends) if (end.local === from && end.remote.host === to) end.pump();
  }

  isCut(from: string, to: string): boolean {
    return this.#cuts.has(`${from} ${to}`);
  }

  /**
   * Resets every connection of the host, like the end of its process. Across a cut the other ends do not notice: the
   * connections are half-open.
   */
  resetHost(name: string): void {
    for (const end of [...this.#ends]) if (end.local === name) end.destroy();
  }

  /** Resets every connection between two hosts; data in flight is lost. Returns their number. */
  resetLink(a: string, b: string): number {
    const ends = [...this.#ends].filter(({ local, remote }) => local === a && remote.host === b);
    for (const end of ends) end.reset();
    return ends.length;
  }

  /** The end of a host's process: its connections are reset and nobody listens there. */
  stopHost(name: string): void {
    for (const key of [...this.#listeners.keys()]) if (key.startsWith(`${name}:`)) this.#listeners.delete(key);
    this.#datagrams.stopHost(name);
    this.resetHost(name);
  }

  #listen(address: Address, onConnection: (connection: Connection) => void): Promise<Listener> {
    const port = address.port === 0 ? this.#nextPort++ : address.port;
    const key = `${address.host}:${port}`;
    if (this.#listeners.has(key))
      return Promise.reject(new NetworkError(`cannot listen on ${key}: EADDRINUSE`, 'EADDRINUSE'));
    this.#listeners.set(key, onConnection);
    return Promise.resolve({
      address: { host: address.host, port },
      close: () => {
        this.#listeners.delete(key);
        return Promise.resolve();
      },
    });
  }

  #connect(from: string, address: Address, timeoutMs: number): Promise<Connection> {
    const { host, port } = address;
    const key = `${host}:${port}`;
    return new Promise((resolve, reject) => {
      let isOver = false;
      const fail = (code: string): void => {
        if (isOver) return;
        isOver = true;
        reject(new NetworkError(`cannot connect to ${key} (${systemWords(code)})`, code));
      };
      this.#timing.later(from, timeoutMs, () => fail('ETIMEDOUT'));
      if (this.isCut(from, host) || this.isCut(host, from)) return;
      this.#timing.after(from, host, () => {
        const accept = this.#listeners.get(key);
        if (accept === undefined) {
          this.#timing.after(host, from, () => fail('ECONNREFUSED'));
          return;
        }
        const near = new MemoryConnection(from, { host, port }, this.#surroundings());
        const far = new MemoryConnection(host, { host: from, port: this.#nextPort++ }, this.#surroundings());
        near.join(far);
        far.join(near);
        accept(far);
        this.#timing.after(host, from, () => {
          if (isOver) near.destroy();
          else resolve(near);
        });
      });
    });
  }

  #surroundings(): Surroundings {
    return {
      timing: this.#timing,
      isCut: (from, to) => this.isCut(from, to),
      opened: (end) => this.#ends.add(end),
      closed: (end) => this.#ends.delete(end),
    };
  }

  #clockTiming(clock: TimingClock): NetworkTiming {
    const lines = new LimitedLines();
    return {
      after: (from, to, run, bytes = 0) => {
        const delayMs = this.delayMs + lines.send(this.queueOf(from, to), clock.nowMs(), bytes, this.bytesPerMs);
        if (delayMs === 0) clock.defer(run);
        else clock.setTimer(delayMs, run);
      },
      later: (_host, delayMs, run) => {
        clock.setTimer(delayMs, run);
      },
      chunkBytes: (arrivedBytes) => arrivedBytes,
      datagramCopies: (from, to) => this.datagramCopies(from, to),
    };
  }
}

interface Surroundings {
  readonly timing: NetworkTiming;
  isCut(from: string, to: string): boolean;
  opened(end: MemoryConnection): void;
  closed(end: MemoryConnection): void;
}

/** Data in flight, or the end of the stream. */
interface Parcel {
  bytes: Uint8Array | 'end';
  hasArrived: boolean;
}

/** One end of a stream. */
export class MemoryConnection implements Connection {
  readonly local: string;
  readonly remote: Address;
  /** Number of `write` calls. */
  writes = 0;
  readonly #around: Surroundings;
  #far: MemoryConnection | undefined;
  #handler: ConnectionHandler | undefined;
  /** Written here, not yet taken by the other end. */
  #queue: Parcel[] = [];
  #queuedBytes = 0;
  #isFull = false;
  #isEnding = false;
  #isPaused = false;
  #isClosed = false;
  #closeError: NetworkError | undefined;
  #isCloseReported = false;

  constructor(local: string, remote: Address, around: Surroundings) {
    this.local = local;
    this.remote = remote;
    this.#around = around;
    around.opened(this);
  }

  join(far: MemoryConnection): void {
    this.#far = far;
  }

  setHandler(handler: ConnectionHandler): void {
    if (this.#handler !== undefined) throw new Error('a connection got a second handler');
    this.#handler = handler;
    // It may have been lost before it had a handler.
    if (this.#isClosed) this.#notifyClosedLater();
    else this.#far?.pump();
  }

  get queuedBytes(): number {
    return this.#queuedBytes;
  }

  write(bytes: Uint8Array): boolean {
    if (this.#isClosed || this.#isEnding) return false;
    this.writes += 1;
    this.#queuedBytes += bytes.length;
    this.#isFull = this.#queuedBytes >= WRITE_MARK_BYTES;
    this.#send(bytes);
    return !this.#isFull;
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#far?.pump();
  }

  end(): void {
    if (this.#isEnding) return;
    this.#isEnding = true;
    this.#send('end');
  }

  destroy(): void {
    if (this.#isClosed) return;
    this.#close(undefined);
    this.#notifyReset();
  }

  /** The connection breaks: both ends notice, or only this one across a cut. */
  reset(): void {
    if (this.#isClosed) return;
    this.#close(new NetworkError('ECONNRESET', 'ECONNRESET'));
    this.#notifyReset();
  }

  /** Delivers what has arrived, after the delay. */
  pump(): void {
    if (this.#isClosed || this.#queue.length === 0) return;
    this.#after(() => this.#deliver());
  }

  #send(bytes: Uint8Array | 'end'): void {
    const parcel: Parcel = { bytes, hasArrived: false };
    this.#queue.push(parcel);
    this.#after(
      () => {
        parcel.hasArrived = true;
        this.#deliver();
      },
      bytes === 'end' ? 0 : bytes.length,
    );
  }

  #notifyReset(): void {
    const far = this.#far;
    if (far === undefined || this.#around.isCut(this.local, far.local)) return;
    this.#after(() => far.#close(new NetworkError('ECONNRESET', 'ECONNRESET')));
  }

  /** Runs at the other end. */
  #after(run: () => void, bytes = 0): void {
    this.#around.timing.after(this.local, this.remote.host, run, bytes);
  }

  /** Runs at the other end: parcels arrive in order, whatever their delays. */
  #deliver(): void {
    const far = this.#far;
    if (far === undefined || this.#isClosed || this.#around.isCut(this.local, far.local)) return;
    // The other end is gone, and across a cut this end could not notice before.
    if (far.#isClosed) return far.#notifyReset();
    while (!far.#isPaused && far.#handler !== undefined && !far.#isClosed) {
      const parcel = this.#queue[0];
      if (parcel === undefined || !parcel.hasArrived) break;
      if (parcel.bytes === 'end') {
        this.#queue.shift();
        far.#onFarEnd();
        return;
      }
      const isWhole = this.#handOver(far.#handler, parcel, parcel.bytes);
      if (!isWhole) return this.pump();
    }
    if (this.#isFull && this.#queuedBytes === 0 && !this.#isClosed) {
      this.#isFull = false;
      this.#around.timing.after(far.local, this.local, () => {
        if (!this.#isClosed) this.#handler?.onDrain();
      });
    }
  }

  /** Gives the handler a part of the first parcel; returns whether that was all of it. */
  #handOver(handler: ConnectionHandler, parcel: Parcel, bytes: Uint8Array): boolean {
    const count = Math.min(bytes.length, this.#around.timing.chunkBytes(bytes.length));
    const isWhole = count === bytes.length;
    if (isWhole) this.#queue.shift();
    else parcel.bytes = bytes.subarray(count);
    this.#queuedBytes -= count;
    // A view that becomes invalid after the call, like a socket's receive buffer.
    const view = bytes.slice(0, count);
    handler.onData(view);
    view.fill(0xdd);
    return isWhole;
  }

  /** The other side sends no more: this side sends its rest and closes, too. */
  #onFarEnd(): void {
    if (this.#isClosed) return;
    if (this.#queue.every(({ bytes }) => bytes === 'end')) {
      const far = this.#far;
      this.#close(undefined);
      if (far !== undefined) far.#close(undefined);
      return;
    }
    this.end();
  }

  #close(error: NetworkError | undefined): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#queue = [];
    this.#queuedBytes = 0;
    this.#around.closed(this);
    this.#closeError = error;
    this.#notifyClosedLater();
  }

  /** Tells the handler that the connection is closed: once, and not before there is one. */
  #notifyClosedLater(): void {
    this.#around.timing.later(this.local, 0, () => {
      if (this.#handler === undefined || this.#isCloseReported) return;
      this.#isCloseReported = true;
      this.#handler.onClose(this.#closeError);
    });
  }
}
