/**
 * Output that never blocks or stops the process. Lines that can't be written are dropped and counted, whether the
 * reader has ended or is slow, or the disk is full.
 */
import { Buffer } from 'node:buffer';
import type { Writable } from 'node:stream';

/** The limit for buffered output, besides the system's own buffer for pipes. May be exceeded by one line. */
const WAITING_BYTES_MAX = 1024 * 1024;

/** The same for audit lines, which have their own room. May be exceeded by one batch. */
const AUDIT_BYTES_MAX = 4 * 1024 * 1024;
/** Further room for those with priority. */
const PRIORITY_BYTES = 1024 * 1024;

export class LossyOutput {
  readonly #stream: Writable;
  readonly #onRecovered: (lines: number) => void;
  #lostLines = 0;
  #lostAuditLines = 0;
  /** What waits in the stream, apart from audit lines. */
  #waitingBytes = 0;
  #auditBytes = 0;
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

  get lostAuditLines(): number {
    return this.#lostAuditLines;
  }

  /** Writes a line, which must end with a line break. */
  write(line: string): void {
    this.#isBehind ||= this.#waitingBytes > WAITING_BYTES_MAX;
    if (this.#isBehind) {
      this.#lose();
      return;
    }
    const bytes = Buffer.byteLength(line);
    this.#waitingBytes += bytes;
    this.#send(line, (isWritten) => {
      this.#waitingBytes -= bytes;
      // Whether written or lost, nothing is buffered any more.
      if (this.#waitingBytes === 0) this.#isBehind = false;
      if (!isWritten) this.#lose();
      else if (this.#unreportedLines > 0 && !this.#isBehind) this.#recover();
    });
  }

  /** However many audit lines wait, other lines keep their room. */
  writeAudit(text: string, lines: number, hasPriority: boolean): void {
    if (this.#auditBytes > AUDIT_BYTES_MAX + (hasPriority ? PRIORITY_BYTES : 0)) {
      this.#lostAuditLines += lines;
      return;
    }
    const { length } = text;
    this.#auditBytes += length;
    this.#send(text, (isWritten) => {
      this.#auditBytes -= length;
      if (!isWritten) this.#lostAuditLines += lines;
    });
  }

  #send(text: string, done: (isWritten: boolean) => void): void {
    this.#stream.write(this.#isCut ? `\n${text}` : text, (error) => {
      this.#isCut = error instanceof Error;
      done(!this.#isCut);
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
