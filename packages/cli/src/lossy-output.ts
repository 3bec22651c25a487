/**
 * Output that never blocks or stops the process. Lines that can't be written are dropped and counted, whether the
 * reader has ended or is slow, or the disk is full.
 */
import type { Writable } from 'node:stream';

/** The limit for buffered output, besides the system's own buffer for pipes. May be exceeded by one line. */
const WAITING_BYTES_MAX = 1024 * 1024;

export class LossyOutput {
  readonly #stream: Writable;
  readonly #onRecovered: (lines: number) => void;
  #lostLines = 0;
  /** Lines lost since the last call of `onRecovered`. */
  #unreportedLines = 0;
  /**
   * The reader is too slow. Lines are dropped until the buffer is empty, so that the log has one gap instead of many.
   */
  #isBehind = false;
  /** A write failed, perhaps in the middle of a line, so the next one needs a line break first. */
  #isCut = false;

  /** @param onRecovered called with the number of lost lines once writing works again; may write */
  constructor(stream: Writable, onRecovered: (lines: number) => void) {
    this.#stream = stream;
    this.#onRecovered = onRecovered;
    // Errors are handled in the callback of each write, but without this listener they would end the process.
    stream.on('error', () => undefined);
  }

  /** All lost lines. */
  get lostLines(): number {
    return this.#lostLines;
  }

  /** Writes a line, which must end with a line break. */
  write(line: string): void {
    this.#isBehind ||= this.#stream.writableLength > WAITING_BYTES_MAX;
    if (this.#isBehind) {
      this.#lose();
      return;
    }
    this.#stream.write(this.#isCut ? `\n${line}` : line, (error) => {
      // Whether written or lost, nothing is buffered any more.
      if (this.#stream.writableLength === 0) this.#isBehind = false;
      if (error instanceof Error) {
        this.#isCut = true;
        this.#lose();
        return;
      }
      this.#isCut = false;
      if (this.#unreportedLines > 0 && !this.#isBehind) this.#recover();
    });
  }

  #lose(): void {
    this.#lostLines += 1;
    this.#unreportedLines += 1;
  }

  #recover(): void {
    const lines = this.#unreportedLines;
    this.#unreportedLines = 0;
    this.#onRecovered(lines);
  }
}
