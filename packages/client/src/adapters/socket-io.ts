/**
 * An adapter for Socket.IO. Servers write numbered batches of messages to one key, and watch it. A server has one write
 * open at a time, and repeats it after a failure; receivers skip a number that they have seen.
 */
import { randomUUID } from 'node:crypto';
import { setImmediate, setTimeout } from 'node:timers/promises';
import { gunzipSync, gzipSync } from 'node:zlib';
import { toText } from '../base/bytes.js';
import { checkOptions } from '../base/call-options-check.js';
import { ClientError, invalidArgument } from '../base/errors.js';
import type { Duration } from '../base/quantity.js';
import { durationMs } from '../kv/call-options.js';
import type { Kv } from '../kv-interface.js';
import { KvView } from '../kv-view.js';
import { checkPrefix, keysOf, type KvOrTarget, type OwnedKv } from './keys-of.js';

export interface KvorumAdapterOptions {
  /** The prefix of all keys. Servers with the same prefix are one application. Default `socket.io/`. */
  readonly prefix?: string | undefined;
  /** How long a message is sent again while writes fail. Default `'30s'`. */
  readonly retryFor?: Duration | undefined;
  /** Called when messages may be lost, or a call to the cluster fails. Default: a warning of the process. */
  readonly onError?: ((error: Error) => void) | undefined;
}

type Library<Adapter> = { Adapter: new (nsp: never) => Adapter; ClusterAdapter: object; MessageType: object };
type Namespace = { name: string; server: { _opts: { connectionStateRecovery?: unknown } } };
type Targets = { rooms: Set<string>; except?: Set<string>; flags?: { local?: boolean } };
type Member = { onMessage(message: object): void; publish(message: object): void; fetchSockets(to: Targets): unknown };
/** Once it is sealed, its write has begun, and it takes no more messages. */
type Batch = { number: number; atMs: number; texts: string[]; length: number; isSealed?: true };
type BusDeps = OwnedKv & { prefix: string; retryMs: number; report: (what: string, cause?: unknown) => void };

/** In characters, which take up to three bytes. A longer message is a batch of its own, and is compressed. */
const BATCH_LENGTH_MAX = 384 * 1024;
const WAITING_LENGTH_MAX = 64 * 1024 * 1024;
const SENDERS_MAX = 10_000;
const PAUSE_MS = 3_000;
const GZIP_START = 0x1f;
/** A write that fails with one of these would fail again. */
const finalCodes: ReadonlySet<string> = new Set(['REQUEST_TOO_LARGE', 'INVALID_ARGUMENT']);

/** Creates what `io.adapter()` takes, from the module socket.io-adapter and a client, a node or an address. */
export function kvorumAdapter<Adapter extends object>(
  library: Library<Adapter>,
  given?: KvOrTarget,
  options: KvorumAdapterOptions = {},
): (namespace: object) => Adapter {
  if (typeof library?.ClusterAdapter !== 'function')
    throw invalidArgument('library', "the first argument must be the module: import * as … from 'socket.io-adapter'");
  checkOptions(options, new Set(['prefix', 'retryFor', 'onError']));
  const { prefix = 'socket.io/', retryFor = '30s', onError = (error) => process.emitWarning(error) } = options;
  if (typeof onError !== 'function') throw invalidArgument('onError', 'onError must be a function');
  const report = (what: string, cause?: unknown): void => {
    const message = `kvorum/socket.io: ${what}${cause instanceof Error ? `: ${cause.message}` : ''}`;
    queueMicrotask(() => onError(new Error(message, { cause })));
  };
  const deps = { prefix: checkPrefix(prefix), retryMs: durationMs('retryFor', retryFor), report };
  const buses = new WeakMap<object, Bus>();
  // Socket.IO calls this with `new`, which an arrow function does not allow.
  return function (namespace) {
    const { name, server } = namespace as Namespace;
    if (name === '/' && server._opts.connectionStateRecovery)
      process.emitWarning('kvorum/socket.io recovers no connection state; remove the option connectionStateRecovery');
    const bus = buses.getOrInsertComputed(server, () => new Bus({ ...keysOf(given), ...deps }));
    const adapter: Adapter & Member = Reflect.construct(library.ClusterAdapter as () => void, [namespace]);
    return Object.assign(adapter, localFirst(library, adapter), bus.join(name, adapter));
  };
}

/** The base class serves this server's sockets after an `await`, so that a `socket.emit` could pass a broadcast. */
function localFirst({ Adapter, MessageType }: Library<object>, adapter: Member): object {
  const local = (method: string, ...args: unknown[]): unknown => Adapter.prototype[method].apply(adapter, args);
  const share = (type: string, { rooms, except, flags }: Targets, rest: object): typeof local => {
    const data = { ...rest, opts: { rooms: [...rooms], except: [...(except ?? [])], flags } };
    if (!flags?.local) adapter.publish({ type: Reflect.get(MessageType, type), data });
    return local;
  };
  const fetchAll = adapter.fetchSockets.bind(adapter);
  return {
    broadcast: (packet: object, to: Targets) => share('BROADCAST', to, { packet })('broadcast', packet, to),
    addSockets: (to: Targets, rooms: unknown) => share('SOCKETS_JOIN', to, { rooms })('addSockets', to, rooms),
    delSockets: (to: Targets, rooms: unknown) => share('SOCKETS_LEAVE', to, { rooms })('delSockets', to, rooms),
    disconnectSockets: (to: Targets, close: boolean) =>
      share('DISCONNECT_SOCKETS', to, { close })('disconnectSockets', to, close),
    fetchSockets: (to: Targets) => (to.flags?.local ? local('fetchSockets', to) : fetchAll(to)),
    // Offsets serve only the recovery of connections, and would reach clients as a further argument.
    addOffsetIfNecessary: () => undefined,
  };
}

/** Carries the messages of all namespaces of one server. */
class Bus {
  readonly #id = randomUUID();
  readonly #deps: BusDeps;
  readonly #members = new Map<string, Member>();
  readonly #closing = new AbortController();
  readonly #listening = Promise.withResolvers<void>();
  /** The last batch of each sender. The sender that has been silent longest comes first. */
  readonly #seen = new Map<string, number>();
  readonly #waiting: Batch[] = [];
  #waitingLength = 0;
  #lastNumber = 0;
  /** The messages of this turn that could not be queued. They are reported together. */
  #refused = 0;
  #writing: Promise<void> | undefined;
  /** Set after a report, because an outage fails the calls of all namespaces at once. */
  #quietUntilMs = 0;

  constructor(deps: BusDeps) {
    this.#deps = deps;
    void this.#listen(deps, this.#closing.signal);
  }

  /** Throws once the client has learned that its keyspace is a cache. */
  get #kv(): Kv {
    KvView.refuseCache(this.#deps.kv, 'Socket.IO servers');
    return this.#deps.kv;
  }

  /** Renews a key that makes other servers await this one's answers. With heartbeats, a new server would know none. */
  join(name: string, member: Member): object {
    const { signal } = this.#closing;
    const prefix = `${this.#deps.prefix}servers/${encodeURIComponent(name)}/`;
    const key = prefix + this.#id;
    const isJoined = (): boolean => this.#members.get(name) === member && !signal.aborted;
    const failed = (cause: unknown): undefined => {
      if (!isJoined() || performance.now() < this.#quietUntilMs) return;
      this.#quietUntilMs = performance.now() + PAUSE_MS;
      this.#deps.report('the other servers are out of reach', cause);
    };
    const renew = async (): Promise<unknown> => this.#kv.set(key, '', { ttl: '10s', signal });
    const list = async () => this.#kv.list({ prefix }).toArray();
    this.#members.set(name, member);
    void Promise.race([this.#listening.promise, pause()]).then(async () => {
      for (; isJoined(); await pause()) await renew().catch(failed);
    });
    let counting: Promise<number> | undefined;
    const count = async (): Promise<number> => {
      const rows = await list().catch(failed);
      counting = undefined;
      // Socket.IO catches no rejection. With an infinite count, its request times out instead of ending incomplete.
      return rows ? 1 + rows.filter((row) => row.keyText() !== key).length : Infinity;
    };
    const close = async (): Promise<void> => {
      if (this.#members.get(name) !== member) return;
      this.#members.delete(name);
      // If this fails, the key expires.
      const leaving = this.#deps.kv.delete(key, { timeoutMs: PAUSE_MS }).catch(() => undefined);
      if (this.#members.size > 0) return;
      this.#closing.abort();
      await Promise.all([leaving, this.#writing]).then(this.#deps.close);
    };
    const doPublish = async (message: object): Promise<void> => this.#send(message);
    const doPublishResponse = (_: string, response: object): Promise<void> => doPublish(response);
    return { doPublish, doPublishResponse, serverCount: () => (counting ??= count()), close };
  }

  #send(message: object): void {
    try {
      const text = encode(message, this.#id);
      if (this.#waitingLength + text.length > WAITING_LENGTH_MAX) throw new RangeError('64 MiB of messages wait');
      let batch = this.#waiting.at(-1);
      if (batch === undefined || batch.isSealed || batch.length + text.length > BATCH_LENGTH_MAX) {
        batch = { number: ++this.#lastNumber, atMs: performance.now(), texts: [], length: 0 };
        this.#waiting.push(batch);
      }
      batch.texts.push(text);
      batch.length += text.length;
      this.#waitingLength += text.length;
      this.#writing ??= this.#write(this.#deps);
    } catch (cause) {
      // The gap in the numbers tells the receivers.
      this.#lastNumber += 1;
      if (++this.#refused > 1) return;
      queueMicrotask(() => {
        this.#deps.report(unsent(this.#refused), cause);
        this.#refused = 0;
      });
    }
  }

  async #write({ prefix, retryMs, report }: BusDeps): Promise<void> {
    await setImmediate();
    for (let batch = this.#waiting[0]; batch !== undefined; batch = this.#waiting[0]) {
      batch.isSealed = true;
      const text = `${this.#id}\n${batch.number}\n[${batch.texts.join()}]`;
      try {
        await this.#kv.set(`${prefix}messages`, batch.length > BATCH_LENGTH_MAX ? gzipSync(text) : text, { ttl: '1m' });
        this.#take((each) => each === batch);
      } catch (cause) {
        const isOver = ({ atMs }: Batch) => this.#closing.signal.aborted || performance.now() - atMs >= retryMs;
        const isRefused = cause instanceof ClientError && finalCodes.has(cause.code);
        const lost = this.#take(isRefused ? (each) => each === batch : isOver);
        if (lost > 0) report(unsent(lost), cause);
        else await setTimeout(PAUSE_MS / 10);
      }
    }
    this.#writing = undefined;
  }

  /** Removes the oldest batches, as far as they have ended, and counts their messages. */
  #take(hasEnded: (batch: Batch) => boolean): number {
    const taken = this.#waiting.splice(0, this.#waiting.findLastIndex(hasEnded) + 1);
    for (const { length } of taken) this.#waitingLength -= length;
    return taken.reduce((sum, { texts }) => sum + texts.length, 0);
  }

  async #listen({ kv, prefix, report }: BusDeps, signal: AbortSignal, fromRevision?: number): Promise<void> {
    for (let start: number | undefined; !signal.aborted; start = undefined) {
      try {
        const watch = kv.watch({ key: `${prefix}messages`, fromRevision, signal });
        start = await watch.started();
        this.#listening.resolve();
        for await (const { kv: row } of watch.events()) if (row) this.#guard(() => this.#receive(row.value));
      } catch (cause) {
        if (!signal.aborted) report('this server may miss messages of the others', cause);
        fromRevision = cause instanceof ClientError ? cause.compactRevision : undefined;
        if (cause instanceof ClientError && cause.code === 'CANCELLED') this.#closing.abort();
        else if (start === undefined && fromRevision === undefined) await pause();
      }
    }
  }

  #receive(stored: Uint8Array): void {
    const [sender = '', digits, json = ''] = toText(stored[0] === GZIP_START ? gunzipSync(stored) : stored).split('\n');
    const number = Number(digits);
    const last = this.#seen.get(sender) ?? number - 1;
    if (sender === this.#id || number <= last) return;
    const revive = (_: string, value: unknown): unknown =>
      typeof value === 'string' && value.startsWith(sender) ? Buffer.from(value.slice(sender.length), 'base64') : value;
    const messages: { nsp: string }[] = JSON.parse(json, json.includes(sender) ? revive : undefined);
    if (number > last + 1) this.#deps.report('this server has missed messages of another one');
    this.#seen.delete(sender);
    if (this.#seen.set(sender, number).size > SENDERS_MAX) this.#seen.delete(this.#seen.keys().next().value ?? '');
    for (const message of messages) this.#guard(() => this.#members.get(message.nsp)?.onMessage(message));
  }

  #guard(handle: () => void): void {
    Promise.try(handle).catch((cause) => this.#deps.report('a received message could not be handled', cause));
  }
}

const pause = (): Promise<void> => setTimeout(PAUSE_MS, undefined, { ref: false });
const unsent = (count: number): string => `${count} of this server's messages may not have reached the others`;

/** Bytes become base64 behind the sender's id. Socket.IO's clients never see that id, so their text is not mistaken. */
function encode(message: object, id: string): string {
  return JSON.stringify(message, function (this: Record<string, unknown>, name, value: unknown) {
    const bytes = typeof value === 'object' ? (bytesOf(this[name]) ?? bytesOf(value)) : undefined;
    return bytes === undefined ? value : id + bytes.toString('base64');
  });
}

function bytesOf(value: unknown): Buffer | undefined {
  if (ArrayBuffer.isView(value)) return Buffer.from(value.buffer, value.byteOffset, value.byteLength);
  return value instanceof ArrayBuffer ? Buffer.from(value) : undefined;
}
