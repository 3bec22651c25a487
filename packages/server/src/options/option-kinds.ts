/**
 * The kinds of option values. A kind reads values from programs (numbers, booleans, maps) and from people (text with
 * units, on a command line, in the environment or in YAML), so that all sources follow the same rules.
 */
import {
  readMs,
  readNumber,
  readQuantity,
  showQuantity,
  timeAsText,
  type Unit,
  unitWords,
} from '@kvorum/client/internal/base/quantity.js';
import type { Address } from '../env/network.js';
import { formatAddress, parseAddress } from './address.js';

/** How a value of type T is read, checked and shown. */
export interface OptionKind<T> {
  readonly name: 'integer' | 'fraction' | 'boolean' | 'enum' | 'text' | 'path' | 'address' | 'peers' | 'list';
  /** Ends the sentence "… is not allowed; allowed: …". */
  readonly allowed: string;
  /** The value in a usage line, such as `ms` or `host:port`. */
  readonly placeholder: string;
  /** Bounds of a number, both inclusive. */
  readonly range?: { readonly min: number; readonly max: number };
  /** Values are never shown, and there is no flag, because others can read a command line. */
  readonly isSecret?: boolean;
  /**
   * Describes a likely mistake, such as the content of a file in place of its path. It is refused without repeating the
   * value, which may be secret.
   */
  slip?(given: unknown): string | undefined;
  /** Why the value is not allowed, without repeating it, because it may be secret. Undefined: the usual message. */
  refusal?(given: unknown): string | undefined;
  /** The value, or undefined if it is not allowed. In an object, because undefined can be a value. */
  read(given: unknown): { readonly value: T } | undefined;
  /** The value in the form that people write. */
  show(value: T): string;
}

const placeholders: Record<Unit, string> = { bytes: 'size', bytesPerSecond: 'size', ms: 'duration', count: 'n' };

const nouns: Record<Unit, string> = { bytes: 'a size', bytesPerSecond: 'a size', ms: 'a time', count: 'an integer' };

/** An integer from `min` to `max`. Text can have a unit: `64MiB`, `5s`. A time with a unit is rounded. */
export function integer(min: number, max: number, unit: Unit): OptionKind<number> {
  const show = (value: number): string => showQuantity(value, unit);
  const readText = (text: string) =>
    unit === 'ms' && /[a-z]\s*$/i.test(text) ? readMs(text) : readQuantity(text, unit);
  return {
    name: 'integer',
    allowed: `${nouns[unit]} from ${show(min)} to ${show(max)}${unitWords[unit]}`,
    placeholder: placeholders[unit],
    range: { min, max },
    read(given) {
      const plain = unit === 'ms' ? timeAsText(given) : given;
      const value = typeof plain === 'string' ? readText(plain) : plain;
      return typeof value === 'number' && Number.isInteger(value) && value >= min && value <= max
        ? { value }
        : undefined;
    },
    show,
  };
}

/** An integer, or the word for none, which is stored as `none`. */
export function integerOr<const None>(
  min: number,
  max: number,
  word: string,
  none: None,
  unit: Unit = 'count',
): OptionKind<number | None> {
  const kind = integer(min, max, unit);
  return {
    ...kind,
    allowed: `${kind.allowed}, or "${word}"`,
    placeholder: `${kind.placeholder}|${word}`,
    read: (given) => (given === word ? { value: none } : kind.read(given)),
    show: (value) => (typeof value === 'number' && value >= min ? kind.show(value) : word),
  };
}

/** A time from `minMs` to `maxMs`, or `off`. */
export function timeOrOff(minMs: number, maxMs: number): OptionKind<number | 'off'> {
  const kind = integer(minMs, maxMs, 'ms');
  return {
    ...kind,
    allowed: `${kind.allowed}, or "off"`,
    placeholder: `${kind.placeholder}|off`,
    read: (given) => (given === 'off' || given === false ? { value: 'off' } : kind.read(given)),
    show: (value) => (value === 'off' ? value : kind.show(value)),
  };
}

/** A number from `min` to `max`. Text can be in percent: `5%`. */
export function fraction(min: number, max: number): OptionKind<number> {
  return {
    name: 'fraction',
    allowed: `a number from ${min} to ${max}; also in percent, as ${min * 100}%`,
    placeholder: 'fraction',
    range: { min, max },
    read(given) {
      const value = typeof given === 'string' ? readFraction(given) : given;
      return typeof value === 'number' && value >= min && value <= max ? { value } : undefined;
    },
    show: String,
  };
}

function readFraction(text: string): number | undefined {
  const [, digits = '', percent] = /^(.*?)(%?)$/s.exec(text.trim()) ?? [];
  const value = readNumber(digits);
  return value === undefined || percent === '' ? value : value / 100;
}

/** `true` or `false`; people can also write yes/no, on/off, 1/0, in any case. */
export function boolean(): OptionKind<boolean> {
  const words = new Map([
    ['true', true],
    ['yes', true],
    ['on', true],
    ['1', true],
    ['false', false],
    ['no', false],
    ['off', false],
    ['0', false],
  ]);
  return {
    name: 'boolean',
    allowed: 'true or false; also yes or no, on or off, 1 or 0',
    placeholder: 'true|false',
    read(given) {
      const value = words.get(wordOf(given)?.toLowerCase() ?? '');
      return value === undefined ? undefined : { value };
    },
    show: String,
  };
}

/** One of the given words, in any case; `aliases` are alternative words. */
export function oneOf<const T extends string>(
  values: readonly T[],
  aliases: Readonly<Record<string, T>> = {},
): OptionKind<T> {
  const words = new Map(Object.entries(aliases));
  for (const value of values) words.set(value.toLowerCase(), value);
  return {
    name: 'enum',
    allowed: values.join(' or '),
    placeholder: values.join('|'),
    read(given) {
      const value = typeof given === 'string' ? words.get(given.toLowerCase()) : undefined;
      return value === undefined ? undefined : { value };
    },
    show: String,
  };
}

/** One of a few numbers, or a word in their place. */
export function oneOfNumbers<const T extends number | string>(values: readonly T[]): OptionKind<T> {
  return {
    name: 'enum',
    allowed: values.join(' or '),
    placeholder: values.join('|'),
    read(given) {
      const value = values.find((candidate) => candidate === given || String(candidate) === given);
      return value === undefined ? undefined : { value };
    },
    show: String,
  };
}

/** YAML or JavaScript may have converted a word to a number or a boolean. */
function wordOf(given: unknown): string | undefined {
  return ['string', 'number', 'boolean'].includes(typeof given) ? String(given) : undefined;
}

/** A name: letters, digits, `.`, `_`, `-`. */
export function nameText(lengthMax: number): OptionKind<string> {
  return {
    name: 'text',
    allowed: `1 to ${lengthMax} characters: letters, digits, '.', '_' and '-'`,
    placeholder: 'name',
    read(given) {
      const value = wordOf(given) ?? '';
      return value.length <= lengthMax && /^[A-Za-z0-9._-]+$/.test(value) ? { value } : undefined;
    },
    show: String,
  };
}

/** A name, or the word for none. */
export function nameOr(lengthMax: number, none: string): OptionKind<string | undefined> {
  const kind = nameText(lengthMax);
  return {
    ...kind,
    allowed: `${kind.allowed}; or "${none}"`,
    placeholder: `${kind.placeholder}|${none}`,
    read: (given) => (given === none ? { value: undefined } : kind.read(given)),
    show: (value) => value ?? none,
  };
}

// Only a shell replaces these characters. A folder with such a name is a mistake, unless it is given as `./~`.
const shellText = /^(?:~|["'`\u2018\u2019\u201c\u201d]|\$\{?\w|%\w+%)/;
const controlCharacter = /\p{Cc}/u;

/** A path of the file system, unchanged. */
export function path(): OptionKind<string> {
  return {
    name: 'path',
    allowed: 'a path without ~, $VARIABLES or quotes, which kvorum does not expand (for a folder named ~, write ./~)',
    placeholder: 'path',
    read(given) {
      const isPath =
        typeof given === 'string' && given !== '' && !shellText.test(given) && !controlCharacter.test(given);
      return isPath ? { value: given } : undefined;
    },
    show: String,
  };
}

/** A path, or "none". */
export function pathOrNone(): OptionKind<string | undefined> {
  const kind = path();
  return {
    ...kind,
    allowed: `${kind.allowed}; or "none"`,
    read: (given) => (given === 'none' ? { value: undefined } : kind.read(given)),
    show: (value) => value ?? 'none',
  };
}

/** `host:port`. */
export function address(portMin: 0 | 1): OptionKind<Address> {
  return {
    name: 'address',
    allowed: `host:port with a port from ${portMin} to 65535${portMin === 0 ? ' (0 takes a free port)' : ''}; IPv6 as [::1]:port`,
    placeholder: 'host:port',
    read(given) {
      if (typeof given !== 'string') return undefined;
      // Without a host, a server listens on all addresses, but nobody can connect to that.
      const text = portMin === 0 && given.startsWith(':') ? `0.0.0.0${given}` : given;
      const value = parseAddress(text, portMin);
      return value === undefined ? undefined : { value };
    },
    show: formatAddress,
  };
}

/** `host:port`, or the word for none. */
export function addressOr(portMin: 0 | 1, none: string): OptionKind<Address | undefined> {
  const kind = address(portMin);
  return {
    ...kind,
    allowed: `${kind.allowed}; or "${none}"`,
    // YAML reads a bare `off` as text, but people may also write `false` (see docs/configuration.md).
    read: (given) => (given === none || (none === 'off' && given === false) ? { value: undefined } : kind.read(given)),
    show: (value) => (value === undefined ? none : formatAddress(value)),
  };
}

/** Node ids with their addresses: a map, `1=host:port,2=host:port`, or a list of such texts. */
export function peerMap(countMax: number, nodeIdMax: number): OptionKind<ReadonlyMap<number, Address>> {
  return {
    name: 'peers',
    allowed: `1=host:port,2=host:port,… for up to ${countMax} nodes; ids from 1 to ${nodeIdMax}, ports from 1 to 65535, no duplicates`,
    placeholder: '1=host:port,…',
    read(given) {
      const pairs = readPairs(given);
      if (pairs === undefined || pairs.length > countMax) return undefined;
      const peers = new Map<number, Address>();
      for (const [idText, addressText] of pairs) {
        const id = /^\d{1,5}$/.test(idText) ? Number(idText) : 0;
        const parsed = parseAddress(addressText, 1);
        if (id < 1 || id > nodeIdMax || parsed === undefined || peers.has(id)) return undefined;
        peers.set(id, parsed);
      }
      if (new Set([...peers.values()].map(formatAddress)).size !== peers.size) return undefined;
      return { value: sortById(peers) };
    },
    show: (value) => [...value].map(([id, peer]) => `${id}=${formatAddress(peer)}`).join(','),
  };
}

/** The same peers by ascending node id, so that all nodes have the same order. */
export function sortById(peers: ReadonlyMap<number, Address>): ReadonlyMap<number, Address> {
  return new Map([...peers].sort(([a], [b]) => a - b));
}

function readPairs(given: unknown): readonly (readonly [string, string])[] | undefined {
  if (typeof given === 'string')
    return readPairs(
      given
        .split(',')
        .map((part) => part.trim())
        .filter((part) => part !== ''),
    );
  if (given instanceof Map) return readPairs(Object.fromEntries(given));
  if (Array.isArray(given)) {
    const parts = given.flatMap((part: unknown) => (typeof part === 'string' ? part.split(',') : ['']));
    return parts.map((part) => {
      const at = part.indexOf('=');
      return at === -1 ? ['', part] : [part.slice(0, at).trim(), part.slice(at + 1).trim()];
    });
  }
  if (typeof given !== 'object' || given === null) return undefined;
  return Object.entries(given).map(([id, value]: [string, unknown]) => [id, typeof value === 'string' ? value : '']);
}
