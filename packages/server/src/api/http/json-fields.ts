/** Reads the fields of a JSON body, and says which one is wrong. */
import { readMsWithUnit, TIMESTAMP_MIN } from '@kvorum/client/internal/base/quantity.js';
import { refused, refusedWith } from '../../service/refused.js';
import { parseTtl } from './query.js';

/** One JSON object of the request. Its fields are consumed one by one; any left at the end are unknown. */
export class Fields {
  readonly path: string;
  readonly #left: Map<string, unknown>;
  readonly #known: string[] = [];

  constructor(value: unknown, path: string) {
    if (typeof value !== 'object' || value === null || Array.isArray(value))
      throw refusedWith(path || 'body', `${path || 'the body'} must be a JSON object`, 'a JSON object');
    this.path = path;
    this.#left = new Map(Object.entries(value));
  }

  peek(name: string): unknown {
    return this.#left.get(name);
  }

  take(name: string): unknown {
    const value = this.#left.get(name);
    this.#left.delete(name);
    this.#known.push(name);
    return value;
  }

  text(name: string, allowed = 'a string'): string | undefined {
    const value = this.take(name);
    if (value === undefined || typeof value === 'string') return value;
    throw this.refuse(name, value, allowed);
  }

  /** In milliseconds, from text with a unit. @param isDelay a time of zero or less is allowed, and becomes 0 */
  ttl(name: string, isDelay = false): number | undefined {
    const value = this.take(name);
    if (value === undefined) return undefined;
    if (isDelay && typeof value === 'string' && readMsWithUnit(value) === 0) return 0;
    // A timestamp is refused, too, but with better advice.
    if (typeof value === 'string' || (typeof value === 'number' && value > TIMESTAMP_MIN))
      return parseTtl(String(value), this.#pathOf(name));
    throw this.refuse(name, value, 'a string with a unit, such as "30s"');
  }

  flag(name: string): boolean | undefined {
    const value = this.take(name);
    if (value === undefined || typeof value === 'boolean') return value;
    throw this.refuse(name, value, 'true or false');
  }

  integer(name: string, min: number, max: number): number | undefined {
    const value = this.take(name);
    if (value === undefined) return undefined;
    if (typeof value === 'number' && Number.isInteger(value) && value >= min && value <= max) return value;
    throw this.refuse(name, value, `an integer from ${min} to ${max}`);
  }

  /** Reads the field as text, or as base64 from the field with `Base64` appended to the name. */
  bytes(name: string): Uint8Array | undefined {
    const text = this.text(name);
    const encoded = this.text(`${name}Base64`);
    this.#known.pop();
    if (text !== undefined && encoded !== undefined) {
      const message = `${this.path || 'the body'} has both ${name} and ${name}Base64; use only one`;
      throw refusedWith(this.#pathOf(name), message, `only one of ${name} and ${name}Base64`);
    }
    if (text !== undefined) {
      // A lone surrogate cannot be encoded as UTF-8.
      if (!text.isWellFormed()) throw this.refuse(name, text, 'valid Unicode text, without lone surrogates');
      return Buffer.from(text, 'utf8');
    }
    if (encoded === undefined) return undefined;
    const bytes = Buffer.from(encoded, 'base64');
    if (bytes.toString('base64') === encoded) return bytes;
    throw this.refuse(`${name}Base64`, encoded, 'standard base64, padded with = to a multiple of 4 characters');
  }

  list(name: string): Fields[] {
    const value = this.take(name) ?? [];
    if (Array.isArray(value)) return value.map((each, at) => new Fields(each, `${name}[${at}]`));
    throw this.refuse(name, value, 'a JSON array');
  }

  /** Refuses unknown fields. */
  end(): void {
    const [unknown] = this.#left.keys();
    if (unknown === undefined) return;
    const name = unknown.slice(0, 64);
    throw refused(this.#pathOf(name), `unknown field ${this.#pathOf(name)}`, this.#known.join(', '));
  }

  refuse(name: string, value: unknown, allowed: string): Error {
    return refused(this.#pathOf(name), `${this.#pathOf(name)} is ${show(value)}`, allowed);
  }

  #pathOf(name: string): string {
    return this.path === '' ? name : `${this.path}.${name}`;
  }
}

/** The start of a value. Deeper levels are left out, because thousands of them would overflow the stack. */
function show(value: unknown): string {
  const isNested = typeof value === 'object' && Object.values(value ?? {}).some((part) => part instanceof Object);
  if (isNested) return Array.isArray(value) ? '[…]' : '{…}';
  return JSON.stringify(value).slice(0, 64);
}
