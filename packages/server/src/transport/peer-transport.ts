/**
 * The transport between nodes: listens, connects, does handshakes, and passes incoming messages to the shard host. Each
 * pair of nodes has one connection for all shards; snapshots and forwarded requests get separate ones.
 *
 * It sends and delivers no Raft message before this node is formed, because the node could vote twice. It never waits:
 * what cannot be queued is dropped.
 *
 * Longer than 400 lines because each kind of message has its own method.
 */
import { assert } from '@kvorum/core/base/assert.js';
import type { Message } from '@kvorum/core/raft/message.js';
import type { Env } from '../env/env.js';
import type { Address, Connection } from '../env/network.js';
import { parseAddress } from '../options/address.js';
import { AdmittedRuns, type Run, type RunFinder } from './admitted-runs.js';
import { CallHost, type CallHandler, CALLS_MAX } from './calls/call-host.js';
import type { SideKind, SideMessages } from './side-messages.js';
import { ForwardingLinks, type OnForwardingLink } from './forwarding-links.js';
import type { FrameLink } from './frame-link.js';
import { PeerHandshakes } from './peer-handshakes.js';
import { ADDRESS_BYTES_MAX, type Hello, VERSION_BYTES_MAX, ZONE_BYTES_MAX } from './handshake-codec.js';
import { LinkSet } from './link-set.js';
import { PeerNames } from './peer-names.js';
import { PeerPort } from './peer-port.js';
import { Peer, type PeerCounters, type PeerDeps } from './peer.js';
import { type FirstFrame, PeerListener } from './peer-listener.js';
import { LoopLag } from './round-trips.js';
import { SnapshotStreams } from './snapshot-streams.js';
import { UnknownPeerLog } from './unknown-peer-log.js';
import {
  type ForwardAnswer,
  type Identity,
  type PeerIdentities,
  type Introduction,
  type OutgoingSnapshot,
  type Transport,
  TransportError,
  type TransportHandler,
} from './transport.js';
import type { PeerAddresses, TransportOptions } from './transport-options.js';
import { encodeText } from './wire.js';

/** Connections per peer that count for the total limit: its own, snapshots, forwarding, and some that are closing. */
export const LINKS_PER_PEER_MAX = 8;

/** What a transport needs. */
export interface PeerTransportDeps {
  readonly env: Pick<Env, 'clock' | 'random' | 'network' | 'log'>;
  readonly identity: Identity;
  readonly identities: PeerIdentities;
  readonly finder: RunFinder;
  /** Answers calls, also before this node is formed; undefined: no calls. */
  readonly onCall?: CallHandler | undefined;
  /** Gets the connections on which other nodes forward requests; undefined: they are closed. */
  readonly onForwarding?: OnForwardingLink | undefined;
  /** The port to serve, and to close at the end; default: one is opened at `listen`. */
  readonly port?: PeerPort | undefined;
  /** A peer was not found at its address, at least twice in a row; `setPeers` can provide another one at once. */
  readonly onDialFailed?: ((peer: number, address: Address) => void) | undefined;
}

/** See {@link Transport}. */
export class PeerTransport implements Transport {
  readonly #deps: PeerTransportDeps;
  readonly #options: TransportOptions;
  readonly #runs: AdmittedRuns;
  readonly #handshakes: PeerHandshakes;
  readonly #snapshots: SnapshotStreams;
  readonly #forwarding: ForwardingLinks;
  readonly #peers = new Map<number, Peer>();
  readonly #links: LinkSet;
  readonly #peerListener: PeerListener;
  readonly #lag = new LoopLag();
  #dirty = new Set<Peer>();
  readonly #flush = () => this.flush();
  /** The peers to put into `#peers` once there is a handler. */
  #wanted: PeerAddresses = new Map();
  #peerDeps: PeerDeps | undefined;
  #isDialing = false;
  #handler: TransportHandler | undefined;
  #port: PeerPort | undefined;
  #isFlushing = false;
  #isFormed = false;
  #closing: Promise<void> | undefined;

  constructor(deps: PeerTransportDeps, options: TransportOptions) {
    checkIdentity(deps.identity);
    this.#deps = deps;
    this.#options = options;
    const { env, identity, identities, onCall } = deps;
    this.#links = new LinkSet(env.clock, options);
    this.#runs = new AdmittedRuns({
      clock: env.clock,
      finder: deps.finder,
      isConnected: (id) => this.isConnected(id),
      onReplaced: (id) => this.#endLinksWith(id),
      onWrongAddress: (id, text) => {
        const address = parseAddress(text, 1);
        if (address !== undefined) deps.onDialFailed?.(id, address);
      },
    });
    this.#handshakes = new PeerHandshakes({
      runs: this.#runs,
      log: env.log,
      identities,
      identity,
      canTakeSnapshot: () => this.#snapshots.canReceive,
      isFormed: () => this.isFormed,
      onRefusedBy: (peer, refusal) => this.#handler?.onRefusedBy(peer, refusal),
      onKnock: (id) => this.#peers.get(id)?.knocked(),
      peerOf: (id) => this.#peers.get(id),
    });
    const shared = {
      env,
      handshakes: this.#handshakes,
      links: this.#links,
      isPeer: (peer: Peer) => this.#isPeer(peer),
    };
    this.#snapshots = new SnapshotStreams({ ...shared, ownId: identity.nodeId }, options);
    this.#forwarding = new ForwardingLinks(shared, options);
    const unknownPeers = new UnknownPeerLog(env);
    this.#peerListener = new PeerListener(
      {
        links: this.#links,
        calls: new CallHost(env.log, onCall),
        onNode: (link, first) => this.#onNode(link, first),
        onSilent: (reason, host) => unknownPeers.log(reason, host),
      },
      options.handshakesMax,
    );
    this.setPeers(options.peers);
  }

  /** Listens and connects. Fails with a NetworkError if it cannot listen. Returns the bound address. */
  async start(handler: TransportHandler): Promise<Address> {
    this.#handler = handler;
    const { clock, log, random, network } = this.#deps.env;
    const answersAt = async (id: number, address: string): Promise<boolean> =>
      (await this.#deps.finder.runAt(address, this.#deps.identities.lookup(id) ?? '')) !== undefined;
    const names = new PeerNames({ clock, log, answersAt, peers: () => (this.#closing ? [] : this.#peers.values()) });
    network.onLookup?.((address, lookup) => names.choose(address, lookup));
    this.#peerDeps = {
      clock,
      random,
      network,
      handler,
      lag: this.#lag,
      isMeasuring: () => this.#peers.values().some((peer) => peer.isMeasuring),
      isFormed: () => this.isFormed,
      onDialed: (peer: Peer, connection: Connection) => this.#onDialed(peer, connection),
      onLost: (peer: Peer, reason: string) =>
        this.#deps.env.log.info('connection with another node ended', { peer: peer.id, reason }),
      onDialFailed: (peer: Peer, address: Address) => this.#deps.onDialFailed?.(peer.id, address),
    };
    this.setPeers(this.#wanted);
    const port = this.#deps.port ?? (await PeerPort.open(network, this.#options.listen));
    if (this.#closing !== undefined) {
      await port.close();
      throw new TransportError('TRANSPORT_CLOSED', 'the node was stopped during startup');
    }
    this.#port = port;
    port.serve((connection) => this.#onAccepted(connection));
    this.#links.start(() => this.#tick());
    this.#isDialing = true;
    for (const peer of this.#peers.values()) peer.start(this.#deps.identities.isConfirmed(peer.id));
    return port.address;
  }

  /**
   * Sets the other nodes, before the start or while it runs. New ones are connected, or expected to connect. A removed
   * node is disconnected, which `onDisconnected` reports before this returns; its counters are dropped. A working
   * connection stays after a change of address, which the next attempt uses.
   */
  setPeers(addresses: PeerAddresses): void {
    assert(!addresses.has(this.#deps.identity.nodeId), 'a node is not its own peer');
    this.#wanted = new Map(addresses);
    if (this.#peerDeps === undefined || this.#closing !== undefined) return;
    const gone = [...this.#peers.values()].filter(({ id }) => !addresses.has(id));
    for (const peer of gone) this.#peers.delete(peer.id);
    for (const [id, address] of this.#wanted) {
      const known = this.#peers.get(id);
      if (known !== undefined) {
        known.address = address;
        continue;
      }
      const peer = new Peer(this.#peerDeps, id, address, this.#deps.identity, this.#options);
      this.#peers.set(id, peer);
      if (this.#isDialing) peer.start(this.#deps.identities.isConfirmed(peer.id));
    }
    // Last, so that the handler finds the new peers.
    for (const peer of gone) {
      this.#dirty.delete(peer);
      this.#runs.forget(peer.id);
      this.#snapshots.cutOff(peer, 'the other node is no longer a member');
      this.#forwarding.cutOff(peer);
      peer.leave();
    }
  }

  /** Whether this node can vote and acknowledge. */
  get isFormed(): boolean {
    this.#isFormed ||= this.#deps.identities.isComplete();
    return this.#isFormed;
  }

  send(to: number, shard: number, message: Message, mayWait = false): boolean {
    const peer = this.#peers.get(to);
    if (peer === undefined || !this.isFormed) return false;
    if (peer.connection?.send(shard, message) === true) {
      if (!peer.frames.waits(shard, message, mayWait)) this.#mark(peer);
      return true;
    }
    peer.counters.droppedMessages += 1;
    return false;
  }

  forward(to: number, shard: number, requestId: number, commands: readonly Uint8Array[]): boolean {
    const peer = this.#peers.get(to);
    if (peer === undefined || !this.isFormed) return false;
    if (peer.connection?.forward(shard, requestId, commands) === true) {
      this.#mark(peer);
      return true;
    }
    peer.counters.droppedForwards += 1;
    return false;
  }

  answer(to: number, shard: number, requestId: number, answer: ForwardAnswer): void {
    const peer = this.#peers.get(to);
    if (peer?.connection === undefined) return;
    peer.connection.answer(shard, requestId, answer);
    this.#mark(peer);
  }

  notify<Kind extends SideKind>(to: number, shard: number, kind: Kind, message: SideMessages[Kind]): void {
    const peer = this.#peers.get(to);
    if (peer?.connection === undefined || !this.isFormed) return;
    peer.connection.notify(shard, kind, message);
    this.#mark(peer);
  }

  flush(): void {
    this.#isFlushing = false;
    for (const peer of this.#dirty) peer.flush();
    // Not `clear()`: V8 would put the new table into the old generation, where it stays until a full collection.
    if (this.#dirty.size > 0) this.#dirty = new Set();
  }

  async sendSnapshot(to: number, shard: number, snapshot: OutgoingSnapshot): Promise<'installed' | 'refused'> {
    const peer = this.#peers.get(to);
    if (this.#closing !== undefined) throw new TransportError('TRANSPORT_CLOSED', 'the node is stopping');
    if (peer === undefined || !this.isFormed)
      throw new TransportError('SNAPSHOT_LOST', `node ${to} is not connected to this node yet`);
    return this.#snapshots.send(peer, shard, snapshot);
  }

  /** Opens a connection for forwarded requests. Calls exactly one of the functions, possibly at once. */
  dialForwarding(to: number, onLink: OnForwardingLink, onFailed: (reason: string) => void): void {
    this.#forwarding.dial(this.#peers.get(to), onLink, onFailed);
  }

  isConnected(to: number): boolean {
    return this.#peers.get(to)?.connection !== undefined;
  }

  isDown(to: number): boolean {
    return this.#peers.get(to)?.isDown === true;
  }

  roundTripMs(to: number): number | undefined {
    return this.#peers.get(to)?.roundTrips.smallestMs;
  }

  /** Why a peer is not connected, if known. */
  obstacleTo(to: number): string | undefined {
    return this.#peers.get(to)?.obstacle;
  }

  /** Whether a peer is refused until it is upgraded. */
  isTooOld(peer: number): boolean {
    return this.#peers.get(peer)?.isTooOld === true;
  }

  /** Copies of other nodes that this one refuses. */
  secondProcesses(): readonly Run[] {
    return this.#runs.refused();
  }

  introductionOf(to: number): Introduction | undefined {
    return this.#peers.get(to)?.introduction;
  }

  metPeers(): readonly number[] {
    const met = [...this.#peers.values()].filter((peer) => peer.hasMet);
    return met.map((peer) => peer.id).sort((a, b) => a - b);
  }

  /** Counters of a peer, for metrics; includes what waits for it at the moment. */
  countersOf(peer: number): (Readonly<PeerCounters> & { readonly queuedBytes: number }) | undefined {
    const found = this.#peers.get(peer);
    return found && { ...found.counters, queuedBytes: found.connection?.queuedBytes ?? 0 };
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    this.flush();
    for (const peer of this.#peers.values()) peer.close();
    await this.#port?.close();
    await this.#links.close('the node is stopping');
  }

  #tick(): void {
    this.#handshakes.tick();
    if (this.#peers.size > 0) this.#lag.measure(this.#deps.env.clock);
    for (const peer of this.#peers.values()) peer.tick();
  }

  /** The peer has something to send; it is sent at the end of the turn, unless the host flushes before. */
  #mark(peer: Peer): void {
    this.#dirty.add(peer);
    if (this.#isFlushing) return;
    this.#isFlushing = true;
    this.#deps.env.clock.defer(this.#flush);
  }

  #onDialed(peer: Peer, connection: Connection): void {
    this.#handshakes.greet(
      this.#links.add(connection),
      { kind: 'dialer', expectedNodeId: peer.id, purpose: 'peer' },
      {
        onEstablished: (link, hello) => this.#attach(peer, link, hello),
        onFailed: (reason) => {
          this.#deps.env.log.debug('handshake failed', { peer: peer.id, reason });
          if (peer.isDialedByUs) peer.obstacle = reason;
          peer.dialAgain();
        },
      },
    );
  }

  #onAccepted(connection: Connection): void {
    if (this.#closing !== undefined) {
      connection.destroy();
      return;
    }
    const linksMax = this.#options.handshakesMax + CALLS_MAX + this.#peers.size * LINKS_PER_PEER_MAX;
    this.#peerListener.receive(connection, linksMax);
  }

  #onNode(link: FrameLink, first: FirstFrame): void {
    const greeting = {
      onEstablished: (_: FrameLink, hello: Hello) => this.#onVisitor(link, hello),
      onFailed: (reason: string) => this.#deps.env.log.debug('handshake failed', { reason }),
    };
    this.#handshakes.greet(link, { kind: 'acceptor' }, greeting, first);
  }

  #onVisitor(link: FrameLink, hello: Hello): void {
    const peer = this.#peers.get(hello.nodeId);
    if (peer === undefined) {
      link.destroy('not a peer');
      return;
    }
    if (hello.purpose === 'peer') this.#attach(peer, link, hello);
    else if (hello.purpose === 'forwarding') this.#forwarding.open(peer, link, this.#deps.onForwarding);
    else this.#snapshots.receive(peer, link, hello, this.#handler);
  }

  #attach(peer: Peer, link: FrameLink, hello: Hello): void {
    if (!this.#isPeer(peer)) {
      link.destroy('the other node is no longer a member');
      return;
    }
    this.#deps.env.log.info('peer connected', { peer: peer.id, remote: link.remote });
    peer.attach(link, hello);
  }

  #endLinksWith(nodeId: number): void {
    const peer = this.#peers.get(nodeId);
    if (peer === undefined) return;
    const reason = 'a new process of the other node has connected';
    this.#snapshots.cutOff(peer, reason);
    this.#forwarding.cutOff(peer, reason);
    peer.connection?.link.destroy(reason);
  }

  /** Whether `peer` is still current: a node that left and returned has a new Peer object. */
  #isPeer(peer: Peer): boolean {
    return this.#closing === undefined && this.#peers.get(peer.id) === peer;
  }
}

/** An identity that cannot be sent is a bug of the caller. */
function checkIdentity({ clusterId, epoch, nodeId, incarnation, clientAddress, zone, version }: Identity): void {
  assert(/^[0-9a-f]{16}$/.test(clusterId), 'a cluster id is 16 hex digits');
  assert(/^[0-9a-f]{16}$/.test(incarnation), 'an incarnation is 16 hex digits');
  assert(Number.isSafeInteger(nodeId) && nodeId > 0, 'a node id is a positive integer');
  assert(Number.isSafeInteger(epoch) && epoch >= 0, 'an epoch is a natural number');
  assert(encodeText(clientAddress).length <= ADDRESS_BYTES_MAX, 'the client address is too long');
  assert(encodeText(zone).length <= ZONE_BYTES_MAX, 'the name of the zone is too long');
  assert(encodeText(version).length <= VERSION_BYTES_MAX, 'the version is too long');
}
