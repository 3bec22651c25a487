/**
 * Does the TLS handshake on accepted sockets, a limited number at a time, and passes on the secure ones. Certificates
 * can be changed at any time. The receiver closes secure sockets; this class closes the others.
 */
import { constants } from 'node:crypto';
import type { Socket } from 'node:net';
import nodeTls, {
  createSecureContext,
  createServer,
  type SecureContextOptions,
  type Server,
  type TlsOptions,
  type TLSSocket,
} from 'node:tls';
import { describeTlsFailure } from './tls-failure.js';

export interface TlsGateDeps {
  /** The handshake is complete, and `allowHalfOpen` is off. The receiver must add an error handler in the same turn. */
  onSecure(socket: TLSSocket): void;
  /** `reason` is a text that refers to the peer as "it". Not called for peers that only disconnect, as probes do. */
  onFailed(reason: string, remoteHost: string): void;
  /** A socket was closed because there were too many handshakes. */
  onRefused(): void;
}

export interface TlsGateOptions {
  /** Certificates and other options of `node:tls`. */
  readonly tls: TlsOptions;
  /**
   * The maximum number of concurrent handshakes. Beyond that, the oldest is aborted, so that silent clients can't block
   * others.
   */
  readonly handshakesMax: number;
  readonly handshakeTimeoutMs: number;
}

export class TlsGate {
  readonly #deps: TlsGateDeps;
  readonly #handshakesMax: number;
  /** Whether clients need a certificate. */
  readonly #isMutual: boolean;
  /** Does not listen; it is given connections. */
  readonly #server: Server;
  readonly #failed = new WeakSet<TLSSocket>();
  /**
   * Sockets during the handshake, oldest first, by {@link endsOf}: Node does not tell which socket belongs to a secure
   * one.
   */
  readonly #shaking = new Map<string, Socket>();
  /**
   * The host of the socket that is being closed. If a certificate is refused, the event comes when the socket has no
   * address any more.
   */
  #closingHost = '';

  constructor(deps: TlsGateDeps, { tls, handshakesMax, handshakeTimeoutMs }: TlsGateOptions) {
    this.#deps = deps;
    this.#handshakesMax = handshakesMax;
    this.#isMutual = tls.requestCert === true;
    this.#server = createServer({ ...tls, ...this.#contextOf(tls), handshakeTimeout: handshakeTimeoutMs });
    this.#trustIssuers(tls);
    this.#server.on('secureConnection', (socket) => {
      this.#shaking.delete(endsOf(socket));
      deps.onSecure(socket);
    });
    this.#server.on('tlsClientError', (error, socket) => this.#fail(error, socket));
  }

  /** Takes over a socket from which nothing was read. */
  take(socket: Socket): void {
    // Every socket needs an error handler. Errors that matter are reported on the secure socket.
    socket.on('error', () => undefined);
    if (this.#shaking.size >= this.#handshakesMax) this.#giveUpOldest();
    const host = socket.remoteAddress ?? '';
    const ends = endsOf(socket);
    this.#shaking.set(ends, socket);
    socket.once('close', () => {
      if (this.#shaking.get(ends) === socket) this.#shaking.delete(ends);
      this.#closingHost = host;
      void Promise.resolve().then(() => {
        this.#closingHost = '';
      });
    });
    // The TLS socket inherits this. Half-open, that of a peer that has gone would stay until the time limit.
    socket.allowHalfOpen = false;
    this.#server.emit('connection', socket);
  }

  /**
   * Changes the certificates for new handshakes. Earlier sessions can't be resumed any more. Throws if the parts don't
   * match; then nothing has changed.
   */
  renew(tls: SecureContextOptions): void {
    this.#server.setSecureContext(this.#contextOf(tls));
    this.#trustIssuers(tls);
  }

  /**
   * Accepts an intermediate authority without its root, as curl and Go do. Node's server drops this option, so the
   * context is created with it. The name of the field is Node's own: if it changes, such clients are refused, and a
   * test fails.
   */
  #trustIssuers(tls: SecureContextOptions): void {
    if (!this.#isMutual) return;
    const context = {
      sessionIdContext: 'kvorum',
      honorCipherOrder: true,
      ...this.#contextOf(tls),
      allowPartialTrustChain: true,
    };
    Reflect.set(this.#server, '_sharedCreds', createSecureContext(context));
  }

  /** Closes all sockets that are not secure yet. */
  close(): void {
    for (const socket of this.#shaking.values()) giveUp(socket);
    this.#shaking.clear();
  }

  /**
   * With client certificates there are no resumed sessions: they show no certificate, and could continue forever after
   * it has expired.
   */
  #contextOf(given: SecureContextOptions): SecureContextOptions {
    // `node --tls-min-v1.3` raises the minimum. The switches for older versions do not lower it: HTTP/2 needs 1.2.
    const minVersion = given.minVersion ?? (nodeTls.DEFAULT_MIN_VERSION === 'TLSv1.3' ? 'TLSv1.3' : 'TLSv1.2');
    const tls = { ...given, minVersion };
    if (!this.#isMutual) return tls;
    return { ...tls, secureOptions: (tls.secureOptions ?? 0) | constants.SSL_OP_NO_TICKET };
  }

  /**
   * Aborts the oldest handshake. Aborting the newest would let a few silent clients keep everyone out. A normal
   * handshake ends long before it becomes the oldest.
   */
  #giveUpOldest(): void {
    const [oldest] = this.#shaking;
    if (oldest === undefined) return;
    const [ends, socket] = oldest;
    this.#shaking.delete(ends);
    giveUp(socket);
    this.#deps.onRefused();
  }

  /** Node reports some sockets twice, and destroys only those with a refused certificate. */
  #fail(error: NodeJS.ErrnoException, socket: TLSSocket): void {
    if (this.#failed.has(socket)) return;
    this.#failed.add(socket);
    const host = socket.remoteAddress ?? this.#closingHost;
    socket.destroy();
    // The type is Error, but the value is its code.
    const refusal = String(socket.authorizationError ?? '');
    const reason = describeTlsFailure(refusal === '' ? (error.code ?? '') : refusal);
    if (reason !== undefined) this.#deps.onFailed(reason, host);
  }
}

/** The same for a TLS socket and the one below it, and different for all other open sockets. */
function endsOf({ remoteAddress, remotePort, localAddress }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress}`;
}

/** Destroys the socket with an error; without one, Node's TLS socket above would not notice. */
function giveUp(socket: Socket): void {
  socket.destroy(new Error('the TLS handshake was aborted'));
}
