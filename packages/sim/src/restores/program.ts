/** A program with the real client that keeps running while its cluster is restored and emptied. */
import { type Client, ClientError, type Config } from '@kvorum/client';
import { type ClientHost, newClient } from '../api-clients/client-host.js';
import { withoutHistory } from '../api-clients/without-history.js';
import { passingCodes } from '../recipes/recipe-program.js';
import type { Violate } from '../run-report.js';
import { textOf } from '../words.js';
import { exponential, integerIn } from '../world/chance.js';
import type { RestoreNotes, WatchNote, WriteNote } from './notes.js';

/** The keys that programs write and watch. */
export const WRITES_PREFIX = 'writes/';
/** The key of the setting that programs follow. */
export const SETTING_KEY = 'settings/mark';

export interface ProgramDeps {
  readonly host: ClientHost;
  readonly nodes: readonly string[];
  readonly notes: RestoreNotes;
  /** The number of the history that runs now. */
  readonly history: () => number;
  /** False: the client sends no history id, like those of earlier versions. */
  readonly knowsHistory: boolean;
  readonly log: (what: string) => void;
  readonly violate: Violate;
}

/** The pause before a program repeats something that ended. */
const AGAIN_MS = 200;

export class Program {
  readonly name: string;
  readonly #deps: ProgramDeps;
  readonly #client: Client;
  #writes = 0;
  #watch: WatchNote | undefined;
  #config: Config<{ mark: string }> | undefined;
  /** The history in which the lease that the program holds was granted, at the latest. */
  #leaseHistory: number | undefined;
  #lastJobHistory: number | undefined;

  constructor(deps: ProgramDeps) {
    this.name = deps.host.name;
    this.#deps = deps;
    this.#client = newClient(deps.host, deps.nodes, deps.knowsHistory ? undefined : withoutHistory);
  }

  /** Writes a new key again and again, with this mean pause. */
  write(everyMs: number): void {
    this.#repeat(everyMs, () => this.#writeOne());
  }

  /** Keeps a watch, a setting, a lease and a queue worker, and takes turns with a lock. */
  follow(): void {
    const client = this.#client;
    const onError = (error: unknown): void => this.#failed(error);
    const jobs = client.queue<number>(this.name, { timeout: 2_000, attempts: 1_000 });
    this.#repeat(AGAIN_MS, () => this.#watchWrites());
    this.#repeat(AGAIN_MS, () => this.#holdLease());
    this.#repeat(AGAIN_MS, () => this.#holdLock());
    // Settings and workers must continue by themselves, so each is started once.
    this.#repeat(AGAIN_MS, async () => {
      this.#config ??= await client.config('settings/', { mark: '' });
    });
    this.#deps.host.processor.input(() => {
      jobs.work(({ value }) => (this.#lastJobHistory = value), { onError }).catch(onError);
    });
  }

  /** What of {@link follow} is not in the present history yet. `mark`: a key, and the setting, as written last. */
  behind(mark: string): string[] {
    const history = this.#deps.history();
    const isCurrent = {
      watch: this.#watch?.events.some(({ key }) => key === mark) === true,
      setting: this.#config?.values.mark === mark,
      lease: this.#leaseHistory === history,
      worker: this.#lastJobHistory === history,
    };
    return Object.entries(isCurrent).flatMap(([what, is]) => (is ? [] : [`the ${what} of ${this.name}`]));
  }

  async #writeOne(): Promise<void> {
    const { history, notes, knowsHistory, log } = this.#deps;
    this.#writes += 1;
    const key = `${WRITES_PREFIX}${this.name}-${this.#writes}`;
    const first = history();
    log(`writes ${key}`);
    const outcome = await this.#client.set(key, 'x').then(
      ({ revision }) => revision,
      (error: unknown): WriteNote['outcome'] => {
        this.#failed(error);
        return error instanceof ClientError && !error.mayHaveHappened ? 'refused' : 'unknown';
      },
    );
    log(`wrote ${key}: ${outcome}`);
    notes.writes.push({ key, outcome, first, last: history(), knowsHistory });
  }

  async #watchWrites(): Promise<void> {
    const { history, notes } = this.#deps;
    const first = history();
    const watch = this.#client.watch({ prefix: WRITES_PREFIX });
    const fromRevision = await watch.started();
    const note: WatchNote = { program: this.name, fromRevision, first, last: history(), events: [] };
    notes.watches.push(note);
    this.#watch = note;
    for await (const event of watch.events()) note.events.push({ key: event.keyText(), revision: event.revision });
  }

  /** The lease is so long that only the end of its history ends it. */
  async #holdLease(): Promise<void> {
    const first = this.#deps.history();
    const lease = await this.#client.lease({ ttl: '1h' });
    if (this.#deps.history() !== first) return lease.revoke();
    this.#leaseHistory = first;
    if (!lease.signal.aborted) await new Promise((resolve) => lease.signal.addEventListener('abort', resolve));
  }

  async #holdLock(): Promise<void> {
    const { history, notes, host } = this.#deps;
    const first = history();
    const lock = await this.#client.lock('one', { ttl: integerIn(host.random, 1_000, 3_000), wait: 3_000 });
    notes.tokens.push({ program: this.name, token: lock.token, first, last: history() });
    await this.#sleep(exponential(host.random, AGAIN_MS));
    await lock.release();
  }

  /** Until the process ends. */
  #repeat(everyMs: number, act: () => Promise<void>): void {
    const { processor, random } = this.#deps.host;
    const loop = async (): Promise<void> => {
      for (;;) {
        await act().catch((error: unknown) => this.#failed(error));
        await this.#sleep(exponential(random, everyMs));
      }
    };
    processor.input(() => void loop());
  }

  #failed(error: unknown): void {
    const { log, violate } = this.#deps;
    const code = error instanceof ClientError ? error.code : 'by a bug';
    log(`failed ${code}`);
    if (code !== 'HISTORY_CHANGED' && !passingCodes.has(code))
      violate('typed errors', `${this.name} was told ${textOf(error)}`);
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.#deps.host.processor.setTimer(ms, resolve));
  }
}
