/** Connects a client with TCP or TLS, and explains why a connection failed. */
import { connect as connectTcp, type Socket } from 'node:net';
import { connect as connectTls, type ConnectionOptions } from 'node:tls';
import type { Connector } from '../client/options.js';
import { sharedLookup } from './lookup.js';
import { SocketConnection } from './socket-connection.js';
import { explainTlsError, TlsError } from './tls-error.js';

export interface SocketConnectorOptions {
  readonly host: string;
  readonly port: number;
  /**
   * Certificates and other options of `node:tls`. Without this TLS is off. A function is called for each connection, so
   * that certificates can change.
   */
  readonly tls?: ConnectionOptions | (() => ConnectionOptions | Promise<ConnectionOptions>) | undefined;
  /** Whether a slow DNS lookup is worth a second one now. Default: always. */
  readonly isUrgent?: () => boolean;
}

/** A connector to one address, for {@link GrpcClient}. TLS errors are {@link TlsError}s. */
export function socketConnector({ host, port, tls, isUrgent }: SocketConnectorOptions): Connector {
  const authority = host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
  return {
    authority,
    scheme: tls === undefined ? 'http' : 'https',
    connect: async (signal, onReached, onLookup) => {
      const lookup = sharedLookup(onLookup, isUrgent);
      if (tls === undefined) {
        const socket = connectTcp({ host, port, lookup, noDelay: true });
        return opened(socket, 'connect', signal, (error) => error ?? noAnswerOf(socket));
      }
      const options = typeof tls === 'function' ? await tls() : tls;
      const hasCertificate = options.cert !== undefined || options.pfx !== undefined;
      const explain = (error: Error): Error => explainTlsError(error, hasCertificate);
      const socket = openTls({ host, port, lookup, ALPNProtocols: ['h2'], ...options }, explain);
      socket.once('connect', onReached);
      return opened(socket, 'secureConnect', signal, (error) =>
        error === undefined ? (hasCertificate ? refusalOf(socket) : undefined) : explain(error),
      );
    },
  };
}

/** Fails at once if certificates can't be read. */
function openTls(options: ConnectionOptions, explain: (error: Error) => Error): Socket {
  try {
    return connectTls(options);
  } catch (error) {
    throw error instanceof Error ? explain(error) : error;
  }
}

/** A server that only accepts TLS closes other connections without a reason. */
function noAnswerOf(socket: Socket): Error | undefined {
  if (socket.bytesRead > 0) return undefined;
  return new Error('the server closed the connection without an answer; perhaps it requires TLS');
}

/**
 * In TLS 1.3 the client's handshake is complete before the server checks its certificate. Node.js then closes the
 * connection without a reason.
 */
function refusalOf(socket: Socket): Error | undefined {
  if (socket.bytesRead > 0) return undefined;
  const message =
    "the server closed the connection after the TLS handshake; perhaps it does not trust the client's certificate";
  return new TlsError('CERTIFICATE_REFUSED', message);
}

/** If a name has several addresses and none can be reached, Node's error has no message. */
function plainly(error: Error): Error {
  if (!(error instanceof AggregateError) || error.message !== '') return error;
  const reasons = error.errors.map((each: unknown) => (each instanceof Error ? each.message : String(each)));
  return new Error(reasons.join('; '), { cause: error });
}

/** @param explain returns the error for the end of the connection; undefined if it was closed normally */
function opened(
  socket: Socket,
  event: 'connect' | 'secureConnect',
  signal: AbortSignal,
  explain: (error: Error | undefined) => Error | undefined,
): Promise<SocketConnection> {
  return new Promise((resolve, reject) => {
    const onAbort = () => socket.destroy(new Error('the connection attempt was cancelled'));
    const onError = (error: Error) => reject(plainly(explain(error) ?? error));
    const onClose = () => reject(new Error('the connection was closed'));
    socket.once('error', onError);
    socket.once('close', onClose);
    signal.addEventListener('abort', onAbort);
    if (signal.aborted) onAbort();
    socket.once(event, () => {
      signal.removeEventListener('abort', onAbort);
      socket.setNoDelay(true);
      resolve(new SocketConnection(socket, explain));
      socket.off('error', onError);
      socket.off('close', onClose);
    });
  });
}
