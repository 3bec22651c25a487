/** One readiness check for many probes: one runs at a time, and its result is reused for a short while. */
import type { NodeInfo } from '../../service/kv-service.js';
import type { Clock } from '../../env/env.js';
import type { CompleteHttpOptions } from './options.js';

export interface ReadyCheckDeps {
  readonly info: NodeInfo;
  readonly clock: Clock;
}

type ReadyCheckOptions = Pick<CompleteHttpOptions, 'readyCacheMs' | 'readyTimeoutMs'>;

export class ReadyCheck {
  readonly #deps: ReadyCheckDeps;
  readonly #options: ReadyCheckOptions;
  #outcome: Promise<void> | undefined;
  /** Undefined while the check runs. */
  #settledMs: number | undefined;

  constructor(deps: ReadyCheckDeps, options: ReadyCheckOptions) {
    this.#deps = deps;
    this.#options = options;
  }

  /** Resolves if a linearizable read succeeded at most `readyCacheMs` ago, and rejects with the reason otherwise. */
  check(): Promise<void> {
    const { clock } = this.#deps;
    const isFresh = this.#settledMs === undefined || clock.nowMs() - this.#settledMs < this.#options.readyCacheMs;
    if (this.#outcome !== undefined && isFresh) return this.#outcome;
    this.#settledMs = undefined;
    const outcome = this.#deps.info.checkReady(this.#options.readyTimeoutMs);
    const settle = () => {
      this.#settledMs = clock.nowMs();
    };
    outcome.then(settle, settle);
    this.#outcome = outcome;
    return outcome;
  }
}
