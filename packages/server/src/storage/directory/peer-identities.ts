/**
 * The incarnation of each configured node, and which nodes have synced this node's incarnation.
 *
 * A node that creates a cluster with others must know both before it votes or acknowledges. Knowing the others is not
 * enough: if a node voted before the others had synced *its* incarnation, it could be wiped, return as an unknown node,
 * and vote again in the same term.
 *
 * On disk: the checksummed file INCARNATIONS, replaced as a whole at each change. A node that leaves the configuration
 * keeps its line.
 */
import { assert } from '@kvorum/core/base/assert.js';
import { LatestSave } from '../latest-save.js';
import {
  isCount,
  isHexId,
  isObject,
  requireFormat,
  type JsonObject,
  ChecksummedFileError,
  encodeChecksummed,
  decodeChecksummed,
} from '../checksummed-file.js';

/** Version of the file. */
const REGISTRY_FORMAT = 1;

/**
 * Durable map nodeId → incarnation; implements the transport's PeerIdentities. Calls for one node can overlap;
 * each resolves when synced.
 */
export interface IncarnationStore {
  /** The incarnation of a configured node; undefined: not met yet; `unknownNode`: not configured. */
  lookup(nodeId: number): string | undefined | 'unknownNode';
  /**
   * Registers a node at the first contact; resolves when synced, and from then on `lookup` returns it. Repeating the
   * same incarnation is fine and waits for a running sync; another incarnation is an assertion failure.
   */
  register(nodeId: number, incarnation: string): Promise<void>;
  /** Whether the (configured) node has confirmed that it synced this node's incarnation, and this is synced here. */
  isConfirmed(nodeId: number): boolean;
  /** Records that a registered node has synced this node's incarnation; resolves when synced. Can be repeated. */
  confirm(nodeId: number): Promise<void>;
  /**
   * Whether every other configured node is registered and confirmed: from then on, for good, this node can vote and
   * acknowledge.
   */
  isComplete(): boolean;
}

/** The node that keeps the identities, and its peers. */
export interface IncarnationOwner {
  readonly nodeId: number;
  readonly incarnation: string;
  readonly configuredNodes: readonly number[];
}

/** Replaces the file; resolves when synced. After a failure the node has to stop. */
export type SaveIncarnations = (content: Uint8Array) => Promise<void>;

interface Entry {
  readonly incarnation: string;
  readonly isConfirmed: boolean;
}

/** The identities in one file, or in memory if `save` does nothing. */
export class PeerIdentities implements IncarnationStore {
  readonly #owner: IncarnationOwner;
  readonly #save: SaveIncarnations;
  readonly #configured: ReadonlySet<number>;
  /** The requested content; becomes {@link #synced} when it is on disk. */
  readonly #wanted: Map<number, Entry>;
  #synced: ReadonlyMap<number, Entry>;
  readonly #file = new LatestSave(() => this.#saveNow());

  constructor(owner: IncarnationOwner, save: SaveIncarnations, saved?: Uint8Array) {
    this.#owner = owner;
    this.#save = save;
    this.#configured = new Set(owner.configuredNodes);
    this.#wanted = saved === undefined ? new Map() : parseRegistry(saved, owner.incarnation);
    this.#synced = new Map(this.#wanted);
  }

  lookup(nodeId: number): string | undefined | 'unknownNode' {
    if (nodeId === this.#owner.nodeId) return this.#owner.incarnation;
    return this.#configured.has(nodeId) ? this.#synced.get(nodeId)?.incarnation : 'unknownNode';
  }

  async register(nodeId: number, incarnation: string): Promise<void> {
    assert(this.#isOther(nodeId), 'register of a node that is not configured');
    assert(isHexId(incarnation), 'an incarnation has 16 hex digits');
    const known = this.#wanted.get(nodeId);
    assert(known === undefined || known.incarnation === incarnation, 'another incarnation is registered for this node');
    if (known === undefined) this.#want(nodeId, { incarnation, isConfirmed: false });
    await this.#file.saved();
  }

  isConfirmed(nodeId: number): boolean {
    return this.#isOther(nodeId) && this.#synced.get(nodeId)?.isConfirmed === true;
  }

  async confirm(nodeId: number): Promise<void> {
    const known = this.#wanted.get(nodeId);
    assert(this.#isOther(nodeId) && known !== undefined, 'confirm of a node that is not registered');
    if (!known.isConfirmed) this.#want(nodeId, { ...known, isConfirmed: true });
    await this.#file.saved();
  }

  isComplete(): boolean {
    return this.#owner.configuredNodes.every((nodeId) => nodeId === this.#owner.nodeId || this.isConfirmed(nodeId));
  }

  /** The content of the file, with all changes so far. */
  encode(): Uint8Array {
    const nodes = [...this.#wanted]
      .sort(([a], [b]) => a - b)
      .map(([nodeId, { incarnation, isConfirmed }]) => ({ nodeId, incarnation, isConfirmed }));
    return encodeChecksummed({ format: REGISTRY_FORMAT, owner: this.#owner.incarnation, nodes });
  }

  #isOther(nodeId: number): boolean {
    return nodeId !== this.#owner.nodeId && this.#configured.has(nodeId);
  }

  #want(nodeId: number, entry: Entry): void {
    this.#wanted.set(nodeId, entry);
    this.#file.changed();
  }

  async #saveNow(): Promise<void> {
    const saving = new Map(this.#wanted);
    await this.#save(this.encode());
    this.#synced = saving;
  }
}

/** Reads the lines of the file. `owner` detects a file from another directory. @throws ChecksummedFileError */
function parseRegistry(bytes: Uint8Array, owner: string): Map<number, Entry> {
  const content: JsonObject = decodeChecksummed('INCARNATIONS', bytes);
  const damaged = (reason: string) => new ChecksummedFileError('INCARNATIONS', reason);
  requireFormat('INCARNATIONS', content['format'], REGISTRY_FORMAT);
  if (content['owner'] !== owner) throw damaged('belongs to another data directory');
  if (!Array.isArray(content['nodes'])) throw damaged('has no list of nodes');
  const nodes: readonly unknown[] = content['nodes'];
  const entries = new Map<number, Entry>();
  for (const node of nodes) {
    const { nodeId, incarnation, isConfirmed } = isObject(node) ? node : {};
    const isWhole = isCount(nodeId, 1) && isHexId(incarnation) && typeof isConfirmed === 'boolean';
    if (!isWhole || entries.has(nodeId)) throw damaged('has an invalid line');
    entries.set(nodeId, { incarnation, isConfirmed });
  }
  return entries;
}
