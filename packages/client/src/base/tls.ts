/** The client's TLS options. Sockets are handled in `src/node`. */
import { readPem } from '@kvorum/grpc/internal/node/read-pem.js';
import { TlsError } from '@kvorum/grpc/internal/node/tls-error.js';
import { invalidArgument } from './errors.js';
import type { Target } from './target.js';

/** PEM as text, or the content of a PEM file. */
export type Pem = string | Uint8Array;

/** The certificates of a client: the contents of PEM files, not their paths. */
export interface ClientTls {
  /** Certificate authorities (CAs) for the servers' certificates. Default: those that Node.js trusts. */
  readonly ca?: Pem | readonly Pem[] | undefined;
  /** This client's certificate with its chain, if servers ask for one. Needs `key`. */
  readonly cert?: Pem | undefined;
  /** The private key of `cert`. */
  readonly key?: Pem | undefined;
  /**
   * The name that every server's certificate must have. Default: the host being connected to, or any host in the
   * target.
   */
  readonly serverName?: string | undefined;
}

/**
 * `true`: use the CAs that Node.js trusts. A function is called for each new connection, so certificates can be
 * replaced.
 */
export type TlsOption = boolean | ClientTls | (() => ClientTls | Promise<ClientTls>);

/** The TLS options to use; undefined means no TLS. Throws INVALID_ARGUMENT if target and option disagree. */
export function tlsOf({ isTls }: Target, option: TlsOption | undefined): Exclude<TlsOption, boolean> | undefined {
  if (option !== undefined && isTls !== undefined && isTls !== (option !== false)) {
    throw invalidArgument(
      'tls',
      isTls
        ? 'the address begins with https://, but the option tls is false: for TLS, remove the option; without TLS, use http://'
        : 'the address begins with http://, but the option tls is set: for TLS, use https://; without TLS, remove the option',
    );
  }
  if (typeof option === 'object' || typeof option === 'function') return option;
  return (option ?? isTls) === true ? {} : undefined;
}

/** Throws INVALID_ARGUMENT that names what is wrong. */
export function checkTls(option: unknown): void {
  if (option === undefined || typeof option === 'boolean' || typeof option === 'function') return;
  readTls(option);
}

/** The PEM texts of a {@link ClientTls}, for OpenSSL. */
export type TlsTexts = Readonly<Record<TlsPart, string | undefined>>;

type TlsPart = 'ca' | 'cert' | 'key';

/** Throws as {@link checkTls} does. */
export function readTls(option: unknown): TlsTexts {
  if (typeof option !== 'object' || option === null) throw refused('tls must be true, false, an object or a function');
  for (const [name, value] of Object.entries(option)) {
    const isAllowed = value === undefined || kinds.get(name)?.(value);
    if (isAllowed === undefined)
      throw refused(`unknown option tls.${name}; allowed: ${[...kinds.keys()].sort().join(', ')}`);
    if (!isAllowed)
      throw refused(`tls.${name} must be ${name === 'serverName' ? 'a host name' : 'PEM, as text or bytes'}`);
  }
  const texts = { ca: textOf(option, 'ca'), cert: textOf(option, 'cert'), key: textOf(option, 'key') };
  if ((texts.cert === undefined) === (texts.key === undefined)) return texts;
  throw refused('tls.cert and tls.key must be set together');
}

/** Throws TlsError `WRONG_FILES`. */
export function readTlsPart(part: TlsPart, pem: Pem): string {
  return readPem(pem, part === 'key' ? 'key' : 'certificate').join('');
}

function textOf(option: object, part: TlsPart): string | undefined {
  const given: unknown = Reflect.get(option, part);
  if (given === undefined) return undefined;
  const texts = [given]
    .flat()
    .filter(isPem)
    .map((pem) => {
      try {
        return readTlsPart(part, pem);
      } catch (error) {
        if (!(error instanceof TlsError)) throw error;
        const isPath = typeof pem === 'string' && !/\n|-----BEGIN/.test(pem);
        const reason = isPath ? 'the value is not PEM; pass the content of the file, not its path' : error.message;
        throw invalidArgument('tls', `tls.${part}: ${reason}`, error);
      }
    });
  return texts.join('');
}

const isPem = (value: unknown): value is Pem =>
  (typeof value === 'string' && value !== '') || value instanceof Uint8Array;
const kinds = new Map<string, (value: unknown) => boolean>([
  ['ca', (value) => (Array.isArray(value) ? value.every(isPem) : isPem(value))],
  ['cert', isPem],
  ['key', isPem],
  ['serverName', (value) => typeof value === 'string' && value !== ''],
]);

function refused(message: string): Error {
  return invalidArgument('tls', message);
}
