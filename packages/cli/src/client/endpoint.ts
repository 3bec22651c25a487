/**
 * Parses endpoints: `127.0.0.1:2379`, `2379` for a port of this machine, `kvorum://127.0.0.1:2379` or
 * `http://127.0.0.1:2379`; with TLS `kvorums://` or `https://`.
 */
import { clientPortDefault } from '@kvorum/protocol';
import { formatAddress, parseAddress } from '@kvorum/server/options/address.js';
import { CommandError } from '../command-error.js';
import { readVariable } from '../config/variables.js';
import type { Credentials } from './credentials.js';
import { findLogin } from './logins.js';
import { readTlsFlags, type TlsFlags, type TlsSource } from './tls-files.js';

export interface Endpoint {
  readonly host: string;
  readonly port: number;
  /** `host:port`. */
  readonly address: string;
  /** For messages. */
  readonly url: string;
  /** TLS options; undefined: no TLS. */
  readonly tls?: TlsSource | undefined;
  /** The same for all endpoints of a command. */
  readonly credentials?: Credentials | undefined;
}

export interface EndpointFlags extends TlsFlags {
  readonly endpoint?: readonly string[];
  readonly endpoints?: readonly string[];
  /** From flags and variables. Default: the stored login for the endpoints. */
  readonly credentials?: Credentials | undefined;
}

const ENDPOINTS_VARIABLE = 'KVORUM_ENDPOINTS';
const DEFAULT_ENDPOINT = `127.0.0.1:${clientPortDefault}`;

/** The endpoints from flags, KVORUM_ENDPOINTS or the default, in this order. Throws a usage error. */
export function readEndpoints(
  flags: EndpointFlags,
  env: Readonly<Record<string, string | undefined>>,
): readonly Endpoint[] {
  const { endpoint = [], endpoints = [] } = flags;
  const named = [...endpoint, ...endpoints];
  const given = named.length > 0 ? named : [readVariable(env, ENDPOINTS_VARIABLE) ?? DEFAULT_ENDPOINT];
  const setting = named.length === 0 ? ENDPOINTS_VARIABLE : endpoint.length > 0 ? '--endpoint' : '--endpoints';
  const texts = given.flatMap((part) => part.split(',')).map((part) => part.trim());
  const whole = texts.filter((text) => text !== '');
  if (whole.length === 0) throw notAllowed(setting, given.join(','));
  const tls = readTlsFlags(flags, env);
  const parsed = whole.map((text) => parseEndpoint(setting, text, tls));
  const urls = parsed.map(({ url }) => url);
  const token = flags.credentials === undefined ? findLogin(env, urls)?.token : undefined;
  const credentials = token === undefined ? flags.credentials : { token };
  return credentials === undefined ? parsed : parsed.map((each) => ({ ...each, credentials }));
}

function parseEndpoint(setting: string, text: string, files: TlsSource | undefined): Endpoint {
  // Before any message that shows the text.
  if (/[@?]/.test(text)) {
    const message = `${setting}: an endpoint cannot have credentials or parameters ("@" or "?")`;
    const hint = 'Use kvorum login, --user with --password-file, or --token-file.';
    throw new CommandError('usage', message, { code: 'INVALID_OPTION', hint, fields: { option: 'endpoint' } });
  }
  const [, scheme, rest = text] = /^(https?|kvorums?):\/\/(.*)$/.exec(text) ?? [];
  if (scheme === 'http' && files !== undefined) throw contradiction(setting, text);
  const tls = scheme === 'https' || scheme === 'kvorums' ? (files ?? systemAuthorities) : files;
  const plain = rest.replace(/\/$/, '');
  const withHost = plain.replace(/^:?(?=\d+$)/, '127.0.0.1:');
  const withPort = /:\d+$/.test(withHost) ? withHost : `${withHost}:${clientPortDefault}`;
  const parsed = parseAddress(withPort, 1);
  if (parsed !== undefined) {
    const address = formatAddress(parsed);
    return { ...parsed, address, url: `${tls === undefined ? 'http' : 'https'}://${address}`, tls };
  }
  throw notAllowed(setting, text);
}

/** The CAs that Node.js trusts. */
const systemAuthorities: TlsSource = () => ({});

/** The error for an http:// endpoint with TLS options. A user who gives certificates expects encryption. */
function contradiction(setting: string, text: string): CommandError {
  const message = `${setting}: "${text}" begins with http://, but a TLS option is set. Use https://, or remove --ca, --cert, --key, --server-name and their KVORUM_* variables`;
  return new CommandError('usage', message, { code: 'INVALID_OPTION', fields: { option: 'endpoint' } });
}

function notAllowed(setting: string, text: string): CommandError {
  const allowed = 'host:port, port, http://host:port or https://host:port with a port from 1 to 65535';
  return new CommandError('usage', `${setting}: "${text}" is invalid; allowed: ${allowed}`, {
    code: 'INVALID_OPTION',
    fields: { option: 'endpoint', allowed },
  });
}
