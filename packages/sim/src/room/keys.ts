/** The keys with which a program fills a keyspace. The operator deletes most of them, and the others must stay. */
import type { SetOptions } from '@kvorum/client';
import { decodeUtf8 } from '@kvorum/core/base/utf8.js';
import type { Filling } from './filling.js';

/** All keys of a filling begin with a brace. The first tag is empty, so these spread over the slots. */
export const JUNK = '{}junk/';
const KEPT = '{}kept/';
const KEPT_ONE_IN = 8;

export interface KeyShape {
  readonly keyBytes: number;
  readonly valueBytes: number;
  /** Of one step. */
  readonly keys: number;
  /** Of those that need not stay. */
  readonly optionsOf?: (number: number) => SetOptions;
}

export class Keys {
  /** The code of each key that must stay, by its number. */
  readonly #kept = new Map<number, string>();
  #next = 0;
  readonly #filling: Filling;
  readonly #shape: KeyShape;

  constructor(filling: Filling, shape: KeyShape) {
    this.#filling = filling;
    this.#shape = shape;
  }

  /** Resolves with the codes of its writes. */
  readonly step = (): Promise<string[]> => Promise.all(Array.from({ length: this.#shape.keys }, () => this.#put()));

  /** Each acknowledged key must be there. */
  async check(): Promise<void> {
    const found = await this.#filling.repeat('shards serve', 'list', async (kv) => {
      const numbers = new Set<number>();
      for await (const { key } of kv.prefix(KEPT).list()) numbers.add(Number.parseInt(decodeUtf8(key), 10));
      return numbers;
    });
    for (const [number, code] of this.#kept)
      if (code === 'ok' && !found.has(number))
        this.#filling.deps.script.end('acknowledged writes', `${KEPT}${number} is missing`);
  }

  async #put(): Promise<string> {
    const { keyBytes, valueBytes, optionsOf } = this.#shape;
    const number = this.#next++;
    const isKept = optionsOf === undefined ? number % KEPT_ONE_IN === 0 : number < KEPT_ONE_IN;
    const key = `${isKept ? KEPT : JUNK}${number}`.padEnd(keyBytes, '.');
    const code = await this.#filling.put(key, 'v'.repeat(valueBytes), isKept ? {} : optionsOf?.(number));
    if (isKept) this.#kept.set(number, code);
    return code;
  }
}
