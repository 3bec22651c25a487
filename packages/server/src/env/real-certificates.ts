/**
 * Checks certificates and keys before they are used. Messages say what is wrong, but never contain any part of a key.
 */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { createSecureContext, TLSSocket } from 'node:tls';
import { readPem } from '@kvorum/grpc/internal/node/read-pem.js';
import { CertificateError, type CertificateFacts, type PeerRules, type TlsMaterial } from './tls.js';

const SERVER_USAGE = '1.3.6.1.5.5.7.3.1';
const CLIENT_USAGE = '1.3.6.1.5.5.7.3.2';
const ANY_USAGE = '2.5.29.37.0';

/** See `Tls.inspect`. */
export function inspectCertificates(material: TlsMaterial, rules: PeerRules | undefined): CertificateFacts {
  // Uses the first one.
  const certificate = new X509Certificate(material.cert);
  const between = certificatesIn(material.cert).slice(1);
  if (!certificate.checkPrivateKey(createPrivateKey(material.key))) {
    throw new CertificateError('key', 'the key does not match the certificate');
  }
  const authorities = material.ca === undefined ? [] : certificatesIn(material.ca);
  checkContext(material);
  const facts = { authoritiesExpireMs: lastEndMs(authorities), isFor: (host: string) => isFor(certificate, host) };
  if (rules === undefined) {
    checkServer(certificate);
    // Above the issuer, clients may know another path, as with a cross-signed root that has expired.
    const isIssuer = (other: X509Certificate) => other.issuer !== other.subject && hasSigned(other, certificate);
    const issuerExpiresMs = lastEndMs(between.filter(isIssuer)) ?? lastEndMs(authorities.filter(isIssuer));
    return { ...validityOf([certificate]), ...facts, issuerExpiresMs };
  }
  const signers = signersOf(certificate, between, authorities);
  const objection =
    objectionTo(certificate, rules) ?? (signers === undefined ? 'is not signed by a CA in peerTlsCa' : undefined);
  if (objection !== undefined)
    throw new CertificateError('cert', `the certificate ${objection}, so other nodes would refuse it`);
  return { ...validityOf([certificate, ...(signers ?? [])]), ...facts };
}

function lastEndMs(certificates: readonly X509Certificate[]): number | undefined {
  return certificates.length === 0 ? undefined : Math.max(...certificates.map(({ validTo }) => Date.parse(validTo)));
}

function isFor(certificate: X509Certificate, host: string): boolean {
  // Certificates have neither the zone of an IPv6 address, nor the final dot of a name.
  const bare = host.replace(/%.*|\.$/, '');
  return (isIP(bare) === 0 ? certificate.checkHost(bare) : certificate.checkIP(bare)) !== undefined;
}

function certificatesIn(pem: string): readonly X509Certificate[] {
  return readPem(pem, 'certificate').map((each) => new X509Certificate(each));
}

/** A certificate is valid only while those above it are. */
function validityOf(chain: readonly X509Certificate[]): Pick<CertificateFacts, 'beginsMs' | 'expiresMs'> {
  return {
    beginsMs: Math.max(...chain.map(({ validFrom }) => Date.parse(validFrom))),
    expiresMs: Math.min(...chain.map(({ validTo }) => Date.parse(validTo))),
  };
}

/** A certificate without such usages can be used for everything. */
function checkServer({ keyUsage }: X509Certificate): void {
  const usages: readonly string[] | undefined = keyUsage;
  if (usages === undefined || usages.includes(SERVER_USAGE) || usages.includes(ANY_USAGE)) return;
  const reason = 'the certificate lacks the extended key usage serverAuth, so clients would refuse it';
  throw new CertificateError('cert', reason);
}

/** The authorities above the certificate, up to the first one in the peers' common list; undefined if there is none. */
function signersOf(
  certificate: X509Certificate,
  between: readonly X509Certificate[],
  authorities: readonly X509Certificate[],
): readonly X509Certificate[] | undefined {
  const isTrusted = ({ raw }: X509Certificate): boolean => authorities.some((authority) => authority.raw.equals(raw));
  const signers: X509Certificate[] = [];
  let last = certificate;
  while (!isTrusted(last)) {
    const signer = [...authorities, ...between].find((other) => !signers.includes(other) && hasSigned(other, last));
    if (signer === undefined) return undefined;
    signers.push(signer);
    last = signer;
  }
  return signers;
}

function hasSigned(signer: X509Certificate, certificate: X509Certificate): boolean {
  // Old root certificates do not say that they are authorities.
  const mayBe = signer.ca || signer.issuer === signer.subject;
  return mayBe && certificate.issuer === signer.subject && certificate.verify(signer.publicKey);
}

/**
 * Why this is not a valid certificate of a peer, whoever signed it; undefined if it is valid. The text follows `the
 * certificate`.
 */
export function objectionTo(certificate: X509Certificate, { names }: PeerRules): string | undefined {
  // At runtime, certificates without such usages have undefined here, unlike the type.
  const usages: readonly string[] | undefined = certificate.keyUsage;
  if (usages?.includes(SERVER_USAGE) !== true || !usages.includes(CLIENT_USAGE)) {
    return 'does not have both of the extended key usages serverAuth and clientAuth';
  }
  if (names.some((name) => carries(certificate, name))) return undefined;
  return `has none of the names in peerTlsNames (${names.join(', ')})`;
}

/** Only DNS names count, and a `*` in the certificate matches only itself. */
function carries(certificate: X509Certificate, name: string): boolean {
  const options = { subject: 'never', wildcards: false } as const;
  if (!name.startsWith('*.')) return certificate.checkHost(name, options) !== undefined;
  // A name that starts with a dot matches all names below it.
  return certificate.checkHost(name.slice(1), { ...options, singleLabelSubdomains: true }) !== undefined;
}

/** Finds errors that only appear when all parts are combined. */
function checkContext({ cert, key, ca }: TlsMaterial): void {
  try {
    createSecureContext({ cert, key, ca });
  } catch {
    throw new CertificateError(
      'cert',
      'TLS cannot be set up with these certificate, key and CA files; to inspect a certificate: kvorum certs show FILE',
    );
  }
}

/** The certificate of the other end, if this is a TLS socket that has verified one. */
export function verifiedCertificate(socket: object): Uint8Array | undefined {
  return socket instanceof TLSSocket && socket.authorized ? socket.getPeerCertificate()?.raw : undefined;
}
