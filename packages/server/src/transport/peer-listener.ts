/**
 * Receives connections on the peer port. The first frame shows their purpose: a call, or a handshake of a node.
 * Connections without one are limited in number and time, and get no data before it.
 */
import type { Connection } from '../env/network.js';
import type { CallHost } from './calls/call-host.js';
import { FrameType } from './frame.js';
import type { FrameLink } from './frame-link.js';
import type { LinkSet } from './link-set.js';

/** The first frame of a connection that is not a call. `body` is a view, valid during the call. */
export interface FirstFrame {
  readonly type: number;
  readonly body: Uint8Array;
}

/** What the listener needs from its owner. */
export interface PeerListenerDeps {
  readonly links: LinkSet;
  readonly calls: CallHost;
  /** Takes over the link of a node; can throw a ProtocolError. */
  onNode(link: FrameLink, first: FirstFrame): void;
  /** The connection ended before its first frame. */
  onSilent(reason: string, remoteHost: string): void;
}

/** One per owner of the port. */
export class PeerListener {
  readonly #deps: PeerListenerDeps;
  readonly #unknownPeersMax: number;
  readonly #unknownPeers = new Set<FrameLink>();

  /** `unknownPeersMax`: connections without a finished handshake or a call. */
  constructor(deps: PeerListenerDeps, unknownPeersMax: number) {
    this.#deps = deps;
    this.#unknownPeersMax = unknownPeersMax;
  }

  /** Accepts the connection, or closes it if there are `linksMax` in total or too many unknown ones. */
  receive(connection: Connection, linksMax: number): void {
    for (const link of this.#unknownPeers) if (link.isOpen || link.isClosing) this.#unknownPeers.delete(link);
    const { links, calls } = this.#deps;
    if (this.#unknownPeers.size >= this.#unknownPeersMax || links.size >= linksMax) {
      connection.destroy();
      return;
    }
    const link = links.add(connection);
    this.#unknownPeers.add(link);
    link.setHandler({
      onFrame: (type, body) => {
        if (type === FrameType.call) calls.take(link, body);
        else this.#deps.onNode(link, { type, body });
      },
      onDrain() {},
      onClosed: (reason) => this.#deps.onSilent(reason, connection.remote.host),
    });
  }
}
