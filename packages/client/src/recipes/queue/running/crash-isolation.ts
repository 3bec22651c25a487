/**
 * Finds a poison job, one that crashes its process, without making dead letters of the jobs that ran beside it.
 *
 * With a `concurrency` above 1, a crash costs each running job an attempt. Nobody knows which job has caused it, and
 * usually no job has. If the same jobs always ran together again, all would run out of attempts. So this class decides
 * when each job starts, and quarantines the *suspects*: jobs after their second crash, or with only one attempt left
 * after a crash.
 *
 * - Suspects run one at a time. A job that waits first stores that its attempt has not begun, so a crash costs it
 *   nothing.
 * - The last attempt of a suspect runs without any other job, so that another job cannot make it a dead letter.
 * - No wait exceeds the queue's `timeout`, because jobs can take hours, or wait for each other to fill a batch. Jobs
 *   that wait take up the `concurrency`. Other `work` calls of the process are not held back.
 * - If a job has to start beside a last attempt after all, that attempt is *spared*: it does not count if the process
 *   dies. A job is spared only once, or a job that crashes late would never become a dead letter. Afterwards the job
 *   goes behind the other suspects.
 */
import { Deferred } from '../../../base/deferred.js';
import type { Scheduled } from '../../../base/deps.js';
import { pause, type RecipeDeps } from '../../recipe.js';
import type { Hold } from './hold.js';
import type { Taker } from '../taking/taker.js';

export class CrashIsolation {
  readonly #deps: RecipeDeps;
  readonly #taker: Taker;
  readonly #patienceMs: number;
  readonly #attemptsMax: number;
  /** The suspects that wait, each with the function that gives the suspect its turn. */
  readonly #line = new Map<Hold, () => void>();
  /** The suspect that the line waits for. The timer starts when the suspect runs. */
  #current: { readonly hold: Hold; readonly timer?: Scheduled } | undefined = undefined;
  /** Resolves when the records of all attempts that a crash must not count are stored. */
  #recorded: Promise<unknown> = Promise.resolve();
  /** How many records must still be stored before any job starts. */
  #unrecorded = 0;
  /** This is set while the current suspect keeps other jobs from starting. */
  #alone: Deferred<void> | undefined = undefined;
  /** A last attempt that is running, and can be spared. */
  #toSpare: Hold | undefined = undefined;
  /** The running jobs that are no suspects, and that no suspect has waited for yet. */
  readonly #others = new Set<Hold>();
  #onNoOthers: (() => void) | undefined = undefined;

  constructor(deps: RecipeDeps, taker: Taker, rules: { readonly timeoutMs: number; readonly attempts: number }) {
    this.#deps = deps;
    this.#taker = taker;
    this.#patienceMs = rules.timeoutMs;
    this.#attemptsMax = rules.attempts;
  }

  /**
   * True if the job can start at once. Otherwise the job must {@link CrashIsolation.wait}. Each job must
   * {@link CrashIsolation.leave}.
   */
  enter(hold: Hold): boolean {
    // Any job may crash the program at once, so suspects must store first that they wait.
    if (this.#unrecorded > 0 || this.#alone !== undefined || this.#toSpare !== undefined) return false;
    if (hold.claim.crashed.some((other) => this.#isSuspect(other))) return false;
    this.#others.add(hold);
    return true;
  }

  /** False if the job must not start, because it is lost or its worker stops. */
  async wait(hold: Hold): Promise<boolean> {
    if (this.#isSuspect(hold)) return this.#waitInLine(hold);
    if (!(await this.#record(hold, 'not begun', false))) return false;
    while (this.#alone !== undefined) await this.#alone.promise;
    this.#others.add(hold);
    return this.#begin(hold);
  }

  leave(hold: Hold): void {
    if (this.#others.delete(hold) && this.#others.size === 0) this.#onNoOthers?.();
    if (this.#toSpare === hold) this.#toSpare = undefined;
    this.#line.delete(hold);
    if (this.#current?.hold === hold) this.#endTurn();
  }

  #isSuspect(hold: Hold): boolean {
    return hold.hasCrashed && (hold.crashes > 1 || this.#isLast(hold));
  }

  #isLast({ attempt, own }: Hold): boolean {
    return attempt >= (own?.attempts ?? this.#attemptsMax);
  }

  async #waitInLine(hold: Hold): Promise<boolean> {
    const turn = new Promise<void>((resolve) => this.#line.set(hold, resolve));
    if (!(await this.#record(hold, 'not begun', true))) return false;
    // By now, the suspects that were taken with this job are in the line, too.
    if (this.#current === undefined) this.#nextTurn();
    await turn;
    if (this.#isLast(hold)) await this.#untilAlone();
    if (!(await this.#begin(hold))) return false;
    if (this.#isLast(hold) && !hold.wasSpared) this.#toSpare = hold;
    this.#current = { hold, timer: this.#deps.clock.schedule(this.#patienceMs, () => this.#endTurn()) };
    return true;
  }

  #endTurn(): void {
    this.#current?.timer?.cancel();
    this.#alone?.resolve();
    this.#alone = undefined;
    this.#nextTurn();
  }

  #nextTurn(): void {
    const [first] = this.#line.keys();
    const hold = [...this.#line.keys()].find(({ wasSpared }) => !wasSpared) ?? first;
    this.#current = hold && { hold };
    if (hold === undefined) return;
    this.#line.get(hold)?.();
    this.#line.delete(hold);
  }

  async #untilAlone(): Promise<void> {
    this.#alone = new Deferred();
    if (this.#others.size === 0) return;
    await pause(this.#deps, this.#patienceMs, new Promise((resolve) => (this.#onNoOthers = resolve)));
    this.#others.clear();
  }

  async #begin(hold: Hold): Promise<boolean> {
    const isStopping = (): boolean => hold.stop?.aborted === true;
    const spared = isStopping() ? undefined : this.#toSpare;
    if (spared !== undefined) {
      this.#toSpare = undefined;
      await this.#record(spared, 'spared', true);
    }
    // Jobs that arrive meanwhile must also store first that they wait.
    for (let recorded: Promise<unknown> | undefined; recorded !== this.#recorded;) {
      recorded = this.#recorded;
      await Promise.all([recorded, this.#taker.answered()]);
      if (isStopping() || !(await this.#taker.attempts.record(hold, 'begun'))) return false;
    }
    return true;
  }

  #record(hold: Hold, outcome: 'not begun' | 'spared', isUrgent: boolean): Promise<boolean> {
    this.#unrecorded += Number(isUrgent);
    const recording = this.#taker.attempts.record(hold, outcome).finally(() => (this.#unrecorded -= Number(isUrgent)));
    this.#recorded = Promise.allSettled([this.#recorded, recording]).then(() => undefined);
    return recording;
  }
}
