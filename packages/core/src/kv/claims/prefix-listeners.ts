/**
 * Tells listeners when a key below their prefix is created or deleted. Prefixes end with a slash, so a write costs one
 * lookup for each slash in its key, however many prefixes there are.
 */
import { byteAt, viewOf } from '../../base/bytes.js';
import { type ClaimRange, hasPrefix, SLASH } from './claim.js';

/** Called in the middle of a write, so it must not use the key index. `key` is a view. */
type OnKey = (key: Uint8Array, isCreated: boolean) => void;

export class PrefixListeners {
  readonly #byHash = new Map<number, Set<{ readonly prefix: Uint8Array; readonly onKey: OnKey }>>();
  /** No prefix is longer. */
  #prefixBytesMax = 0;

  /** `prefix` must not change. Returns an idempotent function that stops listening. */
  listen(prefix: Uint8Array, onKey: OnKey): () => void {
    const hash = prefix.reduce(hashWith, 0);
    const listener = { prefix, onKey };
    const listeners = this.#byHash.get(hash) ?? new Set();
    this.#byHash.set(hash, listeners.add(listener));
    this.#prefixBytesMax = Math.max(this.#prefixBytesMax, prefix.length);
    return () => {
      if (listeners.delete(listener) && listeners.size === 0) this.#byHash.delete(hash);
      if (this.#byHash.size === 0) this.#prefixBytesMax = 0;
    };
  }

  /** Listens for the only writes after which a key can be newly unclaimed: it was created, or its mark was deleted. */
  listenForUnclaimed(
    { prefix, marks }: ClaimRange,
    onKey: (key: Uint8Array, itsPrefix: Uint8Array) => void,
  ): () => void {
    const stops = [prefix, marks].map((own) =>
      this.listen(own, (key, isCreated) => {
        if (isCreated === (own === prefix) && !key.includes(SLASH, own.length)) onKey(key, own);
      }),
    );
    return () => {
      for (const stop of stops) stop();
    };
  }

  /** The key `bytes[start, end)` was created or deleted. */
  notify(bytes: Uint8Array, start: number, end: number, isCreated: boolean): void {
    const last = Math.min(end, start + this.#prefixBytesMax);
    for (let at = start, hash = 0; at < last; at += 1) {
      const byte = byteAt(bytes, at);
      hash = hashWith(hash, byte);
      const listeners = byte === SLASH ? this.#byHash.get(hash) : undefined;
      if (listeners === undefined) continue;
      const key = viewOf(bytes, start, end);
      for (const { prefix, onKey } of listeners) if (hasPrefix(key, prefix)) onKey(key, isCreated);
    }
  }
}

/** FNV-1a in 30 bits, which the engine stores without an object. */
function hashWith(hash: number, byte: number): number {
  return Math.imul(hash ^ byte, 0x0100_0193) & 0x3fff_ffff;
}
