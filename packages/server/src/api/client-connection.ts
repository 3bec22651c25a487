/** What a connection says about its client. It is the socket of an HTTP request, or the connection of a gRPC call. */
import { X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import { objectionTo, verifiedCertificate } from '../env/real-certificates.js';
import type { PeerRules } from '../env/tls.js';
import { splitPeer } from './tracing/traced-ends.js';

/** The client's address, without the port. */
export function hostOf(connection: object): string {
  if ('peer' in connection) return splitPeer(String(connection.peer)).peerAddress;
  return 'remoteAddress' in connection && typeof connection.remoteAddress === 'string' ? connection.remoteAddress : '';
}

/** The same for people: on a dual-stack socket, an IPv4 address appears as an IPv6 one. */
export function addressOf(connection: object): string {
  return hostOf(connection).replace(/^::ffff:(?=\d+\.)/, '');
}

/** The client's `address:port`, as the listener has it. */
export function peerOf(connection: Partial<Pick<Socket, 'remoteAddress' | 'remotePort'>> & { peer?: string }): string {
  return connection.peer ?? `${connection.remoteAddress}:${connection.remotePort}`;
}

/**
 * The common name of its verified certificate. Undefined without one, with several names, and for a node's certificate:
 * whoever can name a node must not become a user by that.
 */
export function certificateName(connection: object, nodes: PeerRules): string | undefined {
  const bytes = 'certificate' in connection ? connection.certificate : verifiedCertificate(connection);
  if (!(bytes instanceof Uint8Array)) return undefined;
  const certificate = new X509Certificate(bytes);
  if (objectionTo(certificate, nodes) === undefined) return undefined;
  // Unlike its type says, the subject can be missing, and a name can be a list.
  const name: unknown = certificate.toLegacyObject().subject?.CN;
  return typeof name === 'string' ? name : undefined;
}
