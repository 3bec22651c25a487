/**
 * Finds the watchers of a key. Those of single keys and prefixes are found by looking up the key and its prefixes, one
 * per different length; only those of other ranges are checked one by one. So 10,000 watchers on different keys cost a
 * change no more than one.
 */
import { Buffer } from 'node:buffer';

/** V8 keeps a Uint8Array up to this size in its heap. */
const HEAP_BYTES_MAX = 64;

/** The keys a watcher wants, from {@link nameOf}. */
export type WatchedKeys =
  | { readonly kind: 'key'; readonly key: string }
  | { readonly kind: 'prefix'; readonly prefix: string }
  | { readonly kind: 'range'; readonly start: string; readonly end: string | undefined };

/** A set of watchers, indexed by their keys. */
export class WatcherIndex<W extends { readonly keys: WatchedKeys }> {
  readonly #byKey = new Map<string, Set<W>>();
  readonly #byPrefix = new Map<string, Set<W>>();
  /** Watchers by prefix length. */
  readonly #prefixLengths = new Map<number, number>();
  readonly #ranges = new Set<W>();
  /** How many watched keys and prefixes have each fingerprint. Most changes have none of them, and need no name. */
  readonly #fingerprints = new Map<number, number>();

  add(watcher: W): void {
    const { keys } = watcher;
    if (keys.kind === 'range') this.#ranges.add(watcher);
    else if (keys.kind === 'key' ? addTo(this.#byKey, keys.key, watcher) : addTo(this.#byPrefix, keys.prefix, watcher))
      this.#count(keys, 1);
  }

  delete(watcher: W): void {
    const { keys } = watcher;
    if (keys.kind === 'range') this.#ranges.delete(watcher);
    else if (
      keys.kind === 'key'
        ? deleteFrom(this.#byKey, keys.key, watcher)
        : deleteFrom(this.#byPrefix, keys.prefix, watcher)
    )
      this.#count(keys, -1);
  }

  /** All watchers that want `key`, in an order that depends only on the order of `add`. */
  match(key: Uint8Array): readonly W[] {
    const found: W[] = [];
    if (!this.#mayMatch(key)) return found;
    const name = nameOf(key);
    pushAll(found, this.#byKey.get(name));
    for (const length of this.#prefixLengths.keys()) {
      if (length <= name.length) pushAll(found, this.#byPrefix.get(name.slice(0, length)));
    }
    for (const watcher of this.#ranges) if (isInRange(watcher.keys, name)) found.push(watcher);
    return found;
  }

  #mayMatch(key: Uint8Array): boolean {
    if (this.#ranges.size > 0 || this.#fingerprints.has(fingerprintOf(key, key.length))) return true;
    for (const length of this.#prefixLengths.keys())
      if (length < key.length && this.#fingerprints.has(fingerprintOf(key, length))) return true;
    return false;
  }

  #count(keys: Exclude<WatchedKeys, { kind: 'range' }>, change: number): void {
    const name = keys.kind === 'key' ? keys.key : keys.prefix;
    countIn(this.#fingerprints, fingerprintOf(name, name.length), change);
    if (keys.kind === 'prefix') countIn(this.#prefixLengths, name.length, change);
  }
}

/** Of the first `length` bytes: their number, and the last three. It fits into V8's small integers. */
function fingerprintOf(key: Uint8Array | string, length: number): number {
  let fingerprint = length & 0x3f;
  for (let at = Math.max(0, length - 3); at < length; at += 1)
    fingerprint = (fingerprint << 8) | (typeof key === 'string' ? key.charCodeAt(at) : (key[at] ?? 0));
  return fingerprint;
}

function countIn(counts: Map<number, number>, item: number, change: number): void {
  const count = (counts.get(item) ?? 0) + change;
  if (count === 0) counts.delete(item);
  else counts.set(item, count);
}

function isInRange(keys: WatchedKeys, name: string): boolean {
  return keys.kind === 'range' && name >= keys.start && (keys.end === undefined || name < keys.end);
}

/** One character per byte, so names have the order of their keys. A short one takes far less memory than bytes. */
export function nameOf(key: Uint8Array): string {
  // `buffer` would move the bytes of a short key out of the heap, which is slow and takes more memory.
  if (key.length <= HEAP_BYTES_MAX) return Reflect.apply(String.fromCharCode, undefined, key) as string;
  return Buffer.from(key.buffer, key.byteOffset, key.byteLength).toString('latin1');
}

function pushAll<W>(found: W[], watchers: ReadonlySet<W> | undefined): void {
  if (watchers !== undefined) for (const watcher of watchers) found.push(watcher);
}

/** Returns whether it is the first with this name. */
function addTo<W>(map: Map<string, Set<W>>, name: string, watcher: W): boolean {
  const known = map.get(name);
  if (known === undefined) map.set(name, new Set([watcher]));
  else known.add(watcher);
  return known === undefined;
}

/** Returns whether it was the last with this name. */
function deleteFrom<W>(map: Map<string, Set<W>>, name: string, watcher: W): boolean {
  const known = map.get(name);
  if (known?.delete(watcher) !== true || known.size > 0) return false;
  map.delete(name);
  return true;
}

export function keyBytesOf(keys: WatchedKeys): number {
  if (keys.kind === 'range') return keys.start.length + (keys.end?.length ?? 0);
  return (keys.kind === 'key' ? keys.key : keys.prefix).length;
}
