/** One other node of the cluster: its connection, if there is one, and what is known about it. */
import type { Clock, Random } from '../env/env.js';
import type { Address, Connection, Network } from '../env/network.js';
import { Dialer } from './dialer.js';
import type { Line } from './flow-control.js';
import { FRAME_BYTES_MAX } from './frame.js';
import type { ByteCounters, FrameLink } from './frame-link.js';
import type { Hello } from './handshake-codec.js';
import { PeerConnection, type PeerLink } from './peer-connection.js';
import { type LoopLag, RoundTrips } from './round-trips.js';
import { SharedFrames } from './shared-frames.js';
import type { Identity, Introduction, TransportHandler } from './transport.js';
import type { TransportOptions } from './transport-options.js';

/** Metrics of a peer; counters only grow. */
export interface PeerCounters extends ByteCounters {
  connections: number;
  droppedMessages: number;
  droppedForwards: number;
}

/** Dependencies of a peer. */
export interface PeerDeps {
  readonly clock: Clock;
  readonly random: Random;
  readonly network: Network;
  readonly handler: TransportHandler;
  readonly lag: LoopLag;
  isFormed(): boolean;
  /** Whether the line to any peer is being measured in a pause. */
  isMeasuring(): boolean;
  /** A new connection, which needs a handshake. */
  onDialed(peer: Peer, connection: Connection): void;
  onLost(peer: Peer, reason: string): void;
  onDialFailed(peer: Peer, address: Address): void;
}

type PeerOptions = Omit<TransportOptions, 'listen' | 'peers'>;

/** One per other node, connected or not, for as long as it is a peer. */
export class Peer {
  readonly id: number;
  readonly counters: PeerCounters = {
    sentBytes: 0,
    receivedBytes: 0,
    sentFrames: 0,
    receivedFrames: 0,
    connections: 0,
    droppedMessages: 0,
    droppedForwards: 0,
  };
  /** Since the last connection, so that each is logged once. */
  readonly loggedRefusals = new Set<string>();
  /** Why it is not connected, from the last attempt. */
  obstacle: string | undefined;
  /** Its hello was refused for its version, and it has neither connected nor been out of reach since. */
  isTooOld = false;
  /** It has refused a connection, and has given no sign of life since. */
  isDown = false;
  /** The IP address at the other end of its latest connection. */
  lastHost: string | undefined;
  readonly frames: SharedFrames;
  readonly roundTrips = new RoundTrips();
  readonly line: Line;
  readonly #deps: PeerDeps;
  readonly #identity: Identity;
  readonly #options: PeerOptions;
  readonly #dialer: Dialer;
  #connection: PeerConnection | undefined;
  #introduction: Introduction | undefined;
  #ticksAlone = 0;

  constructor(deps: PeerDeps, id: number, address: Address | undefined, identity: Identity, options: PeerOptions) {
    this.id = id;
    this.#deps = deps;
    this.#identity = identity;
    this.#options = options;
    // Lines that seem longer at the same time may share a full queue, such as that of this node's uplink.
    const isPaused = () => this.isMeasuring || (this.roundTrips.seemsLonger && deps.isMeasuring());
    this.line = { ...deps, roundTrips: this.roundTrips, windowBytesMin: options.windowBytesMin, isPaused };
    this.frames = new SharedFrames(deps.clock, () => this.flush());
    const dialerDeps = {
      clock: deps.clock,
      random: deps.random,
      network: deps.network,
      onConnection: (connection: Connection) => {
        this.isDown = false;
        deps.onDialed(this, connection);
      },
      onFailed: (reason: string) => {
        this.obstacle = reason;
        this.isTooOld = false;
      },
      onRefused: () => {
        this.isDown = this.#connection === undefined;
        deps.handler.onDialRefused(id);
      },
      onDialFailed: (failed: Address) => deps.onDialFailed(this, failed),
    };
    this.#dialer = new Dialer(dialerDeps, address, options);
  }

  get connection(): PeerConnection | undefined {
    return this.#connection;
  }

  /** The address to connect to; undefined if unknown. */
  get address(): Address | undefined {
    return this.#dialer.address;
  }

  /** A working connection stays; the next attempt uses the new address. */
  set address(address: Address | undefined) {
    this.#dialer.setAddress(address);
  }

  /** What the peer last reported about itself. */
  get introduction(): Introduction | undefined {
    return this.#introduction;
  }

  get isMeasuring(): boolean {
    return this.#connection?.link.flow?.isMeasuring === true;
  }

  get hasMet(): boolean {
    return this.#introduction !== undefined;
  }

  /** Of two nodes, the one with the lower id connects. */
  get isDialedByUs(): boolean {
    return this.#identity.nodeId < this.id;
  }

  /** @param hasConnectedBefore also in an earlier process; a peer that has not may not know this node yet */
  start(hasConnectedBefore: boolean): void {
    if (this.isDialedByUs) this.#dialer.start();
    else if (hasConnectedBefore) this.#dialer.knock();
  }

  /** The peer has knocked, so it listens. */
  knocked(): void {
    this.isDown = false;
    if (this.#connection === undefined) this.#dialer.endPause();
  }

  /**
   * Called every `keepAliveMs`. If a peer should connect to this node and does not, this node knocks, and gets the
   * reason from the refusal.
   */
  tick(): void {
    const { sentBytes, receivedBytes } = this.counters;
    this.roundTrips.measure(this.#connection?.link.flow, this.#deps.clock.nowMs(), sentBytes + receivedBytes);
    this.#ticksAlone = this.isDialedByUs || this.#connection !== undefined ? 0 : this.#ticksAlone + 1;
    if (this.#ticksAlone * this.#options.keepAliveMs < this.#options.knockMs) return;
    this.#ticksAlone = 0;
    this.#dialer.knock();
  }

  /** The attempt failed. */
  dialAgain(): void {
    if (this.isDialedByUs && this.#connection === undefined) this.#dialer.dialAgain();
  }

  /**
   * Takes over a link after its handshake. An older connection is dead, even if this side has not noticed, because its
   * dialer connects only if it has none, and a second process does not get this far (admitted-runs.ts).
   */
  attach(link: FrameLink, hello: Hello): void {
    this.#drop('a newer connection with this peer replaces the old one');
    const pair = {
      ownId: this.#identity.nodeId,
      ownIncarnation: this.#identity.incarnation,
      peerId: this.id,
      peerIncarnation: hello.incarnation,
    };
    const connection: PeerConnection = new PeerConnection(
      {
        link,
        handler: this.#deps.handler,
        isFormed: () => this.#deps.isFormed(),
        onClosed: (reason) => this.#onClosed(connection, reason),
      },
      pair,
      this.#options.peerQueueBytesMax,
    );
    link.open(connection, FRAME_BYTES_MAX, this.counters);
    link.flow?.sample();
    this.#connection = connection;
    this.lastHost = link.remote.slice(0, link.remote.lastIndexOf(':'));
    this.met(hello);
    this.loggedRefusals.clear();
    this.obstacle = undefined;
    this.isTooOld = false;
    this.isDown = false;
    this.counters.connections += 1;
    this.#dialer.succeeded();
    this.#deps.handler.onConnected(this.id);
  }

  /** Saves what the handshake reported. */
  met({ clientAddress, zone, version, protocolMax }: Hello): void {
    this.#introduction = { clientAddress, zone, version, protocolMax };
  }

  flush(): void {
    this.frames.flushed();
    this.#connection?.flush();
  }

  /** Sends what is queued, and stops connecting; the caller ends the open connection. */
  close(): void {
    this.#dialer.close();
    this.frames.stop();
    this.flush();
  }

  /** The node is no longer a peer: queued data is still sent, then the connection ends. */
  leave(): void {
    this.close();
    this.#drop('the other node is no longer a member', (link) => link.end('the other node is no longer a member'));
  }

  #drop(reason: string, hangUp = (link: PeerLink) => link.destroy(reason)): void {
    const connection = this.#connection;
    if (connection === undefined) return;
    this.#connection = undefined;
    hangUp(connection.link);
    this.#deps.onLost(this, reason);
    this.#deps.handler.onDisconnected(this.id);
  }

  #onClosed(connection: PeerConnection, reason: string): void {
    if (connection !== this.#connection) return;
    this.#drop(reason);
    if (this.isDialedByUs) this.#dialer.dialAgain();
    else this.#dialer.probe();
  }
}
