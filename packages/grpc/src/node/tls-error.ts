/** Explains TLS errors of clients, instead of OpenSSL's messages. */

/**
 * The server's certificate: `UNKNOWN_AUTHORITY`, `WRONG_NAME`, `EXPIRED`, `NOT_YET_VALID`, `WRONG_PURPOSE`. The
 * client's certificate: `CERTIFICATE_REQUIRED`, `CERTIFICATE_REFUSED`. `WRONG_FILES`: the client's certificate, key or
 * authorities are invalid or don't match. `NO_TLS`: the server does not use TLS on this port. `HANDSHAKE_FAILED`: all
 * other errors.
 */
export type TlsErrorCode =
  | 'UNKNOWN_AUTHORITY'
  | 'WRONG_NAME'
  | 'EXPIRED'
  | 'NOT_YET_VALID'
  | 'WRONG_PURPOSE'
  | 'CERTIFICATE_REQUIRED'
  | 'CERTIFICATE_REFUSED'
  | 'WRONG_FILES'
  | 'NO_TLS'
  | 'HANDSHAKE_FAILED';

/** The TLS connection could not be established. */
export class TlsError extends Error {
  override readonly name = 'TlsError';
  /** Why TLS failed. */
  readonly code: TlsErrorCode;

  constructor(code: TlsErrorCode, message: string, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause });
    this.code = code;
  }
}

const words = {
  UNKNOWN_AUTHORITY: "the server's certificate is signed by an unknown authority",
  EXPIRED: "the server's certificate has expired",
  NOT_YET_VALID: "the server's certificate is not valid yet; check the clocks",
  WRONG_PURPOSE: "the server's certificate is not valid for servers; it needs the extended key usage serverAuth",
  CERTIFICATE_REQUIRED: 'the server requires a client certificate',
  CERTIFICATE_REFUSED: "the server refused the client's certificate",
  NO_TLS: 'the server does not use TLS on this port',
} as const;

/** Problems that either end can detect, or be told about by the other. */
export type TlsTrouble = keyof typeof words;

/** Codes of Node.js for problems with certificates, and names of alerts from servers. */
const codes = new Map<string, TlsTrouble>([
  ['UNABLE_TO_VERIFY_LEAF_SIGNATURE', 'UNKNOWN_AUTHORITY'],
  ['UNABLE_TO_GET_ISSUER_CERT', 'UNKNOWN_AUTHORITY'],
  ['UNABLE_TO_GET_ISSUER_CERT_LOCALLY', 'UNKNOWN_AUTHORITY'],
  ['SELF_SIGNED_CERT_IN_CHAIN', 'UNKNOWN_AUTHORITY'],
  ['DEPTH_ZERO_SELF_SIGNED_CERT', 'UNKNOWN_AUTHORITY'],
  // Another authority with the same name.
  ['CERT_SIGNATURE_FAILURE', 'UNKNOWN_AUTHORITY'],
  ['CERT_HAS_EXPIRED', 'EXPIRED'],
  ['CERT_NOT_YET_VALID', 'NOT_YET_VALID'],
  ['INVALID_PURPOSE', 'WRONG_PURPOSE'],
  ['CERTIFICATE_REQUIRED', 'CERTIFICATE_REQUIRED'],
  ['UNKNOWN_CA', 'CERTIFICATE_REFUSED'],
  ['ACCESS_DENIED', 'CERTIFICATE_REFUSED'],
  ['BAD_CERTIFICATE', 'CERTIFICATE_REFUSED'],
  ['UNSUPPORTED_CERTIFICATE', 'CERTIFICATE_REFUSED'],
  ['CERTIFICATE_REVOKED', 'CERTIFICATE_REFUSED'],
  ['CERTIFICATE_EXPIRED', 'CERTIFICATE_REFUSED'],
  ['CERTIFICATE_UNKNOWN', 'CERTIFICATE_REFUSED'],
  ['ERR_SSL_WRONG_VERSION_NUMBER', 'NO_TLS'],
  ['ERR_SSL_PACKET_LENGTH_TOO_LONG', 'NO_TLS'],
]);

/** The prefix of alerts differs between versions of OpenSSL. */
const beforeAlert = /^ERR_SSL_.*_ALERT_/;
/** Servers with TLS 1.2 send this alert if a client certificate is missing, and in other cases. */
const REFUSED_WITHOUT_REASON = 'HANDSHAKE_FAILURE';

/** The problem behind a code of Node.js or OpenSSL; undefined for other codes. */
export function tlsTroubleOf(code: string): TlsTrouble | undefined {
  return codes.get(code.replace(beforeAlert, ''));
}

/** The beginning of Node.js's message if the server closed the connection during the handshake. */
const HUNG_UP = 'Client network socket disconnected';

/**
 * Converts an error of a client's TLS socket to a {@link TlsError}. Errors that have nothing to do with TLS are
 * returned unchanged.
 * @param hasCertificate whether the client has a certificate
 */
export function explainTlsError(error: Error, hasCertificate: boolean): Error {
  if (error instanceof TlsError) return error;
  const given = codeOf(error);
  const code = given.replace(beforeAlert, '');
  if (code === REFUSED_WITHOUT_REASON && !hasCertificate) return explained('CERTIFICATE_REQUIRED', error);
  const known = tlsTroubleOf(code);
  if (known !== undefined) return explained(known, error);
  if (code === 'ECONNRESET' && error.message.startsWith(HUNG_UP)) {
    const others = hasCertificate ? ", or does not trust the client's certificate" : '';
    const message = `the server closed the connection during the TLS handshake; perhaps it does not use TLS on this port${others}`;
    return new TlsError('HANDSHAKE_FAILED', message, error);
  }
  if (code.startsWith('ERR_OSSL_')) {
    const reason = textOf(error, 'reason') || error.message;
    const message =
      reason === 'key values mismatch'
        ? "the client's key does not belong to its certificate"
        : `cannot use the client's certificate, key or authorities: ${reason}`;
    return new TlsError('WRONG_FILES', message, error);
  }
  if (/^ERR_(?:SSL|TLS)_/.test(given)) {
    return new TlsError(
      'HANDSHAKE_FAILED',
      `the TLS handshake failed: ${textOf(error, 'reason') || error.message}`,
      error,
    );
  }
  return error;
}

function explained(code: TlsTrouble, cause: Error): TlsError {
  return new TlsError(code, words[code], cause);
}

/**
 * For errors while writing, OpenSSL's reason is only in the message. Creates the code that Node.js has for other
 * errors.
 */
function codeOf(error: Error): string {
  const code = textOf(error, 'code');
  const [, reason] = /SSL routines:[^:]*:([^:]+):/.exec(code === 'EPROTO' ? error.message : '') ?? [];
  return reason === undefined ? code : `ERR_SSL_${reason.toUpperCase().replaceAll(' ', '_')}`;
}

function textOf(error: Error, field: 'code' | 'reason'): string {
  const value: unknown = Reflect.get(error, field);
  return typeof value === 'string' ? value : '';
}
