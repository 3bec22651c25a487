/** Collects lines as bytes. Joining strings, and making them from numbers, would leave much garbage for each put. */
import { Buffer } from 'node:buffer';

/** More than the numbers and fixed parts of a line. */
const SPARE_BYTES = 256;
const USUAL_BYTES = 64 * 1024;

export class LineBuffer {
  #bytes = Buffer.alloc(0);
  #length = 0;

  /** Call it before each line. False if what was collected must be taken first. */
  reserve(bytes: number): boolean {
    if (this.#length + bytes + SPARE_BYTES <= this.#bytes.length) return true;
    if (this.#length > 0) return false;
    this.#bytes = Buffer.alloc(Math.max(USUAL_BYTES, bytes + SPARE_BYTES));
    return true;
  }

  bytes(bytes: Uint8Array): void {
    this.#bytes.set(bytes, this.#length);
    this.#length += bytes.length;
  }

  /** Takes up to three bytes for each character. */
  text(text: string): void {
    const [bytes, start] = [this.#bytes, this.#length];
    let all = 0;
    for (let at = 0; at < text.length; at += 1) {
      const code = text.charCodeAt(at);
      bytes[start + at] = code;
      all |= code;
    }
    this.#length += all < 0x80 ? text.length : bytes.write(text, start);
  }

  /** @param number whole, and not negative */
  number(number: number): void {
    let digits = 1;
    for (let limit = 10; limit <= number; limit *= 10) digits += 1;
    for (let at = digits - 1, rest = number; at >= 0; at -= 1) {
      const digit = rest % 10;
      this.#bytes[this.#length + at] = 0x30 + digit;
      rest = (rest - digit) / 10;
    }
    this.#length += digits;
  }

  take(): string {
    const text = this.#bytes.toString('utf8', 0, this.#length);
    this.#length = 0;
    return text;
  }
}
