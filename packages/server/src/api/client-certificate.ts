/** The user that a client's certificate names. TLS has already verified the certificate. */
import { X509Certificate } from 'node:crypto';
import { TLSSocket } from 'node:tls';
import { objectionTo } from '../env/real-certificates.js';
import type { PeerRules } from '../env/tls.js';

/**
 * Its common name. Undefined without a certificate, with several names, and for a node's certificate: whoever can name
 * a node must not become a user by that.
 * @param connection the socket of HTTP/1, or an object with the `certificate` of an HTTP/2 connection
 */
export function certificateName(connection: object, nodes: PeerRules): string | undefined {
  const bytes = bytesOf(connection);
  if (!(bytes instanceof Uint8Array)) return undefined;
  const certificate = new X509Certificate(bytes);
  if (objectionTo(certificate, nodes) === undefined) return undefined;
  // Unlike its type says, the subject can be missing, and a name can be a list.
  const name: unknown = certificate.toLegacyObject().subject?.CN;
  return typeof name === 'string' ? name : undefined;
}

function bytesOf(connection: object): unknown {
  if (connection instanceof TLSSocket) return connection.authorized && connection.getPeerCertificate()?.raw;
  return 'certificate' in connection && connection.certificate;
}
