/** A run that is written as steps, each of which lets simulated time pass. It ends at the first broken guarantee. */
import type { Violation } from './checkers/violation.js';
import { pump } from './pump.js';
import type { RunOptions, RunReport } from './run-report.js';
import type { SimCluster } from './sim-cluster.js';
import { textOf } from './words.js';

const REPEAT_PAUSE_MS = 500;
const REPEAT_MS_MAX = 60_000;

/** Ends the run early; the reason is already known. */
class RunEnded extends Error {}

export class Script {
  readonly #violations: Violation[] = [];
  readonly #cluster: SimCluster;
  readonly #options: RunOptions;

  constructor(cluster: SimCluster, options: RunOptions) {
    this.#cluster = cluster;
    this.#options = options;
  }

  /** Never rejects. */
  async run(steps: () => Promise<void>): Promise<void> {
    const onRejection = (reason: unknown): void => this.violate('no unhandled rejection', textOf(reason));
    process.on('unhandledRejection', onRejection);
    try {
      await steps();
    } catch (error) {
      if (!(error instanceof RunEnded)) this.violate('no uncaught exception', textOf(error));
    } finally {
      process.off('unhandledRejection', onRejection);
    }
  }

  /** For steps that only wait, while time passes beside them. Never rejects. */
  runBeside(steps: () => Promise<void>, withinMs: number, ifLate: string): Promise<void> {
    return this.run(async () => {
      let isDone = false;
      const passTime = async (): Promise<void> => {
        if (!(await this.until(() => isDone, withinMs))) this.end('enough happens', ifLate);
      };
      await Promise.all([steps().finally(() => (isDone = true)), passTime()]);
    });
  }

  async sleep(ms: number): Promise<void> {
    await this.until(() => false, ms);
  }

  /** Runs the simulation until `isDone`; false if `withinMs` passes first. */
  async until(isDone: () => boolean, withinMs: number): Promise<boolean> {
    const { queue } = this.#cluster;
    const { steps = Number.POSITIVE_INFINITY, goesOnAfterBugs = false } = this.#options;
    const isOver = (): boolean => (this.#violations.length > 0 && !goesOnAfterBugs) || queue.steps >= steps;
    let isLate = false;
    const alarm = queue.after(withinMs, () => (isLate = true));
    await pump(queue, () => isLate || isOver() || isDone());
    alarm.cancel();
    if (isOver()) throw new RunEnded();
    return !isLate;
  }

  /** Runs the simulation until an attempt has a result. */
  async repeat<Result>(what: string, attempt: () => Promise<Result | undefined>): Promise<Result> {
    const { queue } = this.#cluster;
    for (const limitMs = queue.nowMs + REPEAT_MS_MAX; queue.nowMs < limitMs; await this.sleep(REPEAT_PAUSE_MS)) {
      const results: (Result | undefined)[] = [];
      void attempt().then((result) => results.push(result));
      await this.until(() => results.length > 0, REPEAT_MS_MAX);
      if (results[0] !== undefined) return results[0];
    }
    return this.end('liveness', `the step "${what}" does not succeed`);
  }

  end(checker: string, message: string): never {
    this.violate(checker, message);
    throw new RunEnded();
  }

  /** Keeps the first violation of each checker: the others mostly follow from it. */
  violate(checker: string, message: string): void {
    if (this.#violations.some((known) => known.checker === checker)) return;
    this.#cluster.log.add('!!', `${checker}: ${message}`);
    this.#violations.push({ checker, message });
  }

  report(): Pick<RunReport, 'violations' | 'digest' | 'lines' | 'tail' | 'steps' | 'simulatedMs'> {
    const { log, queue } = this.#cluster;
    const ofLog = { digest: log.digest(), lines: log.lines, tail: log.tail() };
    return { violations: this.#violations, ...ofLog, steps: queue.steps, simulatedMs: queue.nowMs };
  }
}
