/**
 * What this node knows about the others: their identities and addresses. Identities come from the registry, from a
 * member that can read it, from the join answer, or from the nodes themselves if they create a cluster together. They
 * never change, and never come from gossip. Addresses are hints from any source, and the latest one counts. A wrong one
 * costs only a connection, because the handshake proves identity.
 *
 * It never asks other nodes. It saves what it knows in the file NODES of the data directory, so that a cluster finds
 * itself again after all nodes were stopped.
 */
import { isDiskFull } from '../env/disk.js';
import type { Address } from '../env/network.js';
import { formatAddress, parseAddress } from '../options/address.js';
import type { IncarnationStore } from '../storage/directory/peer-identities.js';
import { LatestSave } from '../storage/latest-save.js';
import type { PeerIdentities } from '../transport/transport.js';
import {
  encodeNodes,
  type KnownNode,
  type KnownNodes,
  type NewsSource,
  nodesOfRows,
  type ReportedNode,
  registeredAddressOf,
  witnessesOf,
} from './known-nodes.js';
import type { Registry } from '../registry/registry.js';

export interface NodeDirectoryDeps {
  readonly nodeId: number;
  readonly incarnation: string;
  /** The incarnations that the nodes of a new cluster exchanged. */
  readonly introductions: IncarnationStore;
  /** Replaces the file; resolves when synced. */
  readonly save: (content: Uint8Array) => Promise<void>;
  /** The file cannot be written: the node has to stop. */
  readonly fail: (error: unknown) => void;
}

/** One per node. Call `learn` with the local registry before the transport starts. */
export class NodeDirectory implements PeerIdentities {
  readonly #deps: NodeDirectoryDeps;
  readonly #nodes: Map<number, KnownNode>;
  readonly #file = new LatestSave(() => this.#deps.save(this.encode()));
  readonly #listeners = new Set<() => void>();
  /** Addresses at which a node was not found recently. Only in memory: a restart has to check them again anyway. */
  readonly #failed = new Map<number, ReadonlySet<string>>();
  #removed: ReadonlySet<number> = new Set();
  #hasRegistry: boolean;

  /** @param known the content of the file, or what the join answer or the options say */
  constructor(deps: NodeDirectoryDeps, known: KnownNodes) {
    this.#deps = deps;
    this.#hasRegistry = known.hasRegistry;
    this.#nodes = new Map(known.nodes.map((node) => [node.nodeId, node]));
  }

  /** Whether the cluster has a registry, as far as this node has heard. */
  get hasRegistry(): boolean {
    return this.#hasRegistry;
  }

  /** The other nodes, with their addresses if known. */
  peers(): ReadonlyMap<number, Address | undefined> {
    const others = [...this.#nodes.values()].filter(({ nodeId }) => nodeId !== this.#deps.nodeId);
    return new Map(others.map(({ nodeId, peerAddress }) => [nodeId, parseAddress(peerAddress, 1)]));
  }

  /** Addresses of nodes that can decide about this one, see {@link witnessesOf}. */
  witnesses(): readonly string[] {
    return witnessesOf(this.#nodes.values(), this.#deps.nodeId);
  }

  /** The address of a node from a source other than gossip. */
  registeredAddress(nodeId: number): string | undefined {
    return registeredAddressOf(this.#entry(nodeId));
  }

  /** The nodes that this one is certain of, for other nodes that ask; without addresses that only gossip claims. */
  reported(): readonly ReportedNode[] {
    return [...this.#nodes.values()].flatMap(({ nodeId, incarnation }) => {
      const peerAddress = this.registeredAddress(nodeId);
      return incarnation === undefined || peerAddress === undefined ? [] : [{ nodeId, incarnation, peerAddress }];
    });
  }

  /**
   * The incarnation of a node; undefined while a node from the options has not connected yet. `unknownNode`: no
   * reliable source has reported it yet. `removed` is final.
   */
  lookup(nodeId: number): string | undefined | 'unknownNode' | 'removed' {
    const { nodeId: own, incarnation, introductions } = this.#deps;
    if (nodeId === own) return incarnation;
    if (this.#removed.has(nodeId)) return 'removed';
    return this.#nodes.get(nodeId)?.incarnation ?? introductions.lookup(nodeId);
  }

  /**
   * A node from the options has proved its identity for the first time. Resolves when that is synced; from then on
   * `lookup` returns it.
   */
  register(nodeId: number, incarnation: string): Promise<void> {
    return this.#deps.introductions.register(nodeId, incarnation);
  }

  /**
   * Whether the node has confirmed that it saved this node's incarnation. For a node that has joined, the registry did
   * that.
   */
  isConfirmed(nodeId: number): boolean {
    return !this.#isIntroduced(nodeId) || this.#deps.introductions.isConfirmed(nodeId);
  }

  async confirm(nodeId: number): Promise<void> {
    if (this.#isIntroduced(nodeId)) await this.#deps.introductions.confirm(nodeId);
  }

  /**
   * Whether this node knows the others well enough to vote and acknowledge. Before that, it could vote twice after a
   * loss of its data.
   */
  isComplete(): boolean {
    return this.#deps.introductions.isComplete();
  }

  /** Takes over the registry. An old copy does no harm, because identities never change. */
  learn(registry: Registry): void {
    const { cluster, nodes, removed } = registry;
    if (cluster === undefined) return;
    let isNews = !this.#hasRegistry || removed.size !== this.#removed.size;
    this.#hasRegistry = true;
    this.#removed = new Set(removed.keys());
    for (const nodeId of removed.keys()) isNews = this.#nodes.delete(nodeId) || isNews;
    for (const { nodeId, incarnation, peerAddress } of nodes.values()) {
      const isNew = this.#nodes.get(nodeId)?.incarnation !== incarnation;
      if (isNew) this.#nodes.set(nodeId, { ...this.#entry(nodeId), incarnation });
      isNews = this.#take(nodeId, 'registry', peerAddress) || isNew || isNews;
    }
    if (isNews) this.#changed();
  }

  /** Takes over nodes from a reliable member. What this node knows itself takes precedence. */
  meet(nodes: readonly ReportedNode[]): void {
    const unknown = nodes.filter(({ nodeId }) => this.lookup(nodeId) === 'unknownNode');
    for (const node of nodesOfRows(unknown).nodes) this.#nodes.set(node.nodeId, node);
    if (unknown.length > 0) this.#changed();
  }

  /** Gossip has an address of a node. It is ignored if the incarnation differs. */
  hint(nodeId: number, incarnation: string, peerAddress: string): void {
    if (this.lookup(nodeId) === incarnation && this.#take(nodeId, 'gossip', peerAddress)) this.#changed();
  }

  /** A node has answered at an address from the options: from now on it counts as reliable there. */
  locate(nodeId: number, incarnation: string, peerAddress: string): void {
    if (this.lookup(nodeId) === incarnation && this.#take(nodeId, 'options', peerAddress)) this.#changed();
  }

  /**
   * The node was not found at this address, so the next address from another source is preferred. That way, a wrong
   * address that gossip keeps repeating cannot keep nodes apart.
   */
  dialFailed(nodeId: number, address: Address): void {
    const entry = this.#entry(nodeId);
    const failed = formatAddress(address);
    if (entry.peerAddress !== failed) return;
    const others = Object.values(entry.addressFrom).filter((other) => other !== failed);
    const tried = this.#failed.get(nodeId) ?? new Set();
    const untried = others.find((other) => !tried.has(other));
    const next = untried ?? others[0];
    if (next === undefined) return;
    this.#failed.set(nodeId, new Set(untried === undefined ? [failed] : [...tried, failed]));
    this.#nodes.set(nodeId, { ...entry, peerAddress: next });
    this.#notify();
  }

  /**
   * Takes the addresses in the options, if they differ from those at the last start. They may include removed nodes.
   */
  configure(peers: ReadonlyMap<number, Address>): void {
    const known = [...peers].filter(([nodeId]) => this.#nodes.has(nodeId));
    const news = known.filter(([nodeId, address]) => this.#take(nodeId, 'options', formatAddress(address)));
    if (news.length > 0) this.#changed();
  }

  /** Calls `listener` after `peers` may have changed, or a node was removed. Returns a function that unsubscribes. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Resolves when everything known so far is on disk. */
  saved(): Promise<void> {
    return this.#file.saved();
  }

  /** The present content of the file. */
  encode(): Uint8Array {
    return encodeNodes(this.#deps.incarnation, { hasRegistry: this.#hasRegistry, nodes: [...this.#nodes.values()] });
  }

  #isIntroduced(nodeId: number): boolean {
    return this.#deps.introductions.lookup(nodeId) !== 'unknownNode';
  }

  #entry(nodeId: number): KnownNode {
    return this.#nodes.get(nodeId) ?? { nodeId, peerAddress: '', addressFrom: {} };
  }

  /** Returns whether the address was new and valid. */
  #take(nodeId: number, source: NewsSource, peerAddress: string): boolean {
    const entry = this.#entry(nodeId);
    // A live member reports its present address; a registry that catches up reports former ones.
    const isThere =
      source !== 'gossip' || entry.peerAddress === peerAddress || this.#failed.get(nodeId)?.has(peerAddress);
    const isKnown = entry.addressFrom[source] === peerAddress && isThere === true;
    if (isKnown || parseAddress(peerAddress, 1) === undefined) return false;
    this.#nodes.set(nodeId, { ...entry, peerAddress, addressFrom: { ...entry.addressFrom, [source]: peerAddress } });
    return true;
  }

  #changed(): void {
    this.#file.changed();
    this.#file.saved().catch((error: unknown) => {
      // A single node works without the file, so a full disk is tolerated. With peers the node must stop, because all
      // later saves fail, too.
      if (!isDiskFull(error) || this.peers().size > 0) this.#deps.fail(error);
    });
    this.#notify();
  }

  #notify(): void {
    for (const listener of this.#listeners) listener();
  }
}
