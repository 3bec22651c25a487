/**
 * TLS between nodes, and the certificates of a node. No message, log line or error may contain any part of a key.
 *
 * Types and the error only.
 */
import type { Network } from './network.js';

/** The content of PEM files. */
export interface TlsMaterial {
  /** The certificate, then those of the authorities between it and the root. */
  readonly cert: string;
  readonly key: string;
  /** Authorities for the certificates of the other end; undefined if it needs none. */
  readonly ca: string | undefined;
}

/** When the certificate is valid, on the peer port with its whole chain, in wall-clock milliseconds since 1970. */
export interface CertificateFacts {
  readonly beginsMs: number;
  readonly expiresMs: number;
  /** When the last authority for the other end's certificates expires; undefined if none is required. */
  readonly authoritiesExpireMs: number | undefined;
  /** Only on the client port: when the intermediate authority that signed it expires, if the files have that. */
  readonly issuerExpiresMs?: number | undefined;
  /** Whether clients accept it at this DNS name or IP address. */
  readonly isFor: (host: string) => boolean;
}

/** Which certificates identify a peer. */
export interface PeerRules {
  /** DNS names, one of which must be in a peer's certificate; `*.` in front matches one label. */
  readonly names: readonly string[];
}

export interface Tls {
  /**
   * Checks whether the parts are complete, match, and are valid for a server; with `rules`, also whether peers with the
   * same rules and authorities would accept them. Does not check dates, because the caller knows the time. Fails with a
   * {@link CertificateError}.
   */
  inspect(material: TlsMaterial, rules: PeerRules | undefined): CertificateFacts;
  /** A network with mutual TLS 1.3 on its streams, among nodes with the same rules. Its datagrams are not encrypted. */
  createPeerNetwork(material: TlsMaterial, rules: PeerRules, onRejected: OnRejected): PeerNetwork;
}

/** A refused peer. `reason` is human-readable, and refers to the peer as "it". */
export type OnRejected = (reason: string, remoteHost: string) => void;

export interface PeerNetwork extends Network {
  /** For new connections. Open ones stay. `material` must have been inspected. */
  renew(material: TlsMaterial): void;
}

/** Invalid certificates or keys. `part` says which file is concerned. */
export class CertificateError extends Error {
  override readonly name = 'CertificateError';
  readonly part: keyof TlsMaterial;

  constructor(part: keyof TlsMaterial, message: string) {
    super(message);
    this.part = part;
  }
}
