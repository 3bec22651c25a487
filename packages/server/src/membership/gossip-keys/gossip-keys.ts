/**
 * The gossip keys of one node. It decrypts with the keys of the cluster's ring and of its own options, and encrypts
 * with the first key of the ring. The ring starts with the keys of the options and is saved in the data directory. From
 * then on, options only add keys for decryption, so they can change before, during or after a rotation. See
 * docs/security.md#gossip-keys.
 */
import { assert } from '@kvorum/core/base/assert.js';
import type { Env, Timer } from '../../env/env.js';
import { encodeChecksummed, ChecksummedFileError, decodeChecksummed } from '../../storage/checksummed-file.js';
import { GossipKeyError, KeyRing } from '../../transport/gossip/key-ring.js';
import { type GossipKeyOptions, keySourceOf, readConfiguredKeys } from './configured-keys.js';
import { isNewerRing, type RingView, ringIn, type SharedRing, viewOfRing } from './shared-ring.js';

/** Time between two reads of the key file, in milliseconds. */
export const KEYS_FILE_MS = 10_000;
const RING_FORMAT = 1;

/** Storage of the ring. Fails with DiskError. */
export interface RingStore {
  /** Undefined where there is none. */
  read(): Promise<Uint8Array | undefined>;
  /** Durable when it resolves; one call at a time. */
  write(content: Uint8Array): Promise<void>;
}

export interface GossipKeysDeps {
  readonly env: Pick<Env, 'clock' | 'log' | 'disk'>;
  readonly store: RingStore;
}

export class GossipKeys {
  readonly #deps: GossipKeysDeps;
  readonly #options: GossipKeyOptions;
  #configured: readonly string[];
  /** Undefined until {@link GossipKeys.join}: then only the options count. */
  #ring: SharedRing | undefined;
  #saving: Promise<unknown> = Promise.resolve();
  #onChange: () => void = () => undefined;
  #timer: Timer | undefined;
  #fileProblem: string | undefined;
  #isClosed = false;

  private constructor(deps: GossipKeysDeps, options: GossipKeyOptions, configured: readonly string[]) {
    this.#deps = deps;
    this.#options = options;
    this.#configured = configured;
  }

  /** Undefined if no keys are configured: gossip is not encrypted. Fails with GossipKeyError or DiskError. */
  static async open(deps: GossipKeysDeps, options: GossipKeyOptions): Promise<GossipKeys | undefined> {
    const configured = await readConfiguredKeys(deps.env.disk, options);
    return configured.length === 0 ? undefined : new GossipKeys(deps, options, configured);
  }

  /** Call it when the node is, or was, a member: it loads its saved ring, or starts one. */
  async join(): Promise<void> {
    const ring = (await this.#readKept()) ?? { generation: 0, keys: this.#configured.slice(0, 1) };
    await this.#save(ring);
    this.#ring = ring;
    this.#onChange();
  }

  /** Calls `onChange` after each change of {@link GossipKeys.keys}, and reads the key file regularly from now on. */
  start(onChange: () => void): void {
    this.#onChange = onChange;
    if (!this.isReadAgain) return;
    this.#timer = this.#deps.env.clock.setInterval(KEYS_FILE_MS, () => void this.#readAgain(), KEYS_FILE_MS / 4);
  }

  /** Waits for running saves. Idempotent. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    await this.#saving;
  }

  /** All keys that this node decrypts with; the first one encrypts. */
  get keys(): readonly string[] {
    return [...new Set([...(this.#ring?.keys ?? []), ...this.#configured])];
  }

  /** The ring, to be sent to other members only. */
  get shared(): SharedRing {
    assert(this.#ring !== undefined, 'the node is a member');
    return this.#ring;
  }

  get view(): RingView {
    return viewOfRing(this.shared);
  }

  /** Fingerprints of keys that are only used to decrypt, because the options of this node have them. */
  get extras(): readonly string[] {
    const shared = new Set(this.shared.keys);
    return new KeyRing(this.#configured.filter((key) => !shared.has(key))).fingerprints;
  }

  /** The option that has this node's own keys. */
  get source(): string {
    return keySourceOf(this.#options);
  }

  /** Whether keys that are added there are seen without a restart. */
  get isReadAgain(): boolean {
    return this.#options.gossipKeysFile !== undefined;
  }

  /**
   * Takes the ring over if it is newer than the present one. It is saved before it is used. Fails with DiskError: then
   * the node has to stop.
   */
  take(ring: SharedRing): Promise<void> {
    const taken = this.#saving.then(async () => {
      if (this.#isClosed || !isNewerRing(viewOfRing(ring), this.view)) return;
      await this.#save(ring);
      this.#ring = ring;
      this.#onChange();
    });
    // The caller gets the failure.
    this.#saving = taken.catch(() => undefined);
    return taken;
  }

  /** Problems with the configured keys, each as a sentence with what to do. */
  warnings(): readonly string[] {
    const { source, extras, shared } = this;
    const fileProblem = this.#fileProblem;
    const warnings =
      fileProblem === undefined ? [] : [`${fileProblem}. The previous keys stay in use until the file is correct`];
    if (this.#configured.includes(shared.keys[0] ?? '')) return warnings;
    const [writing = ''] = this.view.keys;
    const other =
      extras.length === 0
        ? ''
        : `. Or switch the cluster to the configured key (fingerprint ${extras.join(' or ')}): kvorum gossip-keys rotate FILE`;
    return [
      ...warnings,
      `the gossip key in use (fingerprint ${writing}) is missing from ${source}, so new nodes with these options cannot join: add it (it is the key from the last rotation)${other}`,
    ];
  }

  async #readAgain(): Promise<void> {
    let configured: readonly string[];
    try {
      configured = await readConfiguredKeys(this.#deps.env.disk, this.#options);
    } catch (error) {
      if (!(error instanceof GossipKeyError)) throw error;
      if (this.#fileProblem !== error.message)
        this.#deps.env.log.warn('new gossip keys rejected; the previous ones stay in use until the file is correct', {
          reason: error.message,
        });
      this.#fileProblem = error.message;
      return;
    }
    this.#fileProblem = undefined;
    if (this.#isClosed || configured.join() === this.#configured.join()) return;
    this.#configured = configured;
    const names = new KeyRing(configured).fingerprints.join(', ');
    this.#deps.env.log.info('new gossip keys loaded from gossipKeysFile', { keys: names });
    this.#onChange();
  }

  #save(ring: SharedRing): Promise<void> {
    return this.#deps.store.write(encodeChecksummed({ format: RING_FORMAT, ...ring }));
  }

  /** An unreadable ring is no loss: the other nodes have it, and the keys of the options work in any case. */
  async #readKept(): Promise<SharedRing | undefined> {
    const bytes = await this.#deps.store.read();
    if (bytes === undefined) return undefined;
    try {
      const content = decodeChecksummed('GOSSIP_KEYS', bytes);
      const ring = content['format'] === RING_FORMAT ? ringIn(content) : undefined;
      if (ring !== undefined) return ring;
      throw new ChecksummedFileError('GOSSIP_KEYS', 'has no gossip keys');
    } catch (error) {
      if (!(error instanceof ChecksummedFileError)) throw error;
      this.#deps.env.log.warn(
        'the gossip keys in the data directory are damaged; this node uses the configured keys, and copies newer ones from the other nodes',
        {
          reason: error.message,
        },
      );
      return undefined;
    }
  }
}
