/** Sends a long body in pieces, as fast as the socket takes them, with pauses for other work. */
import { drained } from './drained.js';
import type { Exchange } from './exchange.js';
import { LIST_CHUNK_CHARS, LIST_SLICE_MS } from './limits.js';

/** A short answer is sent whole, a long one as fast as the client reads. */
export async function sendJsonPieces(
  exchange: Exchange,
  json: AsyncIterable<string> | Iterable<string>,
): Promise<void> {
  const { response } = exchange;
  const headers = ['Cache-Control', 'no-store'];
  const writer = new PacedWriter(exchange);
  for await (const piece of json) {
    if (exchange.isGone) return;
    if (!writer.add(piece)) continue;
    if (!response.headersSent) exchange.begin(200, [...headers, 'Content-Type', 'application/json']);
    await writer.flush();
  }
  if (response.headersSent) response.end(`${writer.takeRest()}\n`);
  else exchange.sendJsonText(200, writer.takeRest(), headers);
}

export class PacedWriter {
  readonly #exchange: Exchange;
  #pending = '';
  #sliceStartMs = 0;

  constructor(exchange: Exchange) {
    this.#exchange = exchange;
    this.resume();
  }

  /** Call it after a wait: a new time slice starts. */
  resume(): void {
    this.#sliceStartMs = this.#exchange.clock.nowMs();
  }

  /** Adds text to the next piece; true if that should be flushed. */
  add(text: string): boolean {
    this.#pending += text;
    return this.#pending.length >= LIST_CHUNK_CHARS;
  }

  /** Sends the piece. Resolves when more can be added, or with false when the client has disconnected. */
  async flush(): Promise<boolean> {
    const { response, clock } = this.#exchange;
    if (this.#pending !== '' && !response.write(this.takeRest())) await drained(this.#exchange, this.#exchange);
    if (clock.nowMs() - this.#sliceStartMs < LIST_SLICE_MS) return !this.#exchange.isGone;
    await new Promise<void>((resolve) => clock.defer(resolve));
    this.resume();
    return !this.#exchange.isGone;
  }

  /** The unsent rest, for the caller to send. */
  takeRest(): string {
    const text = this.#pending;
    this.#pending = '';
    return text;
  }
}
