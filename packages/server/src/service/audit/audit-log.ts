/**
 * Numbers the audit lines, and hands those of one turn to the log together. Large deletes are written even while the
 * audit is off, and anybody can send requests that are refused, so the rates of both are limited here.
 *
 * The log drops audit lines when its reader is 4 MiB behind, and those of large deletes 1 MiB later. A node that is
 * killed loses the lines of running requests without a gap. Lines with `INVALID_ARGUMENT` of users who are signed in
 * have no limit.
 */
import { Buffer } from 'node:buffer';
import type { Clock, Log, LogFields, Timer } from '../../env/env.js';
import { type Line, membersOf } from './line.js';
import { LineBuffer } from './line-buffer.js';

export const PERIOD_MS = 60_000;
/** Lines of large deletes in one period, for one source: a user, an address and an operation. */
export const LARGE_LINES_PER_SOURCE = 60;
/** Beyond this, only the first line of each source is written at once. */
export const LARGE_LINES_MAX = 600;
/** Further sources count as one. */
export const SOURCES_MAX = 100;
/** The same for callers without the right, whose source is a user and an address. */
export const REFUSED_LINES_PER_SOURCE = 600;
export const REFUSED_LINES_MAX = 3_000;

const AFTER_KEY = Buffer.from('","outcome":"ok","revision":');
const END = Buffer.from(',"msg":"audit"}\n');

interface Source {
  lines: number;
  /** The largest delete, or the first refusal, above the limit. It is written at the end of the period, with the number of the others. */
  largest?: { readonly line: Line; readonly keys: number };
  omitted: number;
}

/** The lines of one kind in this period. */
class Limit {
  readonly #sources = new Map<string, Source>();
  readonly #perSource: number;
  readonly #linesMax: number;
  #lines = 0;

  constructor(perSource: number, linesMax: number) {
    this.#perSource = perSource;
    this.#linesMax = linesMax;
  }

  /** Counts a line. Returns its source if it is above the limit. */
  exceededBy(...names: (string | undefined)[]): Source | undefined {
    const own = JSON.stringify(names);
    const name = this.#sources.has(own) || this.#sources.size < SOURCES_MAX ? own : '';
    const source = this.#sources.get(name) ?? { lines: 0, omitted: 0 };
    this.#sources.set(name, source);
    if (source.lines > 0 && (source.lines >= this.#perSource || this.#lines >= this.#linesMax)) return source;
    source.lines += 1;
    this.#lines += 1;
    return undefined;
  }

  /** Returns the lines that were held back. */
  endPeriod(): Line[] {
    const sources = [...this.#sources.values()];
    this.#sources.clear();
    this.#lines = 0;
    return sources.flatMap(({ largest, omitted }) => (largest === undefined ? [] : { ...largest.line, omitted }));
  }
}

export class AuditLog {
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #large = new Limit(LARGE_LINES_PER_SOURCE, LARGE_LINES_MAX);
  readonly #refused = new Limit(REFUSED_LINES_PER_SOURCE, REFUSED_LINES_MAX);
  /** The lines of this turn, their number, and their common beginning. */
  readonly #buffer = new LineBuffer();
  #lines = 0;
  #head: Uint8Array = Buffer.alloc(0);
  #seq = 0;
  #lost = 0;
  #period: Timer | undefined;
  #isClosed = false;

  constructor({ clock, log }: { readonly clock: Clock; readonly log: Log }) {
    this.#clock = clock;
    this.#log = log;
  }

  /** Each has left a gap in the numbers. */
  get lostLines(): number {
    return this.#lost + (this.#log.audit?.lostLines ?? 0);
  }

  /** @param isAllowed false if nothing has shown that the caller has the right */
  write(line: Line, isAllowed = true): void {
    if (isAllowed && line.error !== 'UNAUTHENTICATED' && line.error !== 'PERMISSION_DENIED') return this.#add(line);
    this.#beginPeriod();
    const source = this.#refused.exceededBy(line.user, line.address);
    if (source === undefined) this.#add(line);
    else this.#hold(source, line, 0);
  }

  /**
   * The line of a put or get that succeeded.
   * @param head its JSON from the comma after `seq` to the quote before the key
   */
  writeKey(head: Uint8Array, key: string, revision: number): void {
    const buffer = this.#buffer;
    this.#begin(head.length + 3 * key.length);
    buffer.bytes(head);
    buffer.text(key);
    buffer.bytes(AFTER_KEY);
    buffer.number(revision);
    this.#end();
  }

  /** @param isWanted the options ask for this line, so the limit only takes its priority */
  writeLarge(line: Line, keys: number, isWanted: boolean): void {
    this.#beginPeriod();
    const source = this.#large.exceededBy(line.user, line.address, line.operation);
    if (source === undefined) this.#writeNow(line);
    else if (isWanted) this.#add(line);
    else this.#hold(source, line, keys);
  }

  close(): void {
    this.#isClosed = true;
    this.#endPeriod();
    this.#flush(false);
  }

  #add(line: Line): void {
    const members = membersOf(line);
    this.#begin(3 * members.length);
    this.#buffer.text(`,${members}`);
    this.#end();
  }

  #begin(bytes: number): void {
    while (!this.#buffer.reserve(bytes)) this.#flush(false);
    if (this.#lines === 0) {
      this.#head = Buffer.from(`{"level":30,"time":"${this.#now()}","event":"audit","seq":`);
      this.#clock.defer(() => this.#flush(false));
    }
    this.#lines += 1;
    this.#seq += 1;
    this.#buffer.bytes(this.#head);
    this.#buffer.number(this.#seq);
  }

  #end(): void {
    this.#buffer.bytes(END);
    // Other logs take one line at a time.
    if (this.#log.audit === undefined) this.#flush(false);
  }

  #hold(source: Source, line: Line, keys: number): void {
    const { largest } = source;
    if (largest !== undefined) {
      source.omitted += 1;
      this.#lost += 1;
      this.#seq += 1;
      if (keys <= largest.keys) return;
    }
    line.happenedAt = this.#now();
    source.largest = { line, keys };
  }

  #beginPeriod(): void {
    if (!this.#isClosed) this.#period ??= this.#clock.setTimer(PERIOD_MS, () => this.#endPeriod());
  }

  #endPeriod(): void {
    for (const line of this.#large.endPeriod()) this.#writeNow(line);
    for (const line of this.#refused.endPeriod()) this.#add(line);
    this.#period?.cancel();
    this.#period = undefined;
  }

  #writeNow(line: Line): void {
    this.#flush(false);
    this.#add(line);
    this.#flush(true);
  }

  #flush(hasPriority: boolean): void {
    const lines = this.#lines;
    if (lines === 0) return;
    this.#lines = 0;
    const text = this.#buffer.take();
    try {
      if (this.#log.audit === undefined) this.#log.info('audit', flat(text));
      else this.#log.audit.write(text, lines, hasPriority);
    } catch {
      // The log of an embedding program may throw. That must neither fail a request nor end the process.
      this.#lost += lines;
    }
  }

  #now(): string {
    return new Date(this.#clock.wallMs()).toISOString();
  }
}

/** For logs that take fields, but no lists or objects. */
function flat(text: string): LogFields {
  const { level: _level, time: _time, msg: _msg, ...own } = JSON.parse(text);
  const fields = Object.entries<string | number | object>(own);
  return Object.fromEntries(
    fields.map(([name, value]) => [name, typeof value === 'object' ? JSON.stringify(value) : value]),
  );
}
