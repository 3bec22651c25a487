/** A run that is written as steps, each of which lets simulated time pass. It ends at the first broken guarantee. */
import type { Violation } from './checkers/violation.js';
import { pump } from './pump.js';
import type { RunOptions, RunReport } from './run-report.js';
import type { SimCluster } from './sim-cluster.js';
import { textOf } from './words.js';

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
