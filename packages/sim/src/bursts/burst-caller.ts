/** A program that writes many new keys at once, again and again, with short timeouts and without waiting for answers. */
import { type Channel, ClientError, type Connections, createClient } from '@kvorum/client';
import { failureOf } from '@kvorum/client/internal/servers/failure.js';
import { decodeUtf8, encodeUtf8 } from '@kvorum/core/base/utf8.js';
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';
import { type ClientHost, clientDepsOf } from '../api-clients/client-host.js';
import { CLIENT_PORT } from '../api-clients/client-port.js';
import type { BurstNotes, Outcome } from '../checkers/bursts.js';
import { passingCodes } from '../recipes/recipe-program.js';
import type { Violate } from '../run-report.js';
import type { SimCluster } from '../sim-cluster.js';
import { textOf } from '../words.js';
import { chance, exponential, integerIn, pick } from '../world/chance.js';

export const BURST_PREFIX = 'burst/';

export interface BurstCallerDeps {
  readonly cluster: SimCluster;
  readonly keyspace: string;
  readonly notes: BurstNotes;
  readonly violate: Violate;
  /** Mean time between bursts. */
  readonly thinkMs: number;
}

/** Resolves with the revision. */
type Write = (key: string, timeoutMs: number) => Promise<number>;

const grpcOptions = { dialTimeoutMs: 500, keepaliveMs: 3_000, connectionsPerServer: 1 };

export class BurstCaller {
  isStopped = false;
  readonly #deps: BurstCallerDeps;
  readonly #host: ClientHost;
  readonly #write: Write;
  #keys = 0;

  /** Of each four callers, the first makes plain gRPC calls. The others use the real client, one without sessions. */
  constructor(deps: BurstCallerDeps, at: number) {
    this.#deps = deps;
    this.#host = deps.cluster.addClientHost(`b${at}`);
    this.#write = at % 4 === 0 ? plainCalls(deps, this.#host) : realClient(deps, this.#host, at % 4 !== 1);
  }

  start(): void {
    const { processor, random, name } = this.#host;
    processor.setTimer(exponential(random, this.#deps.thinkMs), () => {
      if (this.isStopped) return;
      const timeoutMs = pick(random, [200, 300, 600, 1_500]);
      const tags = this.#deps.keyspace === 'default' ? ['a'] : ['a', 'b', 'c', 'd'];
      for (let left = integerIn(random, 20, 120); left > 0; left -= 1)
        void this.#writeOne(`${BURST_PREFIX}{${pick(random, tags)}}/${name}/${(this.#keys += 1)}`, timeoutMs);
      this.start();
    });
  }

  /** Never rejects. */
  async #writeOne(key: string, timeoutMs: number): Promise<void> {
    const { notes, cluster } = this.#deps;
    notes.outcomes.set(key, 'open');
    const outcome = await this.#write(key, timeoutMs).catch((error: unknown) => this.#outcomeOf(error));
    notes.outcomes.set(key, outcome);
    cluster.log.add(this.#host.name, `told ${key}: ${outcome}`);
  }

  #outcomeOf(cause: unknown): Outcome {
    if (!(cause instanceof ClientError)) return failureOf(cause).isNotDone ? 'refused' : 'unknown';
    if (!passingCodes.has(cause.code)) this.#deps.violate('typed errors', textOf(cause));
    return cause.mayHaveHappened ? 'unknown' : 'refused';
  }
}

/** One call for each key, which is never repeated. Some have no deadline, and are cancelled instead. */
function plainCalls({ cluster, keyspace }: BurstCallerDeps, host: ClientHost): Write {
  const { connections } = clientDepsOf(host, grpcOptions);
  const channels = cluster.machines.map(({ name }) => connections.open(`${name}:${CLIENT_PORT}`));
  const { path, request, response } = kvMethods.set;
  let channel = pick(host.random, channels);
  return async (key, timeoutMs) => {
    if (chance(host.random, 0.003)) channel = pick(host.random, channels);
    const cancel = new AbortController();
    const timer = chance(host.random, 0.2) ? host.processor.setTimer(timeoutMs, () => cancel.abort()) : undefined;
    const bytes = request.encode({ keyspace, key: encodeUtf8(key) });
    const answer = channel.unary(path, bytes, timer === undefined ? { timeoutMs } : { signal: cancel.signal });
    return response.decode(await answer.finally(() => timer?.cancel())).revision;
  };
}

/** Its batches are small and many, so that they wait at the gate and not in the client. */
function realClient({ cluster, keyspace, notes }: BurstCallerDeps, host: ClientHost, session: boolean): Write {
  const deps = clientDepsOf(host, grpcOptions);
  const connections: Connections = { open: (address) => notingBatches(deps.connections.open(address), notes) };
  const options = { session, maxBatchOperations: integerIn(host.random, 2, 8), maxBatchesInFlight: 32 };
  const addresses = cluster.machines.map(({ name }) => `${name}:${CLIENT_PORT}`);
  const client = createClient(addresses, { ...grpcOptions, ...options }, { ...deps, connections });
  const kv = keyspace === 'default' ? client : client.keyspace(keyspace);
  return async (key, timeoutMs) => (await kv.set(key, '', { timeoutMs })).revision;
}

/** Only the channel sees which writes share a message, and the refusals that the client answers with a retry. */
function notingBatches(channel: Channel, { messages }: BurstNotes): Channel {
  const [unary, stream] = [channel.unary.bind(channel), channel.stream.bind(channel)];
  const note = (path: string, bytes: Uint8Array): ((cause: unknown) => never) => {
    const message = { keys: keysOf(path, bytes), isRefused: false };
    messages.push(message);
    return (cause) => {
      message.isRefused = failureOf(cause).isNotDone;
      throw cause;
    };
  };
  channel.unary = (path, bytes, options) => unary(path, bytes, options).catch(note(path, bytes));
  channel.stream = async function* (path, bytes, options) {
    const failed = note(path, bytes);
    try {
      yield* stream(path, bytes, options);
    } catch (cause) {
      failed(cause);
    }
  };
  return channel;
}

function keysOf(path: string, bytes: Uint8Array): string[] {
  const { set, batch, streamBatch } = kvMethods;
  if (path === set.path) return [decodeUtf8(set.request.decode(bytes).key)];
  if (path !== batch.path && path !== streamBatch.path) return [];
  return batch.request.decode(bytes).operations.flatMap((item) => (item.set ? [decodeUtf8(item.set.key)] : []));
}
