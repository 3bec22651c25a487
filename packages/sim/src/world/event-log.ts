/**
 * The event log of a run: one line for every message, disk call, timer, fault and client call. Its hash shows whether
 * two runs were equal. The last lines are kept for failure reports, and `print` gets all of them.
 */
import { createHash } from 'node:crypto';

/** Lines that are kept for a failed run. */
const LINES_KEPT = 200;
/** Lines that are hashed at once. */
const LINES_PER_UPDATE = 512;

export interface EventLogOptions {
  readonly nowMs: () => number;
  readonly print?: ((line: string) => void) | undefined;
}

export class EventLog {
  lines = 0;
  readonly #hash = createHash('sha256');
  readonly #options: EventLogOptions;
  #fresh: string[] = [];
  #last: string[] = [];

  constructor(options: EventLogOptions) {
    this.#options = options;
  }

  /** Adds a line: who, and what happened. */
  add(who: string, what: string): void {
    const line = `${this.#options.nowMs().toFixed(3)} ${who} ${what}`;
    this.lines += 1;
    this.#fresh.push(line);
    this.#options.print?.(line);
    if (this.#fresh.length >= LINES_PER_UPDATE) this.#update();
  }

  /** Hash of all lines so far, 64 hex digits. */
  digest(): string {
    this.#update();
    return this.#hash.copy().digest('hex');
  }

  /** The last lines. */
  tail(count = LINES_KEPT): string[] {
    return [...this.#last, ...this.#fresh].slice(-count);
  }

  #update(): void {
    if (this.#fresh.length === 0) return;
    this.#hash.update(`${this.#fresh.join('\n')}\n`);
    this.#last = this.tail();
    this.#fresh = [];
  }
}
