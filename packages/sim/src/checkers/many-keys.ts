/**
 * `setMany` and `getMany` on keys that have one writer. It awaits each write, and the value of write N is N.
 *
 * A write that has succeeded is there, once for each key. One that was refused is not. Of one with an unknown outcome,
 * any keys may be there. A read shows the keys that share their revisions at one moment.
 */
import type { Report } from './violation.js';

export interface ManyWrite {
  readonly keys: ReadonlySet<string>;
  /** A number is the revision in the answer, which is 0 for several slots. */
  outcome: number | 'refused' | 'unknown';
}

export interface ManyRow {
  readonly key: string;
  /** The number of the write, from 1. These three are 0 if the key is missing. */
  readonly value: number;
  readonly version: number;
  readonly modRevision: number;
}

export interface ManyRead {
  /** How many writes had ended when it was called. */
  readonly after: number;
  /** Of keys that share their revisions. */
  readonly rows: readonly ManyRow[];
}

export function checkManyKeys(writes: readonly ManyWrite[], reads: readonly ManyRead[], report: Report): void {
  for (const { after, rows } of reads) {
    const newest = Math.max(...rows.map(({ value }) => value));
    const revision = Math.max(...rows.map(({ modRevision }) => modRevision));
    for (const { key, value, version } of rows) {
      const own = writes.flatMap(({ keys, outcome }, at) => (keys.has(key) ? { number: at + 1, outcome } : []));
      const possible = own.filter(({ number, outcome }) => number <= value && outcome !== 'refused');
      const sure = possible.filter(({ number, outcome }) => number === value || outcome !== 'unknown');
      const missed = own.find(({ number, outcome }) => number > value && typeof outcome === 'number');
      const what = `getMany saw write ${value} of ${key}`;
      if (value !== (possible.at(-1)?.number ?? 0)) return report(`${what}, which was refused or never made`);
      if (version < sure.length || version > possible.length)
        return report(`${what} as version ${version}, not ${sure.length} to ${possible.length}`);
      if (missed === undefined) continue;
      if (missed.number <= after) return report(`${what}, after write ${missed.number} had succeeded`);
      if (missed.number < newest || (missed.outcome !== 0 && Number(missed.outcome) <= revision))
        return report(`${what}, and another key from a time when write ${missed.number} was done`);
    }
  }
}
