/**
 * A driver for unstorage.
 *
 * `watch` also reports changes by other processes. It skips those that it lost to a restore or to compaction.
 */
import { toText } from '../base/bytes.js';
import { ClientError, invalidArgument } from '../base/errors.js';
import type { Kv } from '../kv-interface.js';
import { NEW_HISTORY } from '../servers/history.js';
import type { Watch } from '../watch/watch.js';
import type { WatchOptions } from '../watch/watch-types.js';
import { keysOf, setFor, writeAll } from './keys-of.js';

/** Unknown options are ignored, because Nitro passes some to every driver. */
export interface KvorumDriverOptions {
  /** A client or a node. */
  readonly kv?: Kv | undefined;
  /** Used without `kv`: a target for `connect()`. Default: this machine. */
  readonly url?: string | readonly string[] | undefined;
  /** The prefix of all keys, without the colon that follows it. Default `unstorage`. */
  readonly base?: string | undefined;
  /** Time to live of items in seconds. Default: they don't expire. */
  readonly ttl?: number | undefined;
}

export interface ItemOptions {
  /** Time to live in seconds. With 0 the item never expires; a negative value removes the item. */
  readonly ttl?: number | undefined;
}

interface Item {
  readonly key: string;
  readonly value: string;
  readonly options?: ItemOptions;
}

type Listener = (event: 'update' | 'remove', key: string) => unknown;

/**
 * A driver for `createStorage()`.
 * @example
 * const storage = createStorage({ driver: kvorumDriver({ url: 'kvorum://10.0.0.1' }) });
 * await storage.setItem('users:ann', { age: 41 }, { ttl: 60 });
 */
// unstorage drivers are default exports: Nitro and Nuxt import them by name.
// oxlint-disable-next-line import/no-default-export
export default function kvorumDriver(options: KvorumDriverOptions = {}) {
  const { kv, close } = keysOf(options.kv ?? options.url);
  const base = (options.base ?? 'unstorage').replace(/:$/, '');
  const prefix = base === '' ? '' : `${base}:`;
  const watches = new Set<AbortController>();
  const write = (key: string, value: string | Uint8Array, own?: ItemOptions): Promise<void> => {
    const ttl = own?.ttl ?? options.ttl ?? 0;
    return setFor(kv, { key: prefix + key, value, ms: ttl === 0 ? undefined : ttl * 1_000 });
  };
  return {
    name: 'kvorum',
    options,
    getInstance: (): Kv => kv,
    hasItem: async (key: string): Promise<boolean> => (await kv.get(prefix + key)) !== undefined,
    getItem: async (key: string): Promise<string | null> => (await kv.get(prefix + key))?.text() ?? null,
    getItems: async (items: readonly { readonly key: string }[]) => {
      const rows = await kv.getMany(items.map(({ key }) => prefix + key));
      return items.map(({ key }, at) => ({ key, value: rows[at]?.text() ?? null }));
    },
    getItemRaw: async (key: string): Promise<Buffer | null> => {
      const row = await kv.get(prefix + key);
      return row === undefined ? null : bytesOf(row.value);
    },
    setItem: write,
    setItems: async (items: readonly Item[], common?: ItemOptions): Promise<void> => {
      await writeAll(
        items,
        (item) => write(item.key, item.value, { ...common, ...item.options }),
        ({ value }) => value,
      );
    },
    /** Text and bytes are stored unchanged, everything else as JSON. */
    setItemRaw: async (key: string, value: unknown, own?: ItemOptions): Promise<void> => write(key, rawOf(value), own),
    removeItem: async (key: string): Promise<void> => {
      await kv.delete(prefix + key);
    },
    /** `ttl`: the remaining time to live in seconds. */
    getMeta: async (key: string): Promise<{ ttl?: number } | null> => {
      const row = await kv.get(prefix + key);
      if (row === undefined) return null;
      return row.ttlMs === undefined ? {} : { ttl: Math.ceil(row.ttlMs / 1_000) };
    },
    getKeys: async (within = ''): Promise<string[]> => {
      const rows = kv.list({ prefix: prefix + within, keysOnly: true });
      return rows.map((row) => row.keyText().slice(prefix.length)).toArray();
    },
    clear: async (within = ''): Promise<void> => {
      await kv.deletePrefix(prefix + within);
    },
    /** Ends all watches, and closes the connection if the driver opened it. */
    dispose: async (): Promise<void> => {
      for (const watch of watches) watch.abort();
      await close();
    },
    /** Reports changes from now on, no matter which program makes them. */
    watch: async (listener: Listener): Promise<() => void> => {
      const watch = new AbortController();
      watches.add(watch);
      await follow(kv, { prefix, signal: watch.signal, fragment: true }, listener);
      return () => {
        watches.delete(watch);
        watch.abort();
      };
    },
  };
}

/** Refuses values that JSON turns into `{}`, such as a Blob or a Map. */
function rawOf(value: unknown): string | Uint8Array {
  if (typeof value === 'string') return value;
  if (value instanceof ArrayBuffer) return new Uint8Array(value);
  if (ArrayBuffer.isView(value)) return bytesOf(value);
  const json: unknown = JSON.stringify(value);
  if (typeof json === 'string' && (json !== '{}' || Object.getPrototypeOf(value) === Object.prototype)) return json;
  throw invalidArgument('value', 'value must be text, bytes, or serializable as JSON');
}

function bytesOf({ buffer, byteOffset, byteLength }: ArrayBufferView): Buffer {
  return Buffer.from(buffer, byteOffset, byteLength);
}

const FROM_NOW_ON = 'The unstorage driver reports changes from now on; read cached items again';
const HISTORY_WARNING = `${NEW_HISTORY}, or the keyspace was dropped and created again. ${FROM_NOW_ON}`;
const GAP_WARNING = `changes were deleted by compaction or a recovery before a watch had read them. ${FROM_NOW_ON}`;

/** Resolves once the watch has started. The watch then runs until its signal aborts or `kv` closes. */
async function follow(kv: Kv, options: WatchOptions & { readonly prefix: string }, listener: Listener): Promise<void> {
  const first = kv.watch(options);
  await first.started();
  void report(first);

  async function report(watch: Watch): Promise<void> {
    try {
      for await (const { type, key } of watch.events()) {
        const item = toText(key).slice(options.prefix.length);
        // An error in the listener must not end the watch.
        void Promise.resolve().then(() => listener(type === 'put' ? 'update' : 'remove', item));
      }
    } catch (error) {
      const code = error instanceof ClientError ? error.code : undefined;
      // The changes that the watch has not read yet have been compacted.
      if (code === 'COMPACTED') {
        // A watch of several slots has no revision to go on from.
        if (error instanceof ClientError && error.field === 'cursor') process.emitWarning(`kvorum: ${GAP_WARNING}`);
        const fromRevision = error instanceof ClientError ? error.compactRevision : undefined;
        return report(kv.watch({ ...options, fromRevision }));
      }
      // Nobody knows which items differ after a restore, so only later changes are reported.
      if (code === 'HISTORY_CHANGED') {
        process.emitWarning(`kvorum: ${HISTORY_WARNING}`);
        return report(kv.watch(options));
      }
      if (code !== 'CANCELLED') process.emitWarning(`kvorum: a watch in the unstorage driver failed: ${String(error)}`);
    }
  }
}
