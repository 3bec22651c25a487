/** Keys and values in the format of the HTTP API: text, or base64 if the bytes are not valid UTF-8. */

export interface Row {
  readonly key?: string;
  readonly keyBase64?: string;
  readonly value?: string;
  readonly valueBase64?: string;
  /** In a list with `preview`, instead of the value. Undefined if the value is not text. */
  readonly preview?: string;
  readonly size?: number;
  readonly modRevision: number;
  readonly createRevision?: number;
  readonly version?: number;
  readonly expiresAt?: string;
  readonly hasLease?: boolean;
}

type Name = Pick<Row, 'key' | 'keyBase64'>;

/** The key as a binary string (one character per byte). Binary strings sort in key order. */
export function binaryOf({ key, keyBase64 }: Name): string {
  if (keyBase64 !== undefined) return atob(keyBase64);
  let binary = '';
  for (const byte of new TextEncoder().encode(key)) binary += String.fromCharCode(byte);
  return binary;
}

/** The keys from `start` up to, but not including, `end`, as binary strings. An empty `end` means no end. */
export interface Bounds {
  readonly start: string;
  readonly end: string;
}

/** The first key after all keys with this prefix. */
export function endOf(prefix: string): string {
  const head = prefix.replace(/\xff+$/, '');
  return head === '' ? '' : head.slice(0, -1) + String.fromCharCode(head.charCodeAt(head.length - 1) + 1);
}

/** The one key of a path from {@link keyPath}. */
export function boundsOfPath(path: string): Bounds {
  const start = splitPath(path).key.replace(/%([0-9a-f]{2})|\P{ASCII}+/giu, (text, hex?: string) =>
    hex === undefined ? binaryOf({ key: text }) : String.fromCharCode(Number.parseInt(hex, 16)),
  );
  return { start, end: `${start}\0` };
}

/** Converts a binary string, from {@link binaryOf} or `atob`, to bytes. */
export function bytesOf(binary: string): Uint8Array<ArrayBuffer> {
  return Uint8Array.from(binary, (letter) => letter.charCodeAt(0));
}

/** Percent-encodes a binary string for a URL path or query. */
export function percent(binary: string): string {
  return binary.replace(/[^\w/.~-]/g, (letter) => `%${letter.charCodeAt(0).toString(16).padStart(2, '0')}`);
}

/** The query for a range of keys. An empty end is open. */
export function rangeQuery(start: string, end: string): string {
  return `start=${percent(start)}${end === '' ? '' : `&end=${percent(end)}`}`;
}

/** What goes before the path of a route for data. */
export function baseOf(keyspace: string): string {
  return keyspace === 'default' ? '' : `/ks/${keyspace}`;
}

/** The parts of a key's path with its base. `key` is still percent-encoded. */
export function splitPath(path: string): { readonly keyspace: string; readonly key: string } {
  const [start = '', keyspace = 'default'] = /^(?:\/ks\/([^/]+))?\/kv\//.exec(path) ?? [];
  return { keyspace, key: path.slice(start.length) };
}

/** Without the base of its keyspace. */
export function keyPath(name: Name): string {
  return `/kv/${percent(binaryOf(name))}`;
}

/** Characters that cannot be seen, that a browser changes when it shows or copies them, or that a terminal acts on. */
export const unsafe = /[^\P{Z} ]|[\p{C}\uFFFD]| (?= )/gu;

/** The text as a string of JavaScript, in which every character can be seen. */
export function literal(text: string): string {
  return JSON.stringify(text).replace(unsafe, (letter) => `\\u{${letter.codePointAt(0)?.toString(16)}}`);
}

/** Formats a key on one line: quoted if it could be taken for another, `base64:…` if it is not valid UTF-8. */
export function showKey({ key, keyBase64 }: Name): string {
  if (key === undefined) return `base64:${keyBase64}`;
  return key.search(unsafe) >= 0 || /^base64:|^ | $/.test(key) ? literal(key) : key;
}

/** Formats the key of a path like {@link showKey}. */
export function nameOf(path: string): string {
  const binary = boundsOfPath(path).start;
  const key = textOf(bytesOf(binary));
  return showKey(key === undefined ? { keyBase64: btoa(binary) } : { key });
}

/** Formats the first `bytesMax` bytes as lines like `000000  68 65 6c 6c 6f  hello`. */
export function hexDump(bytes: Uint8Array, bytesMax = 65_536): string {
  const lines: string[] = [];
  for (let at = 0; at < Math.min(bytes.length, bytesMax); at += 16) {
    const part = [...bytes.subarray(at, at + 16)];
    const hex = part.map((byte) => byte.toString(16).padStart(2, '0')).join(' ');
    const text = part.map((byte) => (byte >= 32 && byte < 127 ? String.fromCharCode(byte) : '.')).join('');
    lines.push(`${at.toString(16).padStart(6, '0')}  ${hex.padEnd(47)}  ${text}`);
  }
  if (bytes.length > bytesMax) lines.push(`… and ${bytes.length - bytesMax} more bytes`);
  return lines.join('\n');
}

/** Decodes UTF-8. Undefined if the bytes are not valid UTF-8. */
export function textOf(bytes: Uint8Array): string | undefined {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    return undefined;
  }
}
