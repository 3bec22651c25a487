/** Waits for a change of keys. */
import type { WatchBatch, WatchOptions } from '../watch/watch-types.js';
import { needsNewRead, type RecipeDeps } from './recipe.js';

export interface UntilOptions extends Pick<WatchOptions, 'fromRevision' | 'key' | 'prefix'> {
  readonly isEnough: (events: WatchBatch['events']) => boolean;
  /** The deadline on the client's clock, or infinity. */
  readonly endMs: number;
  readonly signals: readonly (AbortSignal | undefined)[];
}

/** Resolves when the keys should be read again: after a change, at `endMs`, or when a signal aborts. */
export async function watchUntil({ kv, clock, aborts }: RecipeDeps, options: UntilOptions): Promise<void> {
  const { isEnough, endMs, signals, ...watched } = options;
  const stop = new AbortController();
  const end = (): void => stop.abort();
  const timer = Number.isFinite(endMs) ? clock.schedule(Math.max(0, endMs - clock.nowMs()), end) : undefined;
  const listeners = signals.map((signal) => signal && aborts.listen(signal, () => end()));
  try {
    for await (const { events } of kv.watch({ ...watched, signal: stop.signal })) if (isEnough(events)) return;
  } catch (error) {
    if (!stop.signal.aborted && !needsNewRead(error)) throw error;
  } finally {
    timer?.cancel();
    for (const stopListening of listeners) stopListening?.();
  }
}
