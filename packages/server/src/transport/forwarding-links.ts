/**
 * Connections for forwarded requests. They pass the same handshake as all others, and are separate so that large
 * requests and answers do not delay Raft's messages. `forwarding` decides what travels on them.
 */
import type { Env } from '../env/env.js';
import { FRAME_BYTES_MAX } from './frame.js';
import type { FrameLink, FrameLinkHandler } from './frame-link.js';
import type { LinkSet } from './link-set.js';
import type { Peer } from './peer.js';
import type { PeerHandshakes } from './peer-handshakes.js';
import type { TransportOptions } from './transport-options.js';

/** Takes over a link after its handshake. It may write to the link from the next turn on. */
export type OnForwardingLink = (link: FrameLink) => FrameLinkHandler;

export interface ForwardingLinksDeps {
  readonly env: Pick<Env, 'network'>;
  readonly handshakes: Pick<PeerHandshakes, 'greet'>;
  readonly links: LinkSet;
  /** False once the node has left, or the transport is closed. */
  isPeer(peer: Peer): boolean;
}

type ForwardingOptions = Pick<TransportOptions, 'connectTimeoutMs' | 'handshakeMsMax'>;

const GONE = 'the other node is no longer a member, or this one is stopping';

/** One per transport. */
export class ForwardingLinks {
  readonly #deps: ForwardingLinksDeps;
  readonly #options: ForwardingOptions;
  readonly #open = new Map<FrameLink, Peer>();

  constructor(deps: ForwardingLinksDeps, options: ForwardingOptions) {
    this.#deps = deps;
    this.#options = options;
  }

  dial(peer: Peer | undefined, onLink: OnForwardingLink, onFailed: (reason: string) => void): void {
    const { env, handshakes, links } = this.#deps;
    if (peer?.address === undefined) {
      onFailed('its address is not known');
      return;
    }
    const onEstablished = (link: FrameLink): void => {
      if (!this.open(peer, link, onLink)) onFailed(GONE);
    };
    env.network.connect(peer.address, this.#options.connectTimeoutMs, this.#options.handshakeMsMax).then(
      (connection) => {
        if (this.#deps.isPeer(peer)) {
          const role = { kind: 'dialer', expectedNodeId: peer.id, purpose: 'forwarding' } as const;
          handshakes.greet(links.add(connection), role, { onEstablished, onFailed });
          return;
        }
        connection.destroy();
        onFailed(GONE);
      },
      (error: unknown) => onFailed(error instanceof Error ? error.message : String(error)),
    );
  }

  /** Passes on a link whose handshake is done; false if it was closed instead. */
  open(peer: Peer, link: FrameLink, onLink: OnForwardingLink | undefined): boolean {
    if (onLink === undefined || !this.#deps.isPeer(peer)) {
      link.destroy(GONE);
      return false;
    }
    for (const other of this.#open.keys()) if (other.isClosing) this.#open.delete(other);
    this.#open.set(link, peer);
    link.open(onLink(link), FRAME_BYTES_MAX, peer.counters);
    return true;
  }

  /** Closes the links of a node that is no longer a peer, or has a new process. */
  cutOff(gone: Peer, reason = GONE): void {
    for (const [link, peer] of this.#open) if (peer === gone) link.destroy(reason);
  }
}
