/**
 * The keys of a cluster's gossip. All are tried for decryption, the primary one encrypts. A key is replaced without
 * interruption in three steps, each on all nodes before the next: install the new one, use it, remove the old one. Keys
 * are never shown; people use their fingerprints.
 */
import { createSecretKey, hash, type KeyObject } from 'node:crypto';
import { isKey } from '../../options/list-kinds.js';

/** Limit of keys; each one costs another decryption attempt for a foreign packet. */
export const GOSSIP_KEYS_MAX = 8;

/** An invalid key, or a change that is not allowed. */
export class GossipKeyError extends Error {
  override readonly name = 'GossipKeyError';
  readonly code = 'GOSSIP_KEY';
}

interface RingKey {
  readonly text: string;
  readonly secret: KeyObject;
  readonly fingerprint: string;
}

export class KeyRing {
  /** The primary key first. */
  #keys: readonly RingKey[];

  /** @param keys 16, 24 or 32 bytes each, as base64; the first is the primary one. None: no encryption. */
  constructor(keys: readonly string[]) {
    this.#keys = [];
    for (const key of keys) this.#add(key);
  }

  /** False without encryption, which keys added later do not change. */
  get isOn(): boolean {
    return this.#keys.length > 0;
  }

  /** The key that encrypts. */
  get primary(): KeyObject | undefined {
    return this.#keys[0]?.secret;
  }

  /** In the order in which they are tried. */
  get secrets(): readonly KeyObject[] {
    return this.#keys.map(({ secret }) => secret);
  }

  /** Twelve hex digits for each key, the primary one first, so that people can compare keys without seeing them. */
  get fingerprints(): readonly string[] {
    return this.#keys.map(({ fingerprint }) => fingerprint);
  }

  /** The keys themselves, as base64, in the same order: for storage and for other nodes, never for people. */
  get keys(): readonly string[] {
    return this.#keys.map(({ text }) => text);
  }

  /**
   * Replaces all keys; the first one encrypts. Any number is allowed, because a node also has the keys of its own
   * options.
   */
  replace(keys: readonly string[]): void {
    if (!this.isOn || keys.length === 0) {
      throw new GossipKeyError('gossip encryption cannot be turned on or off while the node runs: restart the node');
    }
    this.#keys = [...new Set(keys)].map(ringKeyOf);
  }

  /** From now on the key can decrypt. */
  install(key: string): void {
    if (!this.isOn)
      throw new GossipKeyError('gossip is not encrypted; to encrypt it, start all nodes with gossipKeysFile');
    this.#add(key);
  }

  /** From now on the key encrypts. It must be installed, and can be named by its fingerprint. */
  use(key: string): void {
    const found = this.#keys.find((other) => isNamed(other, key));
    if (found === undefined)
      throw new GossipKeyError('this gossip key is not installed; first install it with kvorum gossip-keys install');
    this.#keys = [found, ...this.#keys.filter((other) => other !== found)];
  }

  /** From now on the key is not used at all. The primary one cannot be removed. */
  remove(key: string): void {
    const [primary] = this.#keys;
    if (primary !== undefined && isNamed(primary, key))
      throw new GossipKeyError('this gossip key is in use; first switch to another key with kvorum gossip-keys use');
    this.#keys = this.#keys.filter((other) => !isNamed(other, key));
  }

  #add(key: string): void {
    const added = ringKeyOf(key);
    if (this.#keys.some(({ text }) => text === key)) return;
    if (this.#keys.length === GOSSIP_KEYS_MAX) {
      throw new GossipKeyError(
        `limit of ${GOSSIP_KEYS_MAX} gossip keys reached; first remove one with kvorum gossip-keys remove`,
      );
    }
    this.#keys = [...this.#keys, added];
  }
}

/** @throws GossipKeyError */
function ringKeyOf(text: string): RingKey {
  if (!isKey(text)) throw new GossipKeyError('a gossip key must have 16, 24 or 32 bytes, as base64');
  const bytes = Buffer.from(text, 'base64');
  const fingerprint = hash('sha256', bytes).slice(0, 12);
  return { text, secret: createSecretKey(bytes), fingerprint };
}

/** A fingerprint is too short to be a key. */
function isNamed({ text, fingerprint }: RingKey, name: string): boolean {
  return text === name || fingerprint === name;
}
