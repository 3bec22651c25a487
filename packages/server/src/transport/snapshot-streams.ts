/**
 * The running snapshot transfers between this node and its peers: limits their number, and gives each a separate
 * connection, so that they do not delay other messages. All outgoing ones share one rate limit.
 */
import type { Env } from '../env/env.js';
import type { Connection } from '../env/network.js';
import type { FrameLink } from './frame-link.js';
import type { PeerHandshakes } from './peer-handshakes.js';
import type { Hello } from './handshake-codec.js';
import type { LinkSet } from './link-set.js';
import { Pacer } from './pacer.js';
import type { Peer } from './peer.js';
import { SNAPSHOT_FRAME_BYTES_MAX } from './snapshot-frames.js';
import { SnapshotStreamReceiver } from './snapshot-stream-receiver.js';
import { SnapshotStreamSender } from './snapshot-stream-sender.js';
import { type OutgoingSnapshot, TransportError, type TransportHandler } from './transport.js';
import type { TransportOptions } from './transport-options.js';

/** What the streams need from the transport. */
export interface SnapshotStreamsDeps {
  readonly env: Pick<Env, 'clock' | 'network' | 'log'>;
  readonly ownId: number;
  readonly handshakes: Pick<PeerHandshakes, 'greet'>;
  readonly links: LinkSet;
  /** False once the node has left, or the transport is closed. */
  isPeer(peer: Peer): boolean;
}

type SnapshotOptions = Pick<
  TransportOptions,
  'snapshotsMax' | 'placedSnapshotsMax' | 'snapshotBytesPerSecond' | 'connectTimeoutMs' | 'handshakeMsMax'
>;

const REFUSAL_MS_MAX = 1_000;

/** One per transport. */
export class SnapshotStreams {
  readonly #deps: SnapshotStreamsDeps;
  readonly #options: SnapshotOptions;
  readonly #pacer: Pacer;
  /** Links of open streams. */
  readonly #links = new Map<FrameLink, Peer>();
  #sending = 0;
  #receiving = 0;

  constructor(deps: SnapshotStreamsDeps, options: SnapshotOptions) {
    this.#deps = deps;
    this.#options = options;
    this.#pacer = new Pacer(deps.env.clock, options.snapshotBytesPerSecond);
  }

  get canReceive(): boolean {
    return this.#receiving < this.#options.snapshotsMax + this.#options.placedSnapshotsMax;
  }

  /** See {@link import('./transport.js').Transport.sendSnapshot}. */
  async send(peer: Peer, shard: number, snapshot: OutgoingSnapshot): Promise<'installed' | 'refused'> {
    const counted = snapshot.isPlaced === true ? 0 : 1;
    if (this.#sending + counted > this.#options.snapshotsMax) {
      throw new TransportError(
        'SNAPSHOT_BUSY',
        `this node is already sending ${this.#sending} snapshots, which is the maximum`,
      );
    }
    this.#sending += counted;
    try {
      const { clock } = this.#deps.env;
      const startedMs = clock.nowMs();
      const connection = await this.#dial(peer);
      const { link, sender } = await this.#shakeHands(peer, connection);
      // A node that is busy with other placed shards refuses only after the header, and again every second. Data sent
      // until then would take a slow line from those shards. Connecting took more round trips than a refusal does.
      const refusalMs = snapshot.isPlaced === true ? Math.min(clock.nowMs() - startedMs, REFUSAL_MS_MAX) : 0;
      try {
        return await sender.run(shard, snapshot, refusalMs);
      } finally {
        this.#links.delete(link);
      }
    } finally {
      this.#sending -= counted;
    }
  }

  /** Takes over the link of a peer that wants to send a snapshot. */
  receive(peer: Peer, link: FrameLink, hello: Hello, handler: TransportHandler | undefined): void {
    if (handler === undefined || !this.canReceive) {
      link.destroy('this node is busy with other snapshots; the sender tries again later');
      return;
    }
    peer.met(hello);
    this.#receiving += 1;
    this.#links.set(link, peer);
    const receiver = new SnapshotStreamReceiver({
      link,
      ownId: this.#deps.ownId,
      peerId: peer.id,
      handler,
      onInstallFailed: (error) =>
        this.#deps.env.log.warn('could not install a snapshot; the other node will send it again', {
          peer: peer.id,
          error: String(error),
        }),
      onDone: () => {
        this.#receiving -= 1;
        this.#links.delete(link);
      },
    });
    link.open(receiver, SNAPSHOT_FRAME_BYTES_MAX, peer.counters);
  }

  /** Closes the streams of a node that is no longer a peer, or has a new process. */
  cutOff(gone: Peer, reason: string): void {
    for (const [link, peer] of [...this.#links]) if (peer === gone) link.destroy(reason);
  }

  async #dial(peer: Peer): Promise<Connection> {
    const { address } = peer;
    if (address === undefined) throw new TransportError('SNAPSHOT_LOST', `the address of node ${peer.id} is not known`);
    let connection: Connection;
    try {
      const { connectTimeoutMs, handshakeMsMax } = this.#options;
      connection = await this.#deps.env.network.connect(address, connectTimeoutMs, handshakeMsMax);
    } catch (cause) {
      throw new TransportError('SNAPSHOT_LOST', `cannot connect to node ${peer.id} for a snapshot`, cause);
    }
    if (this.#deps.isPeer(peer)) return connection;
    connection.destroy();
    throw new TransportError('SNAPSHOT_LOST', `node ${peer.id} left, or this node is stopping`);
  }

  #shakeHands(peer: Peer, connection: Connection): Promise<{ link: FrameLink; sender: SnapshotStreamSender }> {
    return new Promise((resolve, reject) => {
      const fail = (reason: string) =>
        reject(new TransportError('SNAPSHOT_LOST', `cannot send a snapshot to node ${peer.id}: ${reason}`));
      const link = this.#deps.links.add(connection);
      this.#deps.handshakes.greet(
        link,
        { kind: 'dialer', expectedNodeId: peer.id, purpose: 'snapshot' },
        {
          onEstablished: () => {
            if (!this.#deps.isPeer(peer)) {
              link.destroy('the other node is no longer a member');
              fail('it has left');
              return;
            }
            const sender = new SnapshotStreamSender(link, this.#deps.env.clock, this.#pacer);
            link.open(sender, SNAPSHOT_FRAME_BYTES_MAX, peer.counters);
            this.#links.set(link, peer);
            resolve({ link, sender });
          },
          onFailed: fail,
        },
      );
    });
  }
}
