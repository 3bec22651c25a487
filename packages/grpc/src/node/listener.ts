/**
 * One port for gRPC and HTTP/1.1. ALPN, or else the first bytes of a connection, tell which one it is. HTTP/1.1
 * connections go to the caller's `node:http` server, which need not listen itself.
 */
import type { Server as HttpServer } from 'node:http';
import { createServer, type Server, type Socket } from 'node:net';
import type { SecureContextOptions, TlsOptions } from 'node:tls';
import type { Runtime } from '../base/runtime.js';
import { type Expiring, WheelTimer } from '../base/timer-wheel.js';
import type { GrpcServer } from '../server/grpc-server.js';
import { DirectSocket } from './direct-socket.js';
import { type Listening, listenOn } from './listen.js';
import { SocketConnection } from './socket-connection.js';
import { TlsGate } from './tls-gate.js';

/** The start of an HTTP/2 connection, which no HTTP/1.1 request has (RFC 9113, 3.4). */
const PREFACE_START = Buffer.from('PRI ', 'latin1');
/** The first byte from a TLS client, which no request has. */
const TLS_HANDSHAKE = 0x16;

export interface GrpcListenerDeps {
  readonly runtime: Runtime;
  readonly server: GrpcServer;
  /** Gets the HTTP/1.1 connections. Without it they are closed. The caller has to close it. */
  readonly http?: HttpServer | undefined;
  /** An error of the listener after its start, for the log. */
  onError?(error: Error): void;
  /**
   * A client could not connect, because only one side uses TLS or because of its certificate. `reason` refers to the
   * client as "it". For the log.
   */
  onUnfit?(reason: string, remoteHost: string): void;
  /**
   * Decides about a new connection, whose `peer` is that of its calls. Returns a function that is called when it has
   * closed, or undefined to refuse it. `close` ends it at any later time.
   */
  accept?(peer: string, close: () => void): (() => void) | undefined;
  /** A connection was closed because of `accept`, `connectionsMax` or `handshakesMax`. For metrics. */
  onRefused?(): void;
  /**
   * The number of open connections has changed. It includes those of HTTP/1.1 and those that have not sent anything
   * yet. For metrics.
   */
  onConnections?(count: number): void;
}

export interface GrpcListenerOptions {
  /** With 0 the system chooses. */
  readonly port: number;
  /** Default `127.0.0.1`. */
  readonly host?: string;
  /** Certificates and other options of `node:tls`. Without this TLS is off. */
  readonly tls?: TlsOptions | undefined;
  /** The maximum number of open connections of both kinds. Further ones are closed at once. Default 10,000. */
  readonly connectionsMax?: number;
  /** The maximum number of concurrent TLS handshakes. Beyond that, the oldest is aborted. Default 1,000. */
  readonly handshakesMax?: number;
  /** Time limit from the connection to its first bytes, and for the TLS handshake. Default 10,000. */
  readonly sniffTimeoutMs?: number;
}

export interface ListenerAddress {
  readonly host: string;
  readonly port: number;
}

// Half-open: an HTTP/1.1 client may end its side after the request.
const socketOptions = { noDelay: true, allowHalfOpen: true };

const defaults = { host: '127.0.0.1', connectionsMax: 10_000, handshakesMax: 1000, sniffTimeoutMs: 10_000 };

type CompleteOptions = GrpcListenerOptions & typeof defaults;

/** Listens on one address, or on both of `localhost`. */
export class GrpcListener {
  readonly #deps: GrpcListenerDeps;
  readonly #options: CompleteOptions;
  readonly #server: Server;
  #listening: Listening | undefined;
  /** Undefined without TLS. */
  readonly #gate: TlsGate | undefined;
  readonly #sniffing = new Set<Sniffer>();
  #open = 0;
  #closing: Promise<void> | undefined;

  constructor(deps: GrpcListenerDeps, options: GrpcListenerOptions) {
    this.#deps = deps;
    this.#options = { ...defaults, ...options };
    this.#gate = options.tls === undefined ? undefined : this.#createGate(options.tls);
    this.#server = createServer(socketOptions, (socket) => {
      if (!this.#accept(socket)) return;
      this.#count(socket);
      if (this.#gate === undefined) this.#sniff(socket);
      else this.#gate.take(socket);
    });
    this.#server.maxConnections = this.#options.connectionsMax;
    this.#server.on('drop', () => this.#deps.onRefused?.());
  }

  /** Resolves with the address once it is listening; rejects if that is not possible. */
  async start(): Promise<ListenerAddress> {
    const { host, port } = this.#options;
    const listening = await listenOn(this.#server, { host, port }, socketOptions);
    this.#listening = listening;
    this.#server.on('error', (error) => this.#deps.onError?.(error));
    if (this.#closing !== undefined) listening.close();
    return { host: listening.host, port: listening.port };
  }

  /**
   * Stops listening and drains the gRPC server. HTTP/1.1 connections belong to the HTTP server. Can be called more than
   * once.
   */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  #close(): Promise<void> {
    this.#listening?.close();
    this.#gate?.close();
    for (const sniffer of this.#sniffing) sniffer.giveUp();
    return this.#deps.server.close();
  }

  /** Changes the certificates for new connections. Throws if they don't match, or without TLS. */
  renewTls(tls: SecureContextOptions): void {
    if (this.#gate === undefined) throw new Error('the listener was started without TLS');
    this.#gate.renew(tls);
  }

  #createGate(tls: TlsOptions): TlsGate {
    const { handshakesMax, sniffTimeoutMs } = this.#options;
    // The first protocol that the client supports is used. Go, browsers and proxies offer both, for gRPC and for pages.
    const { http, server } = this.#deps;
    const both = server.takesRequests ? ['h2', 'http/1.1'] : ['http/1.1', 'h2'];
    const protocols = http === undefined ? ['h2'] : both;
    return new TlsGate(
      {
        onSecure: (socket) => {
          socket.allowHalfOpen = socketOptions.allowHalfOpen;
          if (socket.alpnProtocol === 'h2') this.#giveToGrpc(socket);
          else if (socket.alpnProtocol === 'http/1.1') this.#giveToHttp(socket);
          else this.#sniff(socket);
        },
        onFailed: (reason, remoteHost) => this.#deps.onUnfit?.(reason, remoteHost),
        onRefused: () => this.#deps.onRefused?.(),
      },
      { tls: { ALPNProtocols: protocols, ...tls }, handshakesMax, handshakeTimeoutMs: sniffTimeoutMs },
    );
  }

  #accept(socket: Socket): boolean {
    if (this.#deps.accept === undefined) return true;
    // Without an error, Node's TLS socket above would not notice.
    const close = (): void => void socket.destroy(this.#gate && new Error('the server closed the connection'));
    const onClose = this.#deps.accept(`${socket.remoteAddress ?? ''}:${socket.remotePort ?? 0}`, close);
    if (onClose === undefined) {
      socket.destroy();
      this.#deps.onRefused?.();
    } else socket.once('close', onClose);
    return onClose !== undefined;
  }

  #count(socket: Socket): void {
    this.#open += 1;
    this.#deps.onConnections?.(this.#open);
    socket.once('close', () => {
      this.#open -= 1;
      this.#deps.onConnections?.(this.#open);
    });
  }

  #sniff(socket: Socket): void {
    const sniffer = new Sniffer(this.#deps.runtime, socket, (isHttp2, received) => {
      this.#sniffing.delete(sniffer);
      if (received[0] === TLS_HANDSHAKE)
        this.#deps.onUnfit?.('the client uses TLS, but this port does not', socket.remoteAddress ?? '');
      if (isHttp2 === true) this.#giveToGrpc(socket);
      else if (isHttp2 === false) this.#giveToHttp(socket);
      else socket.destroy();
    });
    this.#sniffing.add(sniffer);
    sniffer.start(this.#options.sniffTimeoutMs);
  }

  #giveToGrpc(socket: Socket): void {
    const direct = DirectSocket.takeOver(socket);
    this.#deps.server.accept(new SocketConnection(direct));
    direct.resume();
  }

  #giveToHttp(socket: Socket): void {
    if (this.#deps.http === undefined || this.#closing !== undefined) {
      socket.destroy();
      return;
    }
    this.#deps.http.emit('connection', socket);
    socket.resume();
  }
}

/** Reads enough of a socket to distinguish HTTP/2 from HTTP/1.1, and puts it back. */
class Sniffer implements Expiring {
  readonly #runtime: Runtime;
  readonly #socket: Socket;
  readonly #onDecided: (isHttp2: boolean | undefined, received: Uint8Array) => void;
  readonly #timer = new WheelTimer(this);
  #received: Buffer = Buffer.alloc(0);

  /** @param onDecided called once; undefined if neither was found */
  constructor(
    runtime: Runtime,
    socket: Socket,
    onDecided: (isHttp2: boolean | undefined, received: Uint8Array) => void,
  ) {
    this.#runtime = runtime;
    this.#socket = socket;
    this.#onDecided = onDecided;
  }

  start(timeoutMs: number): void {
    this.#socket.on('data', this.#onData);
    this.#socket.on('end', this.#onGone);
    this.#socket.on('error', this.#onGone);
    this.#socket.on('close', this.#onGone);
    this.#runtime.timers.start(this.#timer, timeoutMs);
  }

  giveUp(): void {
    this.#decide(undefined);
  }

  onExpired(): void {
    this.#decide(undefined);
  }

  readonly #onGone = (): void => this.#decide(undefined);

  readonly #onData = (chunk: Buffer): void => {
    this.#received = this.#received.length === 0 ? chunk : Buffer.concat([this.#received, chunk]);
    const seen = Math.min(this.#received.length, PREFACE_START.length);
    const isHttp2 = this.#received.compare(PREFACE_START, 0, seen, 0, seen) === 0;
    if (isHttp2 && seen < PREFACE_START.length) return;
    this.#socket.pause();
    this.#decide(isHttp2);
  };

  #decide(isHttp2: boolean | undefined): void {
    const socket = this.#socket;
    this.#runtime.timers.cancel(this.#timer);
    socket.off('data', this.#onData);
    socket.off('end', this.#onGone);
    socket.off('close', this.#onGone);
    // A socket that is closed still needs an error handler. The next owner adds its own.
    if (isHttp2 === undefined) socket.on('error', () => {});
    else if (this.#received.length > 0) socket.unshift(this.#received);
    this.#onDecided(isHttp2, this.#received);
    socket.off('error', this.#onGone);
  }
}
