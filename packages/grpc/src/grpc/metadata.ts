/**
 * Metadata: the application's headers and trailers of a call. Values are ASCII strings. If the name ends in `-bin`, the
 * value is bytes, which are sent as base64 (gRPC over HTTP/2, "Custom-Metadata"). Headers of HTTP/2 and gRPC can't be
 * set here, and are left out of received metadata.
 */
import type { HeaderList } from '../base/header-list.js';
import { GrpcError, Status } from './status.js';

const namePattern = /^[0-9a-z_.-]+$/;
const valuePattern = /^[ -~]*$/;
const base64Pattern = /^[0-9A-Za-z+/]*={0,2}$/;

/** Headers of the protocol (RFC 9113, 8.2.2), besides those that start with `grpc-`. */
const protocolNames = new Set([
  'connection',
  'content-length',
  'content-type',
  'host',
  'keep-alive',
  'proxy-connection',
  'te',
  'trailer',
  'transfer-encoding',
  'upgrade',
]);

const NO_FIELDS: never[] = [];

/** Text, or bytes if the name ends in `-bin`. */
export type MetadataValue = string | Uint8Array;

/** An ordered list. Names can repeat, and are converted to lower case. */
export class Metadata {
  #names: string[] = NO_FIELDS;
  #values: MetadataValue[] = NO_FIELDS;
  /** Others may have the same arrays, so they are copied before a change. */
  #isShared = true;

  /** The application's part of received headers. Throws GrpcError INTERNAL if a `-bin` value is not base64. */
  static fromHeaders(list: HeaderList): Metadata {
    const metadata = new Metadata();
    for (let at = 0; at + 1 < list.length; at += 2) {
      const name = list[at] ?? '';
      const value = list[at + 1] ?? '';
      if (name.startsWith(':') || isProtocolName(name)) continue;
      if (!name.endsWith('-bin')) metadata.#push(name, value);
      // Proxies may have joined several values with commas (RFC 9110, 5.3).
      else for (const part of value.split(',')) metadata.#push(name, decodeBinary(name, part));
    }
    return metadata;
  }

  /** The same fields. Changes of one list don't affect the other; the bytes of binary values are shared. */
  copy(): Metadata {
    const copy = new Metadata();
    copy.#names = this.#names;
    copy.#values = this.#values;
    this.#isShared = true;
    return copy;
  }

  /** Number of fields. */
  get size(): number {
    return this.#names.length;
  }

  /** The first text value with this name. */
  get(name: string): string | undefined {
    const value = this.#first(name);
    return typeof value === 'string' ? value : undefined;
  }

  /** The first binary value with this name, which ends in `-bin`. */
  getBinary(name: string): Uint8Array | undefined {
    const value = this.#first(name);
    return typeof value === 'string' ? undefined : value;
  }

  /** All values with this name, in order. */
  getAll(name: string): readonly MetadataValue[] {
    const wanted = name.toLowerCase();
    return this.#values.filter((_, at) => this.#names[at] === wanted);
  }

  /** Adds a value after those with the same name. Throws a TypeError for names and values that gRPC doesn't allow. */
  append(name: string, value: MetadataValue): this {
    const lower = name.toLowerCase();
    checkName(lower);
    if (lower.endsWith('-bin') !== (typeof value !== 'string')) {
      throw new TypeError(`metadata "${lower}": names that end in -bin need bytes, all others need text`);
    }
    this.#push(lower, typeof value === 'string' ? checkedText(lower, value) : value);
    return this;
  }

  /** Replaces all values with this name. */
  set(name: string, value: MetadataValue): this {
    this.delete(name);
    return this.append(name, value);
  }

  /** Removes all values with this name. */
  delete(name: string): void {
    const unwanted = name.toLowerCase();
    this.#unshare();
    for (let at = this.#names.length - 1; at >= 0; at--) {
      if (this.#names[at] !== unwanted) continue;
      this.#names.splice(at, 1);
      this.#values.splice(at, 1);
    }
  }

  /** Appends name, value, name, value… to a header list. */
  appendTo(out: string[]): void {
    for (let at = 0; at < this.#names.length; at++) {
      const value = this.#values[at] ?? '';
      out.push(this.#names[at] ?? '', typeof value === 'string' ? value : encodeBinary(value));
    }
  }

  *[Symbol.iterator](): Iterator<readonly [name: string, value: MetadataValue]> {
    for (let at = 0; at < this.#names.length; at++) yield [this.#names[at] ?? '', this.#values[at] ?? ''];
  }

  #push(name: string, value: MetadataValue): void {
    this.#unshare();
    this.#names.push(name);
    this.#values.push(value);
  }

  #unshare(): void {
    if (!this.#isShared) return;
    this.#names = this.#names.slice();
    this.#values = this.#values.slice();
    this.#isShared = false;
  }

  #first(name: string): MetadataValue | undefined {
    if (this.#names.length === 0) return undefined;
    const at = this.#names.indexOf(name.toLowerCase());
    return at === -1 ? undefined : this.#values[at];
  }
}

/** Encodes bytes as base64 without padding, as the specification prefers. */
export function encodeBinary(bytes: Uint8Array): string {
  return bytes.toBase64({ omitPadding: true });
}

/** Decodes base64 with or without padding. Throws GrpcError INTERNAL if it is invalid. */
export function decodeBinary(name: string, text: string): Uint8Array {
  const trimmed = text.trim();
  const digits = trimmed.replace(/=+$/, '').length;
  if (!base64Pattern.test(trimmed) || digits % 4 === 1) {
    throw new GrpcError(Status.INTERNAL, `metadata "${name}" is not base64`);
  }
  return Uint8Array.from(Buffer.from(trimmed, 'base64'));
}

function isProtocolName(name: string): boolean {
  return name.startsWith('grpc-') || protocolNames.has(name);
}

function checkName(name: string): void {
  if (!namePattern.test(name)) throw new TypeError(`metadata name "${name}" has characters outside 0-9 a-z _ - .`);
  if (isProtocolName(name)) throw new TypeError(`metadata name "${name}" is reserved by the protocol`);
}

/** Removes white space at the ends, which HTTP/2 doesn't allow (RFC 9113, 8.2.1). */
function checkedText(name: string, value: string): string {
  if (!valuePattern.test(value)) throw new TypeError(`metadata "${name}": the value is not printable ASCII`);
  return value.trim();
}
