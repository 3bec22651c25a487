/** The kinds of option values that are lists. */
import { isKeyspaceName } from '@kvorum/protocol';
import type { QueueSource } from '../env/node-metrics.js';
import { formatJoinTarget, type JoinTarget, parseJoinTarget } from './join-target.js';
import type { OptionKind } from './option-kinds.js';

/** Places to look for a cluster: a list, or text with commas. */
export function joinTargets(countMax: number): OptionKind<readonly JoinTarget[]> {
  return {
    name: 'list',
    allowed: `up to ${countMax} addresses in the form host, host:port, dns://name, dns://name:port or dns+srv://name; or "none"`,
    placeholder: 'host:port,…',
    read(given) {
      const parts = readList(given);
      if (parts?.join() === 'none') return { value: [] };
      // An empty string is refused: it was probably meant to be an address, and without one the node would form a
      // separate cluster.
      const isForgotten = parts?.length === 0 && !(Array.isArray(given) && given.length === 0);
      if (parts === undefined || isForgotten || parts.length > countMax) return undefined;
      const targets = parts.flatMap((part) => parseJoinTarget(part) ?? []);
      return targets.length === parts.length ? { value: targets } : undefined;
    },
    show: (value) => (value.length === 0 ? 'none' : value.map(formatJoinTarget).join(',')),
  };
}

const keyLengths: ReadonlySet<number> = new Set([16, 24, 32]);

/** AES keys as base64: a list, or text with commas. Never shown. */
export function secretKeys(countMax: number): OptionKind<readonly string[]> {
  return {
    name: 'list',
    isSecret: true,
    allowed: `up to ${countMax} keys of 16, 24 or 32 bytes as base64; the first key encrypts`,
    placeholder: 'base64,…',
    read(given) {
      const parts = readList(given);
      if (parts === undefined || parts.length > countMax) return undefined;
      return parts.every(isKey) ? { value: parts } : undefined;
    },
    show: (value) => (value.length === 0 ? '' : `(${value.length} hidden)`),
  };
}

/** Whether the text is a gossip key. */
export function isKey(text: string): boolean {
  const bytes = Buffer.from(text, 'base64');
  return keyLengths.has(bytes.length) && bytes.toString('base64') === text;
}

/** DNS names; `*.` in front matches one label. */
export function certificateNames(countMax: number): OptionKind<readonly string[]> {
  return {
    name: 'list',
    allowed: `up to ${countMax} DNS names; "*." at the beginning stands for any one label`,
    placeholder: 'name,…',
    read(given) {
      const names = readList(given);
      if (names === undefined || names.length > countMax) return undefined;
      return names.every(isCertificateName) ? { value: names } : undefined;
    },
    show: (value) => value.join(','),
  };
}

/** DNS names without wildcards. */
export function hostNames(countMax: number): OptionKind<readonly string[]> {
  const kind = certificateNames(countMax);
  return {
    ...kind,
    allowed: `up to ${countMax} host names, without scheme and port`,
    read(given) {
      const names = kind.read(given);
      return names?.value.some((name) => name.includes('*')) === true ? undefined : names;
    },
  };
}

/** Beginnings of keys: text with commas, or a list, whose items may have commas. */
export function keyPrefixes(countMax: number): OptionKind<readonly string[]> {
  return {
    name: 'list',
    allowed: `up to ${countMax} prefixes of keys, none of them empty`,
    placeholder: 'prefix,…',
    read(given) {
      const parts: readonly unknown[] | undefined = Array.isArray(given) ? given : readList(given);
      if (parts === undefined || parts.length > countMax) return undefined;
      return parts.every((part): part is string => typeof part === 'string' && part !== '')
        ? { value: parts }
        : undefined;
    },
    show: (value) => value.join(','),
  };
}

/** Where queues are: a list, or text with commas. Repeated items count once. */
export function queueSources(countMax: number): OptionKind<readonly string[]> {
  return {
    name: 'list',
    allowed: `up to ${countMax} items in the form KEYSPACE or KEYSPACE:PREFIX`,
    placeholder: 'keyspace[:prefix],…',
    read(given) {
      const sources = readList(given)?.map(parseQueueSource);
      if (sources === undefined || sources.length > countMax) return undefined;
      if (!sources.every(({ keyspace }) => isKeyspaceName(keyspace))) return undefined;
      return { value: [...new Set(sources.map(({ keyspace, prefix }) => keyspace + (prefix && `:${prefix}`)))] };
    },
    show: (value) => value.join(','),
  };
}

export function parseQueueSource(text: string): QueueSource {
  const [keyspace = '', ...rest] = text.split(':');
  return { keyspace, prefix: rest.join(':') };
}

// They can include names of clusters, which may have underscores.
function isCertificateName(name: string): boolean {
  return name.length <= 253 && /^(\*\.)?[A-Za-z0-9_-]+(\.[A-Za-z0-9_-]+)*$/.test(name);
}

/** A list, or text with commas; undefined if a part is missing or not text. */
export function readList(given: unknown): readonly string[] | undefined {
  const parts: readonly unknown[] = Array.isArray(given) ? given : [given];
  if (!parts.every((part) => typeof part === 'string')) return undefined;
  const words = parts.flatMap((part) => part.split(',')).map((word) => word.trim());
  // Empty text is an empty list; nothing between two commas is a mistake.
  if (words.length === 1 && words[0] === '') return [];
  return words.includes('') ? undefined : words;
}
