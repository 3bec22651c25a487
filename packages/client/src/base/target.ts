/** Parses the target of `connect()`: the first servers to ask, and whether they use TLS. */
import { clientPortDefault } from '@kvorum/protocol';
import { invalidArgument } from './errors.js';

export interface Target {
  /** Each is `host:port`. */
  readonly addresses: readonly string[];
  /** Undefined if the target does not say. */
  readonly isTls: boolean | undefined;
}

/** Whether a scheme means TLS. */
const schemes = new Map<string, boolean | undefined>([
  ['kvorum', undefined],
  ['kvorums', true],
  ['http', false],
  ['https', true],
]);
const schemed = /^([a-z]+):\/\/(.*)$/;
/** A host name, an IPv4 address or an IPv6 address in brackets, with an optional port. */
const endpoint = /^(\[[0-9a-fA-F:.%]+\]|[^[\]:/@\s]+)(?::(\d{1,5}))?$/;
const NO_CREDENTIALS =
  'an address cannot have credentials or parameters ("@" or "?"), because addresses appear in logs; give the user and password, or the token, as options';
const PORT_MAX = 65_535;
/** Where a node with default settings listens. */
const THIS_MACHINE = '127.0.0.1';

/**
 * Parses `kvorum://host1,host2:2379`, the same without a scheme, with `kvorums://` or `https://` for TLS, or a list of
 * these. A port alone means this machine, and so does no target. Throws INVALID_ARGUMENT.
 */
export function parseTarget(target: string | readonly string[] = THIS_MACHINE): Target {
  if (typeof target !== 'string' && !(Array.isArray(target) && target.every((part) => typeof part === 'string'))) {
    throw invalidArgument('target', 'the address to connect to must be a string or a list of strings');
  }
  const parts = (typeof target === 'string' ? [target] : target).map(readPart);
  const addresses = parts.flatMap(({ rest }) => rest.replace(/\/$/, '').split(',')).map(address);
  if (addresses.length === 0) throw invalidArgument('target', 'no address was given: pass the address of a node');
  const tlsChoices = new Set(parts.flatMap(({ isTls }) => (isTls === undefined ? [] : [isTls])));
  if (tlsChoices.size > 1)
    throw invalidArgument('target', 'some addresses begin with https:// and some do not: use it for all or for none');
  return { addresses: [...new Set(addresses)], isTls: [...tlsChoices][0] };
}

function readPart(part: string): { readonly isTls: boolean | undefined; readonly rest: string } {
  // Before any message that shows the address.
  if (/[@?]/.test(part)) throw invalidArgument('target', NO_CREDENTIALS);
  const text = part.trim();
  const [, scheme, rest] = schemed.exec(text) ?? [];
  if (scheme === undefined || rest === undefined || !schemes.has(scheme)) return { isTls: undefined, rest: text };
  return { isTls: schemes.get(scheme), rest };
}

function address(text: string): string {
  const whole = text.trim().replace(/^:?(?=\d+$)/, `${THIS_MACHINE}:`);
  const [, host, port = String(clientPortDefault)] = endpoint.exec(whole) ?? [];
  if (host !== undefined && Number(port) >= 1 && Number(port) <= PORT_MAX) return `${host}:${Number(port)}`;
  throw invalidArgument(
    'target',
    host === undefined
      ? `${JSON.stringify(text)} is not a valid address; examples: host, host:2379, kvorum://host1,host2:2379`
      : `${JSON.stringify(text)} has an invalid port; allowed: 1 to ${PORT_MAX}`,
  );
}
