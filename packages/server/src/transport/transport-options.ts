/** Options and limits of the transport, with their defaults. */
import type { Address } from '../env/network.js';

/** The address of each other node; undefined if unknown. */
export type PeerAddresses = ReadonlyMap<number, Address | undefined>;

/** Addresses and limits of the transport. */
export interface TransportOptions {
  /** The address for connections from peers. */
  readonly listen: Address;
  /** The other nodes of the cluster at the start; see {@link import('./peer-transport.js').PeerTransport.setPeers}. */
  readonly peers: PeerAddresses;
  /**
   * Size of the queue to one peer; above it Raft messages are dropped and forwarded requests refused. 1 MiB to 4 GiB.
   */
  readonly peerQueueBytesMax: number;
  /** A connection may always have this many bytes on their way (flow-control.ts). */
  readonly windowBytesMin: number;
  /** Time limit for a connection attempt. */
  readonly connectTimeoutMs: number;
  /** A side that has sent nothing for this time sends a keep-alive; also the unit in which silence is counted. */
  readonly keepAliveMs: number;
  /** A connection without input for this time is closed. */
  readonly idleTimeoutMs: number;
  /** Time limit of a handshake, including both syncs; and separately of the TLS handshake before it. */
  readonly handshakeMsMax: number;
  /** Pause before the next connection attempt: doubles from the first to the second value, with jitter. */
  readonly redialMsMin: number;
  readonly redialMsMax: number;
  /** If another node should connect and has not for this time, this node knocks to learn the reason. */
  readonly knockMs: number;
  /** Accepted connections with an unfinished handshake. */
  readonly handshakesMax: number;
  /** Snapshots that can be sent at a time, and received at a time. */
  readonly snapshotsMax: number;
  /** Further ones that can be received at a time: the handler limits those of placed shards itself. */
  readonly placedSnapshotsMax: number;
  /** Bytes per second of all outgoing snapshots together; 0: no limit. */
  readonly snapshotBytesPerSecond: number;
}

/** Defaults of everything except the addresses. */
export const TRANSPORT_DEFAULTS: Omit<TransportOptions, 'listen' | 'peers'> = {
  peerQueueBytesMax: 64 * 1024 * 1024,
  windowBytesMin: 32 * 1024,
  connectTimeoutMs: 1000,
  keepAliveMs: 400,
  idleTimeoutMs: 3000,
  handshakeMsMax: 5000,
  redialMsMin: 50,
  redialMsMax: 1000,
  knockMs: 5000,
  handshakesMax: 64,
  snapshotsMax: 2,
  placedSnapshotsMax: 0,
  snapshotBytesPerSecond: 0,
};
