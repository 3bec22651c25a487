/**
 * Runs attempts with the same name one at a time, because running them concurrently would only cause conflicts.
 *
 * A line may be as long as it likes while it moves. When it stalls, all who wait make one attempt out of turn: the
 * running one may be waiting for one of them, or for a server that all should time out on together.
 */
import { AbortListeners } from '../base/abort-listeners.js';
import type { ClientClock, Scheduled } from '../base/deps.js';
import { LinkedSet } from '../base/linked-set.js';

/** A line has stalled when no attempt has finished for twice as long as its slowest one took, within these bounds. */
const STALL_MS_MIN = 1_000;
const STALL_MS_MAX = 60_000;

interface Caller {
  wake: () => void;
}

/** Exists while it has callers. */
interface Line {
  readonly waiting: LinkedSet<Caller>;
  /** Whose turn it is. If nobody's, nobody waits. */
  current: Caller | undefined;
  /** Including those that run out of turn. */
  callers: number;
  stallMs: number;
  /** Runs while somebody waits. */
  timer: Scheduled | undefined;
}

export class KeyedMutex {
  readonly #clock: ClientClock;
  readonly #aborts = new AbortListeners();
  readonly #lines = new Map<string, Line>();

  constructor(clock: ClientClock) {
    this.#clock = clock;
  }

  /**
   * Calls `attempt` after earlier callers with this name, and again until it has a result. Aborting the signal only ends
   * the wait; `attempt` must check it.
   */
  async take<T>(name: string, attempt: () => Promise<T | undefined>, signal: AbortSignal | undefined): Promise<T> {
    const line = this.#lines.get(name) ?? newLine();
    this.#lines.set(name, line);
    const caller: Caller = { wake: () => undefined };
    line.callers += 1;
    try {
      for (;;) {
        line.current ??= caller;
        if (line.current !== caller) await this.#wait(line, caller, signal);
        const beganMs = this.#clock.nowMs();
        const result = await attempt();
        line.stallMs = Math.min(STALL_MS_MAX, Math.max(line.stallMs, 2 * (this.#clock.nowMs() - beganMs)));
        stopTimer(line);
        this.#watchForStall(line);
        if (result !== undefined) return result;
      }
    } finally {
      line.callers -= 1;
      if (line.callers === 0) this.#lines.delete(name);
      if (line.current === caller) {
        line.current = line.waiting.first;
        line.current?.wake();
      }
    }
  }

  async #wait(line: Line, caller: Caller, signal: AbortSignal | undefined): Promise<void> {
    const woken = new Promise<void>((resolve) => {
      caller.wake = () => {
        line.waiting.delete(caller);
        if (line.waiting.size === 0) stopTimer(line);
        resolve();
      };
    });
    line.waiting.add(caller);
    this.#watchForStall(line);
    const stopListening = signal && this.#aborts.listen(signal, caller.wake);
    await woken;
    stopListening?.();
  }

  #watchForStall(line: Line): void {
    if (line.waiting.size === 0) return;
    line.timer ??= this.#clock.schedule(line.stallMs, () => {
      line.current = undefined;
      for (const caller of line.waiting.toArray()) caller.wake();
    });
  }
}

function newLine(): Line {
  return { waiting: new LinkedSet(), current: undefined, callers: 0, stallMs: STALL_MS_MIN, timer: undefined };
}

function stopTimer(line: Line): void {
  line.timer?.cancel();
  line.timer = undefined;
}
