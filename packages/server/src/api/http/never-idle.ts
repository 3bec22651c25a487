/**
 * Keeps a download alive while its source pauses. `kvorum backup` and proxies give up after a minute of silence, and
 * the backup format has no filler. So the last bytes are held back, and sent one by one during a pause.
 */
import type { Clock, Timer } from '../../env/env.js';
import { ignore } from '../../service/streams.js';

const SILENT_MS_MAX = 20_000;
const HELD_BYTES = 256;

/** The same bytes, in other pieces. */
export async function* neverIdle(
  clock: Pick<Clock, 'setTimer'>,
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  const source = chunks[Symbol.asyncIterator]();
  let held: Uint8Array = new Uint8Array(0);
  let reading: Promise<IteratorResult<Uint8Array>> | undefined;
  try {
    for (;;) {
      reading ??= source.next();
      let timer: Timer | undefined;
      const pause = new Promise<void>((resolve) => (timer = clock.setTimer(SILENT_MS_MAX, resolve)));
      const next = await Promise.race([reading, pause]).finally(() => timer?.cancel());
      if (next !== undefined) {
        if (next.done === true) break;
        held = Buffer.concat([held, next.value]);
        reading = undefined;
      }
      const count = Math.max(1, held.length - HELD_BYTES);
      if (held.length > 0) yield held.subarray(0, count);
      held = held.subarray(count);
    }
    if (held.length > 0) yield held;
  } finally {
    source.return?.().catch(ignore);
  }
}
