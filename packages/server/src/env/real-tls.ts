/**
 * Mutual TLS 1.3 between nodes over `node:tls`. A connection without a valid node certificate is refused, in both
 * directions.
 */
import { X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import { connect, createSecureContext, type SecureContext, type TLSSocket } from 'node:tls';
import { describeTlsFailure, TlsGate } from '@kvorum/grpc';
import { clearTimeout, performance, setTimeout } from '@kvorum/grpc/internal/node/real-time.js';
import { errorCode } from './disk-failure.js';
import {
  type Address,
  type ChooseHosts,
  type Connection,
  HandshakeError,
  type Listener,
  NetworkError,
} from './network.js';
import { inspectCertificates, objectionTo } from './real-certificates.js';
import { RealConnection, WRITE_MARK_BYTES } from './real-connection.js';
import { bindDatagrams } from './real-datagrams.js';
import { connectSocket, listenForSockets, toNetworkError } from './real-sockets.js';
import type { Turn } from './real-clock.js';
import type { OnRejected, PeerNetwork, PeerRules, Tls, TlsMaterial } from './tls.js';

/** Time limit of the TLS handshake of an incoming connection. */
const PEER_TLS_TIMEOUT_MS = 10_000;
/** Running TLS handshakes of the peer port; beyond that, the oldest is cancelled. */
const PEER_TLS_HANDSHAKES_MAX = 64;

/** The TLS of this machine; connections send at the end of `turn`. */
export function createRealTls(turn: Turn): Tls {
  return {
    inspect: inspectCertificates,
    createPeerNetwork: (material, rules, onRejected) => new RealPeerNetwork(turn, material, rules, onRejected),
  };
}

class RealPeerNetwork implements PeerNetwork {
  readonly bindDatagrams = bindDatagrams;
  readonly #turn: Turn;
  readonly #rules: PeerRules;
  readonly #onRejected: OnRejected;
  /** One per open listener. */
  readonly #gates = new Set<TlsGate>();
  #material: TlsMaterial;
  #context: SecureContext;
  #chooseHosts: ChooseHosts | undefined;

  constructor(turn: Turn, material: TlsMaterial, rules: PeerRules, onRejected: OnRejected) {
    this.#turn = turn;
    this.#rules = rules;
    this.#onRejected = onRejected;
    this.#material = material;
    this.#context = createSecureContext(contextOf(material));
  }

  renew(material: TlsMaterial): void {
    this.#context = createSecureContext(contextOf(material));
    for (const gate of this.#gates) gate.renew(contextOf(material));
    this.#material = material;
  }

  async listen(address: Address, onConnection: (connection: Connection) => void): Promise<Listener> {
    const gate = new TlsGate(
      {
        onSecure: (socket) => {
          const connection = new RealConnection(socket, this.#turn);
          if (this.#isPeer(socket, connection.remote.host)) onConnection(connection);
          else connection.destroy();
        },
        onFailed: this.#onRejected,
        onRefused: () => undefined,
      },
      {
        tls: { ...contextOf(this.#material), requestCert: true, rejectUnauthorized: true },
        handshakesMax: PEER_TLS_HANDSHAKES_MAX,
        handshakeTimeoutMs: PEER_TLS_TIMEOUT_MS,
      },
    );
    // Before it listens, because certificates may change meanwhile.
    this.#gates.add(gate);
    try {
      const listener = await listenForSockets(address, (socket) => gate.take(socket));
      return {
        address: listener.address,
        close: () => {
          this.#gates.delete(gate);
          gate.close();
          return listener.close();
        },
      };
    } catch (error) {
      this.#gates.delete(gate);
      throw error;
    }
  }

  connect(
    address: Address,
    timeoutMs: number,
    handshakeMs?: number,
    totalMs = Number.POSITIVE_INFINITY,
  ): Promise<Connection> {
    const endMs = performance.now() + totalMs;
    return connectSocket(address, { timeoutMs, totalMs, chooseHosts: this.#chooseHosts }, (socket, leftMs) =>
      this.#secure(socket, address, Math.min(handshakeMs ?? leftMs, endMs - performance.now())),
    );
  }

  onLookup(choose: ChooseHosts): void {
    this.#chooseHosts = choose;
  }

  #secure(plain: Socket, address: Address, timeoutMs: number): Promise<Connection> {
    return new Promise((resolve, reject) => {
      plain.on('error', () => undefined);
      const options = { socket: plain, secureContext: this.#context, highWaterMark: WRITE_MARK_BYTES };
      // The cluster's name counts, not the host's: it is checked below.
      const socket = connect({ ...options, rejectUnauthorized: true, checkServerIdentity: () => undefined });
      const timer = setTimeout(() => {
        socket.destroy();
        reject(new NetworkError(`TLS handshake with ${address.host}:${address.port} timed out`, 'ETIMEDOUT'));
      }, timeoutMs);
      const refuse = (error: Error) => {
        clearTimeout(timer);
        const reason = describeTlsFailure(errorCode(error));
        this.#onRejected(
          reason ??
            'the other node closed the connection during the TLS handshake: check that it uses TLS (peerTlsCert)',
          address.host,
        );
        if (reason === undefined) reject(toNetworkError('cannot set up TLS with', address, error));
        else reject(new HandshakeError(reason, errorCode(error), error));
      };
      socket.on('error', refuse);
      socket.once('secureConnect', () => {
        clearTimeout(timer);
        const connection = new RealConnection(socket, this.#turn);
        socket.off('error', refuse);
        if (this.#isPeer(socket, address.host)) {
          // In TLS 1.3, the other end checks this certificate after this end has finished.
          socket.on('error', (error) => this.#reportRefusal(error, address.host));
          resolve(connection);
          return;
        }
        connection.destroy();
        reject(
          new HandshakeError(
            `the certificate of ${address.host}:${address.port} is not that of a node of this cluster; the log has the reason`,
            'ENOTPEER',
          ),
        );
      });
    });
  }

  #isPeer(socket: TLSSocket, host: string): boolean {
    const bytes: Uint8Array | undefined = socket.getPeerCertificate()?.raw;
    const certificate = bytes && new X509Certificate(bytes);
    const objection = certificate && objectionTo(certificate, this.#rules);
    if (socket.authorized && certificate !== undefined && objection === undefined) return true;
    this.#onRejected(
      certificate === undefined
        ? 'the other node sent no certificate'
        : `the certificate of the other node ${objection ?? 'could not be verified'}`,
      host,
    );
    return false;
  }

  #reportRefusal(error: Error, host: string): void {
    const reason = describeTlsFailure(errorCode(error));
    if (reason !== undefined) this.#onRejected(reason, host);
  }
}

function contextOf({ cert, key, ca }: TlsMaterial) {
  return { cert, key, ca, allowPartialTrustChain: true, minVersion: 'TLSv1.3', ciphers: PEER_CIPHERS } as const;
}

/** The fastest one of TLS 1.3 first, on machines with AES instructions. */
const PEER_CIPHERS = 'TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256';
