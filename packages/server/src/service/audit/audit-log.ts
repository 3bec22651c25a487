/**
 * Numbers the audit lines, and hands those of one turn to the log together. Large deletes are written even while the
 * audit is off, so their rate is limited here.
 */
import { Buffer } from 'node:buffer';
import type { Clock, Log, LogFields, Timer } from '../../env/env.js';
import { type Line, membersOf } from './line.js';
import { LineBuffer } from './line-buffer.js';

export const LARGE_PERIOD_MS = 60_000;
/** Lines of large deletes in one period, for one source: a user, an address and an operation. */
export const LARGE_LINES_PER_SOURCE = 60;
/** Beyond this, only the first line of each source is written at once. */
export const LARGE_LINES_MAX = 600;
/** Further sources count as one. */
export const SOURCES_MAX = 100;

const AFTER_KEY = Buffer.from('","outcome":"ok","revision":');
const END = Buffer.from(',"msg":"audit"}\n');

interface Source {
  lines: number;
  /** The largest delete above the limit. It is written at the end of the period, with the number of the others. */
  largest?: { readonly line: Line; readonly keys: number };
  omitted: number;
}

export class AuditLog {
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #sources = new Map<string, Source>();
  /** The lines of this turn, their number, and their common beginning. */
  readonly #buffer = new LineBuffer();
  #lines = 0;
  #head: Uint8Array = Buffer.alloc(0);
  #seq = 0;
  #largeLines = 0;
  #omitted = 0;
  #period: Timer | undefined;
  #isClosed = false;

  constructor({ clock, log }: { readonly clock: Clock; readonly log: Log }) {
    this.#clock = clock;
    this.#log = log;
  }

  /** Each has left a gap in the numbers. */
  get lostLines(): number {
    return this.#omitted + (this.#log.audit?.lostLines ?? 0);
  }

  write(line: Line): void {
    const members = membersOf(line);
    this.#begin(3 * members.length);
    this.#buffer.text(`,${members}`);
    this.#end();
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
    if (!this.#isClosed) this.#period ??= this.#clock.setTimer(LARGE_PERIOD_MS, () => this.#endPeriod());
    const source = this.#sourceOf(line);
    if (source.lines === 0 || (source.lines < LARGE_LINES_PER_SOURCE && this.#largeLines < LARGE_LINES_MAX)) {
      source.lines += 1;
      this.#largeLines += 1;
      this.#writeNow(line);
    } else if (isWanted) this.write(line);
    else this.#hold(source, line, keys);
  }

  close(): void {
    this.#isClosed = true;
    this.#endPeriod();
    this.#flush(false);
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

  #sourceOf({ user, address, operation }: Line): Source {
    const own = JSON.stringify([user, address, operation]);
    const name = this.#sources.has(own) || this.#sources.size < SOURCES_MAX ? own : '';
    const source = this.#sources.get(name) ?? { lines: 0, omitted: 0 };
    this.#sources.set(name, source);
    return source;
  }

  #hold(source: Source, line: Line, keys: number): void {
    const { largest } = source;
    if (largest !== undefined) {
      source.omitted += 1;
      this.#omitted += 1;
      this.#seq += 1;
      if (keys <= largest.keys) return;
    }
    line.happenedAt = this.#now();
    source.largest = { line, keys };
  }

  #endPeriod(): void {
    for (const { largest, omitted } of this.#sources.values())
      if (largest !== undefined) this.#writeNow({ ...largest.line, omitted });
    this.#sources.clear();
    this.#largeLines = 0;
    this.#period?.cancel();
    this.#period = undefined;
  }

  #writeNow(line: Line): void {
    this.#flush(false);
    this.write(line);
    this.#flush(true);
  }

  #flush(hasPriority: boolean): void {
    const lines = this.#lines;
    if (lines === 0) return;
    this.#lines = 0;
    const text = this.#buffer.take();
    if (this.#log.audit === undefined) this.#log.info('audit', flat(text));
    else this.#log.audit.write(text, lines, hasPriority);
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
