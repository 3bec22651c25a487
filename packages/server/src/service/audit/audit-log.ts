/**
 * Numbers the audit lines, and hands those of one turn to the log together. Large deletes are written even while the
 * audit is off, so their rate is limited here.
 */
import type { Clock, Log, LogFields, Timer } from '../../env/env.js';
import { type Line, membersOf } from './line.js';

export const LARGE_PERIOD_MS = 60_000;
/** Lines of large deletes in one period, for one source: a user, an address and an operation. */
export const LARGE_LINES_PER_SOURCE = 60;
/** Beyond this, only the first line of each source is written at once. */
export const LARGE_LINES_MAX = 600;
/** Further sources count as one. */
export const SOURCES_MAX = 100;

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
  #text = '';
  #lines = 0;
  #head = '';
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
    this.writeMembers(membersOf(line));
  }

  /** @param members the fields of a line as JSON, without the braces */
  writeMembers(members: string): void {
    this.#seq += 1;
    if (this.#log.audit === undefined) {
      this.#log.info('audit', { event: 'audit', seq: this.#seq, ...flat(members) });
      return;
    }
    if (this.#lines === 0) {
      this.#head = `{"level":30,"time":"${this.#now()}","event":"audit","seq":`;
      this.#clock.defer(() => this.#flush(false));
    }
    this.#lines += 1;
    this.#text += `${this.#head}${this.#seq},${members},"msg":"audit"}\n`;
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
    if (this.#lines > 0) this.#log.audit?.write(this.#text, this.#lines, hasPriority);
    this.#text = '';
    this.#lines = 0;
  }

  #now(): string {
    return new Date(this.#clock.wallMs()).toISOString();
  }
}

/** For logs that take fields, but no lists or objects. */
function flat(members: string): LogFields {
  const fields = Object.entries<string | number | object>(JSON.parse(`{${members}}`));
  return Object.fromEntries(
    fields.map(([name, value]) => [name, typeof value === 'object' ? JSON.stringify(value) : value]),
  );
}
