/**
 * The ring of gossip keys that the nodes of a cluster share. It is the same on all nodes, except while a change
 * spreads. Each change creates a new generation, and nodes take over any ring newer than their own. Generation 0 is
 * what a node started with, from its options.
 */
import { isCount, type JsonObject } from '../../storage/checksummed-file.js';
import { GossipKeyError, KeyRing } from '../../transport/gossip/key-ring.js';

export interface SharedRing {
  readonly generation: number;
  /** As base64; the first one encrypts. Secret: never put them into a log, an error or an unencrypted answer. */
  readonly keys: readonly string[];
}

/** The public part of a ring. */
export interface RingView {
  readonly generation: number;
  /** Fingerprints, in the order of the keys. */
  readonly keys: readonly string[];
}

export function viewOfRing({ generation, keys }: SharedRing): RingView {
  return { generation, keys: new KeyRing(keys).fingerprints };
}

/**
 * Whether a node with the other ring takes this one over. Of two simultaneous changes, all nodes choose the same one as
 * newer. Rings from options (generation 0) are never taken over.
 */
export function isNewerRing(one: RingView, other: RingView): boolean {
  if (one.generation !== other.generation) return one.generation > other.generation;
  return one.generation > 0 && one.keys.join() > other.keys.join();
}

export function isSameRing(one: RingView, other: RingView): boolean {
  return one.generation === other.generation && one.keys.join() === other.keys.join();
}

/** The ring in an object that was stored or received; undefined if there is none. */
export function ringIn({ generation, keys }: JsonObject): SharedRing | undefined {
  if (!isCount(generation, 0) || !isTexts(keys) || keys.length === 0) return undefined;
  try {
    return { generation, keys: new KeyRing(keys).keys };
  } catch (error) {
    if (error instanceof GossipKeyError) return undefined;
    throw error;
  }
}

function isTexts(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.every((text) => typeof text === 'string');
}
