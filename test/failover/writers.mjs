/** Writers that increment counters by compare-and-set: each has its own counter, and all share one. */
import { setTimeout as sleep } from 'node:timers/promises';

const WRITERS = 8;
/** Every tenth increment is of the shared counter. */
const SHARED_EVERY = 10;
const SHARED_KEY = 'shared';

export class Writers {
  /** The final value of each counter. */
  expected;
  /** Acknowledged writes, as `KEY=NUMBER`, by revision. */
  acknowledged = new Map();
  /** The newest acknowledged revision. */
  lastRevision = 0;
  /** Called for each acknowledged increment with the writer, the start time and the newest revision. */
  onIncrement = () => undefined;
  #client;
  #history;
  #problems;
  #progress;
  #signal;
  #underWay = 0;
  #isStopping = false;
  #pauseMs;
  /** Each writer's counter, as it left it. */
  #own = Array.from({ length: WRITERS }, (_, writer) => ({
    key: ownKey(writer),
    number: undefined,
    revision: undefined,
  }));

  /** `pauseMs`: the pause of each writer between its increments. */
  constructor({ client, history, problems, progress, signal, pauseMs = 0 }) {
    this.#pauseMs = pauseMs;
    this.#client = client;
    this.#history = history;
    this.#problems = problems;
    this.#progress = progress;
    this.#signal = signal;
    this.expected = new Map(this.keys.map((key) => [key, 0]));
  }

  get keys() {
    return [...this.#own.map(({ key }) => key), SHARED_KEY];
  }

  get count() {
    return WRITERS;
  }

  /** Resolves after `total` increments by all writers together, or when the run is over. */
  async run(total) {
    await Promise.all(Array.from({ length: WRITERS }, (_, writer) => this.#write(writer, total)));
  }

  /** Starts no more increments; `run` resolves when the active ones have their outcome. */
  stop() {
    this.#isStopping = true;
  }

  async #write(writer, total) {
    const own = this.#own[writer];
    for (let turn = writer; this.#progress.done + this.#underWay < total; turn += 1) {
      await this.#progress.mayGoOn(() => this.#underWay);
      if (this.#isStopping || this.#signal.aborted || this.#progress.done + this.#underWay >= total) return;
      const startedMs = performance.now();
      this.#underWay += 1;
      const isDone = turn % SHARED_EVERY === 0 ? await this.#countShared(writer) : await this.#countOwn(writer, own);
      this.#underWay -= 1;
      if (!isDone) return;
      this.#progress.count();
      this.onIncrement(writer, startedMs, this.lastRevision);
      if (this.#pauseMs > 0) await sleep(this.#pauseMs);
    }
  }

  /** Nobody else writes this counter, so a conflict means that one of the writer's own writes happened twice. */
  async #countOwn(writer, own) {
    const result = await this.#compareAndSet(writer, own);
    if (result === 'conflict') {
      this.#problems.report(
        'doubled write',
        `${own.key}: ${own.number} was not there any more, though nobody else writes it`,
      );
      return false;
    }
    return result === 'done';
  }

  async #countShared(writer) {
    for (;;) {
      const read = await this.#read(writer, SHARED_KEY);
      if (read === undefined) return false;
      const result = await this.#compareAndSet(writer, { key: SHARED_KEY, ...read });
      if (result !== 'conflict') return result === 'done';
    }
  }

  async #compareAndSet(writer, counter) {
    const { key, number, revision } = counter;
    const next = (number ?? 0) + 1;
    const condition = revision === undefined ? { ifAbsent: true } : { ifModRevision: revision };
    const answered = this.#history.begin(writer, key, 'cas', [number, next]);
    try {
      const result = await this.#client.set(key, String(next), { ...condition, signal: this.#signal });
      answered('ok');
      if (result.version !== next) this.#problems.report('version', `${key}: ${next} has version ${result.version}`);
      this.lastRevision = Math.max(this.lastRevision, result.revision);
      this.acknowledged.set(result.revision, `${key}=${next}`);
      this.expected.set(key, this.expected.get(key) + 1);
      Object.assign(counter, { number: next, revision: result.revision });
      return 'done';
    } catch (error) {
      answered(error.mayHaveHappened === false ? 'fail' : 'info');
      if (error.code === 'CONDITION_FAILED') return 'conflict';
      this.#failed(`set ${key}`, error);
      return 'failed';
    }
  }

  async #read(writer, key) {
    const answered = this.#history.begin(writer, key, 'read');
    try {
      const found = await this.#client.get(key, { signal: this.#signal });
      const number = found === undefined ? undefined : Number(found.text());
      answered('ok', number);
      return { number, revision: found?.modRevision };
    } catch (error) {
      answered('info');
      this.#failed(`get ${key}`, error);
      return undefined;
    }
  }

  #failed(what, error) {
    if (this.#signal.aborted) return;
    const { code, mayHaveHappened, message } = error;
    this.#problems.report(
      'error that reached the caller',
      `${what}: ${code}, mayHaveHappened ${mayHaveHappened}: ${message}`,
    );
  }
}

function ownKey(writer) {
  return `counter-${writer}`;
}
