/** A program that makes bursts of calls on a few keys of its own, without awaiting them. It notes them by key. */
import { type CallOptions, ClientError, createClient, type Kv, type Txn } from '@kvorum/client';
import { KeyValue } from '@kvorum/client/internal/base/key-value.js';
import { type ClientHost, clientDepsOf } from '../api-clients/client-host.js';
import { CLIENT_PORT } from '../api-clients/client-port.js';
import type { KeyCall, KeyRead, KeyWrite } from '../checkers/key-order.js';
import { passingCodes } from '../recipes/recipe-program.js';
import type { Violate } from '../run-report.js';
import type { SimCluster } from '../sim-cluster.js';
import { textOf } from '../words.js';
import { chance, exponential, integerIn, pick, shuffled, spread } from '../world/chance.js';
import type { Tally } from '../world/tally.js';
import { withLateRequests } from './late-requests.js';

/** The programs have rights only below this prefix. */
export const ORDER_PREFIX = 'order/';
/** Each program uses two of them. */
export const tags = ['{a}', '{b}', '{c}', '{d}'];
/** A transaction of all these follows more writes than `after` can name. */
const names = ['x/1', 'x/2', 'x/3', 'y/1', 'y/2', 'y/3'];
/** Increments never lead from the value of one set to that of another. */
const VALUE_STEP = 10_000;

export interface OrderProgramDeps {
  readonly cluster: SimCluster;
  readonly keyspace: string;
  readonly counts: Tally;
  readonly violate: Violate;
  /** Mean time between bursts. */
  readonly thinkMs: number;
}

export class OrderProgram {
  /** By key, in the order in which they were made. */
  readonly calls = new Map<string, KeyCall[]>();
  made = 0;
  succeeded = 0;
  open = 0;
  isStopped = false;
  readonly #deps: OrderProgramDeps;
  readonly #host: ClientHost;
  readonly #prefixes: readonly string[];

  constructor(deps: OrderProgramDeps, name: string) {
    this.#deps = deps;
    this.#host = deps.cluster.addClientHost(name);
    const own = shuffled(this.#host.random, tags).slice(0, 2);
    this.#prefixes = own.map((tag) => `${ORDER_PREFIX}${tag}/${name}/`);
  }

  /** Its first burst comes before the client knows the cluster. */
  async run(): Promise<void> {
    const { processor, random } = this.#host;
    const think = () => new Promise<void>((go) => processor.setTimer(exponential(random, this.#deps.thinkMs), go));
    await think();
    for (const kv = this.#connect(); !this.isStopped; await think()) {
      const prefix = pick(random, this.#prefixes);
      const keys = shuffled(random, names).map((name) => prefix + name);
      const used = keys.slice(0, pick(random, [1, 2, 6]));
      const hastyShare = pick(random, [0, 0, 0.2, 1]);
      for (let left = Math.round(spread(random, 1, 30)); left > 0; left -= 1) {
        this.#callAny(kv, prefix, used, chance(random, hastyShare) ? this.#hasty() : {});
        // Then the earlier calls are on their way.
        if (chance(random, 0.1)) await new Promise<void>((go) => processor.setTimer(spread(random, 0.1, 30), go));
      }
      if (chance(random, 0.1)) await this.#count(kv, pick(random, used));
    }
  }

  #connect(): Kv {
    const { cluster, keyspace } = this.#deps;
    const { random, token } = this.#host;
    const grpc = { dialTimeoutMs: 500, keepaliveMs: 3_000, connectionsPerServer: 1 };
    const deps = clientDepsOf(this.#host, grpc);
    const options = {
      ...{ ...grpc, token, timeoutMs: integerIn(random, 2_000, 8_000), refreshMs: integerIn(random, 300, 3_000) },
      ...(chance(random, 0.5) && { attemptTimeoutMs: integerIn(random, 200, 1_000) }),
      ...(chance(random, 0.5) && { maxBatchOperations: pick(random, [1, 3, 8]) }),
    };
    const addresses = cluster.machines.map(({ name }) => `${name}:${CLIENT_PORT}`);
    const connections = withLateRequests(deps.connections, this.#host);
    const client = createClient(addresses, options, { ...deps, connections });
    return keyspace === 'default' ? client : client.keyspace(keyspace);
  }

  /** The options of a call that is given up early. */
  #hasty(): CallOptions {
    const { processor, random } = this.#host;
    const afterMs = Math.round(spread(random, 1, 300));
    if (chance(random, 0.5)) return { timeoutMs: afterMs };
    const cancel = new AbortController();
    processor.setTimer(afterMs, () => cancel.abort());
    return { signal: cancel.signal };
  }

  #callAny(kv: Kv, prefix: string, keys: readonly string[], options: CallOptions): void {
    const { random } = this.#host;
    const key = pick(random, keys);
    const number = (this.made += 1) * VALUE_STEP;
    const write = (call: KeyWrite, answer: Promise<{ readonly revision: number }>) =>
      this.#write(call.kind, [this.#note(key, call)], answer);
    const set = () => write({ kind: 'set', number }, kv.set(key, String(number), options));
    const get = () => {
      const read = this.#note<KeyRead>(key, { kind: 'get' });
      return this.#follow(
        'get',
        kv.get(key, options).then((row) => (read.seen = row?.modRevision ?? 0)),
      );
    };
    void pick(random, [
      ...[set, set, set, get, get, get],
      () => write({ kind: 'delete' }, kv.delete(key, options)),
      () => write({ kind: 'increment', number: 1 }, kv.increment(key, options)),
      () => write({ kind: 'expire' }, kv.expire(key, '1h', options)),
      () => this.#transact(kv.txn(), prefix, options),
      () => (chance(random, 0.5) ? this.#list(kv, prefix, options) : this.#transact(kv.txn(), prefix, options)),
    ])();
  }

  /** A transaction can write each key only once. */
  #transact(txn: Txn, prefix: string, options: CallOptions): Promise<void> {
    const { random } = this.#host;
    const number = this.made * VALUE_STEP;
    const cleared = chance(random, 0.3) ? pick(random, ['x/', 'y/', '']) : undefined;
    const isCleared = (name: string): boolean => cleared !== undefined && name.startsWith(cleared);
    const writes = names.filter(isCleared).map((name) => this.#note<KeyWrite>(prefix + name, { kind: 'delete' }));
    const reads = new Map<number, KeyRead>();
    const others = shuffled(random, names).filter((name) => !isCleared(name));
    for (const [at, name] of others.slice(0, pick(random, [1, 2, 3, 6])).entries()) {
      const key = prefix + name;
      const kind = pick(random, ['set', 'set', 'delete', 'increment', 'get'] as const);
      if (kind === 'set') txn.set(key, String(number));
      else txn[kind](key);
      if (kind === 'get') reads.set(at, this.#note<KeyRead>(key, { kind }));
      else writes.push(this.#note<KeyWrite>(key, { kind, number: kind === 'set' ? number : 1 }));
    }
    if (cleared !== undefined) txn.deletePrefix(prefix + cleared);
    // With rights, a node refuses this transaction, and its session never hears of it.
    if (chance(random, 0.1)) txn.delete(`forbidden/${prefix}`);
    const answer = txn.commit(options).then(({ revision, results }) => {
      for (const [at, read] of reads) read.seen = modRevisionOf(results[at]);
      return { revision };
    });
    return this.#write('transaction', writes, answer);
  }

  #list(kv: Kv, prefix: string, options: CallOptions): Promise<void> {
    const reads = names.map((name) => [prefix + name, this.#note<KeyRead>(prefix + name, { kind: 'list' })] as const);
    const list = async (): Promise<void> => {
      const rows = await kv.list({ prefix, ...options }).toArray();
      for (const [key, read] of reads) read.seen = rows.find((row) => row.keyText() === key)?.modRevision ?? 0;
    };
    return this.#follow('list', list());
  }

  /** The program awaits it, so no write can pass it. */
  #count(kv: Kv, key: string): Promise<void> {
    this.made += 1;
    const read = this.#note<KeyRead>(key, { kind: 'get' });
    const answer = kv.count({ prefix: key }).then((count) => (read.seen = count === 0 ? 0 : 'exists'));
    return this.#follow('count', answer);
  }

  #note<Call extends KeyWrite | KeyRead>(key: string, call: Call): Call {
    const calls = this.calls.getOrInsert(key, []);
    const noted: KeyWrite | KeyRead = call;
    calls.push(Object.assign(noted, { name: `call ${this.made} (${call.kind})` }));
    this.#deps.cluster.log.add(this.#host.name, `call ${this.made}: ${call.kind} ${key}`);
    return call;
  }

  #write(what: string, writes: readonly KeyWrite[], answer: Promise<{ readonly revision: number }>): Promise<void> {
    const end = (outcome: NonNullable<KeyWrite['outcome']>): string | number => {
      for (const write of writes) write.outcome = outcome;
      if (outcome === 'unknown') this.#deps.counts.add('ordered writes with an unknown outcome');
      return outcome;
    };
    const fail = (error: unknown): never => {
      end(error instanceof ClientError && !error.mayHaveHappened ? 'refused' : 'unknown');
      throw error;
    };
    return this.#follow(
      what,
      answer.then(({ revision }) => end(revision), fail),
    );
  }

  /** Counts and logs the last call that was made. Never rejects. */
  async #follow(what: string, answer: Promise<unknown>): Promise<void> {
    const { cluster, counts, violate } = this.#deps;
    const tell = `told call ${this.made} (${what})`;
    this.open += 1;
    try {
      cluster.log.add(this.#host.name, `${tell}: ${JSON.stringify(await answer) ?? 'ok'}`);
      this.succeeded += 1;
    } catch (error) {
      const { code = 'BUG', mayHaveHappened = false } = error instanceof ClientError ? error : {};
      if (!passingCodes.has(code) && code !== 'PERMISSION_DENIED') violate('typed errors', textOf(error));
      cluster.log.add(this.#host.name, `${tell}: ${code}${mayHaveHappened ? ', unknown' : ''}`);
      counts.add(`ordered calls that failed: ${code}`);
    }
    this.open -= 1;
  }
}

function modRevisionOf(result: unknown): number {
  return result instanceof KeyValue ? result.modRevision : 0;
}
