/**
 * All requests of all clients and their answers, by key, in the format of `npm run check-history`: registers with
 * `read` and `cas`. Keys are independent, so each has its own file and verdict.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

export class History {
  #linesByKey = new Map();
  operations = 0;

  /**
   * Records a request. Returns a function that records its outcome: `ok`, `fail` (certainly not executed) or `info`
   * (unknown).
   */
  begin(process, key, action, value) {
    this.operations += 1;
    const lines = this.#linesOf(key);
    lines.push(line(process, 'invoke', action, value));
    return (type, answer = value) => {
      lines.push(line(process, type, action, answer));
    };
  }

  get keys() {
    return [...this.#linesByKey.keys()];
  }

  textOf(key) {
    return `${this.#linesOf(key).join('\n')}\n`;
  }

  /** Writes a file per key. */
  writeTo(folder) {
    mkdirSync(folder, { recursive: true });
    for (const key of this.keys) writeFileSync(join(folder, `${key.replaceAll('/', '-')}.txt`), this.textOf(key));
  }

  #linesOf(key) {
    return this.#linesByKey.getOrInsert(key, []);
  }
}

/** Numbers and nil are written unchanged; a compare-and-set has two of them, the old and the new value. */
function line(process, type, action, value) {
  const shown = Array.isArray(value) ? `[${value.map(edn).join(' ')}]` : edn(value);
  return `{:process ${process}, :type :${type}, :f :${action}, :value ${shown}}`;
}

function edn(value) {
  return value === undefined ? 'nil' : String(value);
}
