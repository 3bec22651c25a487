/**
 * A watch without a revision starts after all writes that were acknowledged before its request, so it waits for a read
 * barrier. That barrier also holds for the requests of the stream that had arrived before it began.
 */
import type { WatchOptions } from '../../service/kv-service.js';

/** Covered requests are served without a pause: some 2 ms. */
const COVERED_MAX = 100;

/** Only gRPC tells how many requests have arrived, and were not read yet. */
type Requests = AsyncIterable<unknown> & { readonly waitingCount?: number };

/** For one stream, which serves one request at a time. */
export class SharedBarrier {
  readonly #requests: Requests;
  #covered = 0;

  constructor(requests: Requests) {
    this.#requests = requests;
  }

  /** Call it once for each request of any kind. */
  coversNext(): boolean {
    if (this.#covered === 0) return false;
    this.#covered -= 1;
    return true;
  }

  /** Runs `open`, and notes its barrier, if it passes one. */
  note<T>({ fromRevision, skipsBarrier }: WatchOptions, open: () => Promise<T>): Promise<T> {
    const arrived = this.#requests.waitingCount ?? 0;
    if (arrived === 0 || fromRevision !== 0 || skipsBarrier === true) return open();
    return open().then((watch) => {
      this.#covered = Math.min(arrived, COVERED_MAX);
      return watch;
    });
  }
}
