/** A client and one server with real gRPC, in virtual time. All their connections share a line, with a long queue. */
import type { ByteConnection, Clock } from '@kvorum/grpc';
import { bytesCodec, createRuntime, GrpcServer, unary } from '@kvorum/grpc';
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';
import { type ClientOptions, resolveClientOptions } from '../base/options.js';
import type { Client } from '../client.js';
import { createClient } from '../connect.js';
import { grpcConnections } from '../node/grpc-channel.js';
import { FakeCluster } from './fake-cluster.js';

const ADDRESS = 'a:1';
const PACKET_BYTES = 16_000;
const DELAY_MS = 50;

/** One direction of the line. Its connections take turns, with one packet each. */
interface Direction {
  readonly turns: (() => number)[][];
  isBusy: boolean;
}

export class SlowLine {
  /** Answers the calls, and lists them. */
  readonly cluster = new FakeCluster([ADDRESS]);
  readonly clock = this.cluster.clock;
  readonly client: Client;
  /** In both directions. */
  sentBytes = 0;
  /** Nothing arrives any more. */
  isFrozen = false;
  /** How long the server works on a call. */
  workMsOf = (_method: string, _request: Uint8Array): number => 0;
  readonly #bytesPerMs: number;

  constructor(megabits: number, options: ClientOptions = {}) {
    this.#bytesPerMs = megabits * 125;
    const clock: Clock = {
      now: () => this.clock.nowMs(),
      setTimer: (delayMs, run) => this.clock.schedule(delayMs, run),
      endOfTurn: (run) => void this.clock.schedule(0, run),
    };
    const server = this.#server(clock);
    const up: Direction = { turns: [], isBusy: false };
    const down: Direction = { turns: [], isBusy: false };
    const connect = (): Promise<ByteConnection> => {
      const near: ByteConnection = this.#end(up, () => far);
      const far: ByteConnection = this.#end(down, () => near);
      server.accept(far);
      return Promise.resolve(near);
    };
    const connectorOf = (authority: string) => ({ authority, scheme: 'http' as const, connect });
    const connections = grpcConnections({ clock, connectorOf }, resolveClientOptions(options));
    this.client = createClient([ADDRESS], options, { ...this.cluster.deps, connections });
  }

  #server(clock: Clock): GrpcServer {
    const channel = this.cluster.open(ADDRESS);
    const work = (name: string, request: Uint8Array) =>
      new Promise<void>((resolve) => void clock.setTimer(this.workMsOf(name, request), resolve));
    const methodOf = (name: string, path: string) =>
      unary(bytesCodec, bytesCodec, (request) => work(name, request).then(() => channel.unary(path, request, {})));
    const services = new Map(Object.entries(kvMethods).map(([name, { path }]) => [path, methodOf(name, path)]));
    return new GrpcServer({ runtime: createRuntime(clock), services });
  }

  #end(direction: Direction, other: () => ByteConnection): ByteConnection {
    const packets: (() => number)[] = [];
    const write = (bytes: Uint8Array): boolean => {
      if (packets.length === 0) direction.turns.push(packets);
      for (let at = 0; at < bytes.length; at += PACKET_BYTES) {
        const packet = Buffer.from(bytes.subarray(at, at + PACKET_BYTES));
        packets.push(() => this.#carry(packet, other()));
      }
      if (!direction.isBusy) this.#sendNext(direction);
      return true;
    };
    const nothing = (): void => undefined;
    const unused = { end: nothing, destroy: nothing, pause: nothing, resume: nothing, queuedBytes: 0, remote: ADDRESS };
    return { ...unused, write, writeAll: (chunks) => write(Buffer.concat(chunks)), handler: undefined };
  }

  #sendNext(direction: Direction): void {
    const packets = direction.turns.shift();
    direction.isBusy = packets !== undefined;
    if (packets === undefined) return;
    this.clock.schedule(packets.shift()?.() ?? 0, () => this.#sendNext(direction));
    if (packets.length > 0) direction.turns.push(packets);
  }

  /** Returns how long the packet occupies the line. */
  #carry(packet: Uint8Array, to: ByteConnection): number {
    const timeMs = packet.length / this.#bytesPerMs;
    this.sentBytes += packet.length;
    this.clock.schedule(timeMs + DELAY_MS, () => {
      if (!this.isFrozen) to.handler?.onData(packet);
    });
    return timeMs;
  }
}
