/** Lines with a limited rate and an endless buffer: bytes leave in the order in which they were sent. */
export class LimitedLines {
  readonly #freeAtMs = new Map<string, number>();

  /** Returns how long it takes until these bytes have left. */
  send(line: string, nowMs: number, bytes: number, bytesPerMs: number): number {
    if (bytes === 0 || bytesPerMs === Number.POSITIVE_INFINITY) return 0;
    const freeAtMs = Math.max(nowMs, this.#freeAtMs.get(line) ?? 0) + bytes / bytesPerMs;
    this.#freeAtMs.set(line, freeAtMs);
    return freeAtMs - nowMs;
  }
}
