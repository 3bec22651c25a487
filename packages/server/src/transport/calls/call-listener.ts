/**
 * Serves only calls, for a process that is not yet a node of a cluster and so has no identity for a handshake. Nodes
 * that connect are asked to come back later.
 */
import type { Env } from '../../env/env.js';
import { encodeFrame, FrameType } from '../frame.js';
import { decodeHello, encodeRefusal, type Hello } from '../handshake-codec.js';
import { LinkSet } from '../link-set.js';
import type { PeerPort } from '../peer-port.js';
import { PeerListener } from '../peer-listener.js';
import { UnknownPeerLog } from '../unknown-peer-log.js';
import { TRANSPORT_DEFAULTS } from '../transport-options.js';
import { CallHost, type CallHandler, CALLS_MAX } from './call-host.js';

/** What a listener needs. */
export interface CallListenerDeps {
  readonly env: Pick<Env, 'clock' | 'log'>;
  /** Stays open: a transport may take it over while this listener serves. */
  readonly port: PeerPort;
  readonly onCall: CallHandler;
}

/** Serves from its creation until it is closed, or until the port has another user. */
export class CallListener {
  /** From the last member of a cluster that has looked for another member here. */
  lastHello: Hello | undefined;
  readonly #links: LinkSet;
  #closing: Promise<void> | undefined;

  constructor({ env, port, onCall }: CallListenerDeps) {
    this.#links = new LinkSet(env.clock, TRANSPORT_DEFAULTS);
    const { handshakesMax } = TRANSPORT_DEFAULTS;
    const unknownPeers = new UnknownPeerLog(env);
    const peerListener = new PeerListener(
      {
        links: this.#links,
        calls: new CallHost(env.log, onCall),
        onNode: (link, { type, body }) => {
          if (type === FrameType.hello) this.lastHello = decodeHello(body);
          const message = 'the node at this address has not joined a cluster yet';
          link.write(encodeFrame(FrameType.refusal, encodeRefusal({ reason: 'notReady', message })));
          link.end('this node has not joined a cluster yet');
        },
        onSilent: (reason, host) => unknownPeers.log(reason, host),
      },
      handshakesMax,
    );
    this.#links.start();
    port.serve((connection) => {
      if (this.#closing === undefined) peerListener.receive(connection, handshakesMax + CALLS_MAX);
      else connection.destroy();
    });
  }

  /** Accepts no more calls, and lets running ones finish for half a second. Idempotent. The port stays open. */
  close(): Promise<void> {
    this.#closing ??= this.#links.close('the listener is closing', 'finish');
    return this.#closing;
  }
}
