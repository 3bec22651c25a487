/** Jobs that fill memory or a quota while no worker runs. Workers that start only then must end every one. */
import type { Job, Kv } from '@kvorum/client';
import { chance, integerIn, pick } from '../world/chance.js';
import type { Filling } from './filling.js';

export const QUEUES = 'queues/';
const RETRY_SHARE = 0.05;
/** Workers may wait this long for room, for example until a compaction. */
const STANDSTILL_MS_MAX = 60_000;

export interface BacklogShape {
  /** The name is in each key of the queue, so a long one fills the memory with few jobs. */
  readonly nameBytes: number;
  readonly valueBytes: number;
  /** Of one step. */
  readonly jobs: number;
  /** The share of the jobs that become dead letters. */
  readonly failing: number;
}

export class Backlog {
  readonly #added = new Set<string>();
  readonly #done = new Set<string>();
  readonly #filling: Filling;
  readonly #shape: BacklogShape;

  constructor(filling: Filling, shape: BacklogShape) {
    this.#filling = filling;
    this.#shape = shape;
  }

  /** Resolves with the codes of its writes. */
  readonly step = (): Promise<string[]> => Promise.all(Array.from({ length: this.#shape.jobs }, () => this.#add()));

  /** Ends the run unless each job gets done, or becomes a dead letter. */
  async work(): Promise<void> {
    const filling = this.#filling;
    const { counts, random, script, signals } = filling.deps;
    const stop = new AbortController();
    const onError = (error: unknown): void => void filling.failed('work', error);
    const options = { concurrency: pick(random, [4, 16, 32]), signal: stop.signal, onError };
    filling.restartProgram();
    const working = filling.call('work', (kv) => this.#queue(kv).work((job) => this.#attempt(job), options));
    for (let fewest = Number.POSITIVE_INFINITY; fewest > 0;) {
      const standstill = async (): Promise<string | undefined> => {
        const { value, problem } = await filling.call('count', (kv) => this.#queue(kv).counts());
        if (value === undefined) return problem;
        const left = value.waiting + value.delayed + value.active;
        if (left >= fewest) return `the workers end no more jobs: ${JSON.stringify(value)}`;
        fewest = left;
        return undefined;
      };
      await filling.sleep(1_000);
      await signals.reach('workers empty the queue', standstill, STANDSTILL_MS_MAX);
    }
    filling.host.processor.input(() => stop.abort());
    await working;
    const letters = await filling.repeat('shards serve', 'read dead letters', (kv) => this.#queue(kv).deadLetters());
    const dead = new Set(letters.map(({ id }) => id));
    const lost = [...this.#added].find((id) => !this.#done.has(id) && !dead.has(id));
    if (lost !== undefined) script.end('no job lost', `job ${lost} is neither done nor a dead letter`);
    counts.add('jobs of backlogs', this.#added.size);
    counts.add('dead letters of backlogs', dead.size);
  }

  #queue(kv: Kv) {
    const name = '{q}'.padEnd(this.#shape.nameBytes, '.');
    return kv.queue<string>(name, { timeout: 5_000, attempts: 1_000, backoff: 100 });
  }

  async #add(): Promise<string> {
    const job = 'j'.repeat(this.#shape.valueBytes);
    const { code, value } = await this.#filling.call('add', (kv) => this.#queue(kv).add(job));
    if (value !== undefined) this.#added.add(value);
    return code;
  }

  async #attempt(job: Job<string>): Promise<void> {
    const { name, random } = this.#filling.host;
    this.#filling.deps.cluster.log.add(name, `took ${job.id}, attempt ${job.attempt}`);
    if (chance(random, RETRY_SHARE)) return job.retry({ delay: pick(random, [0, 200]) });
    if (chance(random, this.#shape.failing)) return job.bury('e'.repeat(integerIn(random, 1, 2_000)));
    this.#done.add(job.id);
  }
}
