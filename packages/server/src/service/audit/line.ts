/** The fields of an audit line, and how keys and names become text that is safe in any log. */
import { Buffer, isUtf8 } from 'node:buffer';
import { compareBytes } from '@kvorum/core/base/bytes.js';
import type { KeyRange } from '@kvorum/core/kv/read-types.js';
import { GrpcError, statusName } from '@kvorum/grpc';
import { KvorumError, keyAfter, prefixEnd } from '@kvorum/protocol';

/** Of a key or a name. */
export const SHOWN_BYTES_MAX = 256;
/** Ends what was cut. No key gives it, because a key's own `%` is encoded. */
const CUT_MARK = '%...';
/** Control characters, invisible ones, and those that change the direction of text. */
const HIDDEN = /[\p{C}\p{Zl}\p{Zp}]/gu;
/** `%`, and what JSON would escape: `"` and `\`. */
const isReserved = (byte: number): boolean => byte === 0x25 || byte === 0x22 || byte === 0x5c;

export type Sender = {
  readonly user: string;
  /** The name of a named token. */
  readonly token: string | undefined;
  readonly address: string | undefined;
  readonly api: 'http' | 'grpc' | 'etcd' | 'embedded';
};

export type ShownKeys = { [Name in 'key' | 'prefix' | 'start' | 'end']?: string | undefined };

/** A part of a transaction. */
export type Step = ShownKeys & { operation: string; deleted?: number };

/** Public (docs/monitoring.md). `operation` is a word for keys and leases, and otherwise the route or method. */
export type Line = Sender &
  Step & {
    keyspace: string | undefined;
    outcome: 'ok' | 'failed' | 'unknown' | 'started';
    revision?: number | undefined;
    /** The code. */
    error?: string;
    lease?: string;
    branch?: 'success' | 'failure';
    /** Those that ran, or after an error all. A transaction of one step is shown as that step. */
    steps?: readonly Step[];
    /** How many there are beyond 128. */
    moreSteps?: number;
    /** The keys that a delete in steps has listed. */
    count?: number | undefined;
    /** The revision or cursor at which `export --at` shows a deleted prefix or range. */
    before?: number | string | undefined;
    /** Of an HTTP request that was refused before its keys were read; never with `auditPrefixes`. */
    path?: string;
    /** What an administrator's request names. Sign-ins and failed changes show only names that exist. */
    target?: Readonly<Record<string, string>>;
    /** Of the line that stands for those above a limit: the number of the others, and its own time. */
    omitted?: number;
    happenedAt?: string;
  };

/** Has the fields for keys already, so that they come before the outcome in the text. */
export function newLine({ user, token, address, api }: Sender, operation: string, keyspace?: string): Line {
  return {
    user,
    token,
    address,
    api,
    operation,
    keyspace,
    key: undefined,
    prefix: undefined,
    start: undefined,
    end: undefined,
    outcome: 'ok',
  };
}

/** As JSON, without the braces. */
export function membersOf(fields: object): string {
  return JSON.stringify(fields).slice(1, -1);
}

/** Takes only the code, because messages can quote values. */
export function setFailure(line: Line, cause: unknown, isWrite: boolean): void {
  const error = cause instanceof GrpcError && cause.cause instanceof KvorumError ? cause.cause : cause;
  if (error instanceof KvorumError) line.error = error.code;
  else line.error = error instanceof GrpcError ? statusName(error.code) : 'INTERNAL';
  const mayHaveHappened = error instanceof KvorumError ? error.details.mayHaveHappened : undefined;
  const isOpen = mayHaveHappened ?? ['TIMEOUT', 'CANCELLED', 'INTERNAL'].includes(line.error);
  line.outcome = isWrite && isOpen ? 'unknown' : 'failed';
}

export function shownRange({ start, end }: KeyRange): ShownKeys {
  const isEnd = (other: Uint8Array | undefined): boolean =>
    end === undefined || other === undefined ? end === other : compareBytes(end, other) === 0;
  if (isEnd(keyAfter(start))) return { key: shownBytes(start) };
  if (isEnd(prefixEnd(start))) return { prefix: shownBytes(start) };
  return { start: shownBytes(start), ...(end && { end: shownBytes(end) }) };
}

/** As in a URL, `%"\`, hidden characters and bytes that are not UTF-8 are percent-encoded. JSON need not escape it. */
export function shownBytes(bytes: Uint8Array): string {
  if (bytes.length > SHOWN_BYTES_MAX) return shownBytes(bytes.subarray(0, SHOWN_BYTES_MAX)) + CUT_MARK;
  const codes = new Array<number>(bytes.length);
  for (let at = 0; at < bytes.length; at += 1) {
    const byte = bytes[at] ?? 0;
    if (byte < 0x20 || byte > 0x7e || isReserved(byte)) return encoded(Buffer.from(bytes));
    codes[at] = byte;
  }
  return String.fromCharCode(...codes);
}

export function shownText(text: string): string {
  return shownBytes(Buffer.from(text.slice(0, SHOWN_BYTES_MAX + 1)));
}

/** For a path, which is percent-encoded already, and has one character for each byte. */
export function shownPath(path: string): string {
  const text = path.slice(0, SHOWN_BYTES_MAX).replace(/[^!-~]/g, (char) => percent(char.charCodeAt(0)));
  return path.length > SHOWN_BYTES_MAX ? text + CUT_MARK : text;
}

function encoded(bytes: Buffer): string {
  let text = '';
  for (let at = 0; at < bytes.length;) {
    const byte = bytes[at] ?? 0;
    const length = byte < 0xc0 ? 1 : byte < 0xe0 ? 2 : byte < 0xf0 ? 3 : 4;
    const isChar = byte < 0x80 ? !isReserved(byte) : isUtf8(bytes.subarray(at, at + length));
    text += isChar ? bytes.toString('utf8', at, at + length) : percent(byte);
    at += isChar ? length : 1;
  }
  return text.replace(HIDDEN, encodeURIComponent);
}

function percent(byte: number): string {
  return `%${byte.toString(16).toUpperCase().padStart(2, '0')}`;
}
