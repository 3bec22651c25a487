/**
 * gRPC connections to servers, one or more for each address. Works with any clock and byte stream, so the simulator can
 * use it.
 */
import type { CallOptions, ClientState, Clock, Connector, GrpcClientOptions, RemoteMethod } from '@kvorum/grpc';
import { createRuntime } from '@kvorum/grpc/internal/base/runtime.js';
import { GrpcClient } from '@kvorum/grpc/internal/client/grpc-client.js';
import { bytesCodec } from '@kvorum/grpc/internal/grpc/codec.js';
import { Metadata } from '@kvorum/grpc/internal/grpc/metadata.js';
import { historyIdHeader } from '@kvorum/protocol';
import type { AttemptOptions, Channel, Connections, TokenSource } from '../base/deps.js';

export interface GrpcConnectionsDeps {
  readonly clock: Clock;
  /** Opens byte streams to an address, `host:port`. `isUrgent` is true while the client lacks a server that answers. */
  readonly connectorOf: (address: string, isUrgent: () => boolean) => Connector;
}

export interface GrpcConnectionsOptions {
  readonly dialTimeoutMs: number;
  readonly keepaliveMs: number;
  readonly connectionsPerServer: number;
}

/** The limit for one response: enough for an event with two of the largest values, or a full batch. */
const MESSAGE_BYTES_MAX = 32 * 1024 * 1024;

/** Watches and other streams on one connection. A proxy may allow only a few more open calls, and other calls need room. */
const STREAMS_PER_CONNECTION_MAX = 100;

/** Servers allow 10,000 watches of shards on one connection, so a watch of more shards counts as several streams. */
const SHARDS_PER_STREAM = 10_000 / STREAMS_PER_CONNECTION_MAX;

/** Extra connections to one server for calls, if keyspaces share the channel and its connections are full. */
const SPARE_CONNECTIONS_MAX = 8;

type BytesMethod = RemoteMethod<Uint8Array, Uint8Array>;

export function grpcConnections(
  { clock, connectorOf }: GrpcConnectionsDeps,
  { dialTimeoutMs, keepaliveMs, connectionsPerServer }: GrpcConnectionsOptions,
): Connections {
  const runtime = createRuntime(clock);
  const options: GrpcClientOptions = {
    connectTimeoutMs: dialTimeoutMs,
    lookupWaitMs: dialTimeoutMs,
    keepaliveMs,
    messageBytesMax: MESSAGE_BYTES_MAX,
    http2: { pingTimeoutMs: keepaliveMs },
  };
  const clients = new Set<GrpcClient>();
  // A NAT forgets all connections of a machine together. Without this, a call would lose an attempt to each of them.
  const onSilent = (): void => {
    for (const client of clients) client.check();
  };
  const isUrgent = (): boolean => clients.size > 0 && ![...clients].some(({ state }) => state === 'ready');
  const clientOf = (connector: Connector): GrpcClient => {
    const onState = (state: ClientState): void => {
      if (state === 'closed') clients.delete(client);
    };
    const client: GrpcClient = new GrpcClient({ runtime, connector, onState, onSilent }, options);
    clients.add(client);
    return client;
  };
  return {
    open: (address, tokenFor) => {
      const connector = connectorOf(address, isUrgent);
      return new GrpcChannel(connectionsPerServer, () => clientOf(connector), tokenFor);
    },
  };
}

interface Connection {
  readonly client: GrpcClient;
  /** Open streams. */
  streams: number;
}

/** One server. Its connections are used in turn. */
class GrpcChannel implements Channel {
  readonly #open: () => GrpcClient;
  readonly #connections: readonly Connection[];
  /** Extra connections for streams. Each closes with its last stream. */
  readonly #further = new Set<Connection>();
  /** Extra connections for calls. Undefined unless the channel is shared. */
  #spare: GrpcClient[] | undefined = undefined;
  readonly #methods = new Map<string, BytesMethod>();
  readonly #tokenFor: TokenSource | undefined;
  /** The last history id and token that were sent, and their metadata. */
  #historyId = 0;
  #token: string | undefined = undefined;
  #metadata: Metadata | undefined = undefined;
  #next = 0;
  #isClosed = false;

  constructor(connections: number, open: () => GrpcClient, tokenFor: TokenSource | undefined) {
    this.#tokenFor = tokenFor;
    this.#open = open;
    this.#connections = Array.from({ length: connections }, () => ({ client: open(), streams: 0 }));
  }

  get lookupProblem(): string | undefined {
    const clients = this.#connections.map(({ client }) => client);
    // Calls get through on an open connection, so their timeouts have another cause.
    if (clients.some(({ state }) => state === 'ready')) return undefined;
    return clients.map(({ lookupProblem }) => lookupProblem).find(Boolean);
  }

  unary(path: string, request: Uint8Array, options: AttemptOptions): Promise<Uint8Array> {
    const client = this.#orSpare(this.#connection().client);
    const response = client.unary(this.#method(path), request, this.#callOptions(path, options));
    if (options.sendsAtOnce === true) client.flush();
    return response;
  }

  async *stream(path: string, request: Uint8Array, options: AttemptOptions): AsyncGenerator<Uint8Array> {
    const weight = Math.ceil((options.shards ?? 1) / SHARDS_PER_STREAM);
    const connection = this.#withRoom(STREAMS_PER_CONNECTION_MAX - weight);
    connection.streams += weight;
    try {
      const client = this.#orSpare(connection.client);
      for await (const part of client.serverStream(this.#method(path), request, this.#callOptions(path, options)))
        yield part;
    } finally {
      connection.streams -= weight;
      if (connection.streams === 0 && this.#further.delete(connection)) void connection.client.close();
    }
  }

  share(): void {
    this.#spare ??= [];
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    const clients = [...this.#connections, ...this.#further].map(({ client }) => client);
    await Promise.all([...clients, ...(this.#spare ?? [])].map((client) => client.destroy()));
  }

  /** The calls of a keyspace without a majority can fill a connection. */
  #orSpare(client: GrpcClient): GrpcClient {
    const spare = this.#spare;
    if (spare === undefined || !client.isFull || this.#isClosed) return client;
    if (spare.length < SPARE_CONNECTIONS_MAX && spare.every(({ isFull }) => isFull)) spare.push(this.#open());
    return spare.find(({ isFull }) => !isFull) ?? client;
  }

  #callOptions(path: string, options: AttemptOptions): CallOptions {
    const { timeoutMs, answerMarginMs, extraMs, signal, historyId = 0 } = options;
    const token = this.#tokenFor?.(path);
    const hasMetadata = historyId !== 0 || token !== undefined;
    if (hasMetadata && (historyId !== this.#historyId || token !== this.#token)) {
      this.#historyId = historyId;
      this.#token = token;
      this.#metadata = new Metadata();
      if (historyId !== 0) this.#metadata.append(historyIdHeader, String(historyId));
      if (token !== undefined) this.#metadata.append('authorization', `Bearer ${token}`);
    }
    const metadata = hasMetadata ? this.#metadata : undefined;
    return { timeoutMs, answerMarginMs, extraMs, signal, metadata };
  }

  #connection(): Connection {
    this.#next = (this.#next + 1) % this.#connections.length;
    const connection = this.#connections[this.#next];
    if (connection === undefined) throw new Error('connectionsPerServer must be 1 or more');
    return connection;
  }

  #withRoom(streamsMax: number): Connection {
    const next = this.#connection();
    if (this.#isClosed || next.streams <= streamsMax) return next;
    for (const connection of [...this.#connections, ...this.#further]) {
      if (connection.streams <= streamsMax) return connection;
    }
    const further = { client: this.#open(), streams: 0 };
    this.#further.add(further);
    return further;
  }

  #method(path: string): BytesMethod {
    let method = this.#methods.get(path);
    if (method === undefined) {
      method = { path, request: bytesCodec, response: bytesCodec };
      this.#methods.set(path, method);
    }
    return method;
  }
}
