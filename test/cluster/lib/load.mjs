/**
 * Clients that run during a scenario, from the failover test: counters by compare-and-set, readers and a watch. At the
 * end, every counter is exact, no call has failed, the watch reported each write once, and the histories are
 * linearizable.
 */
import { setMaxListeners } from 'node:events';
import { connect } from '@kvorum/client';
import { History } from '../../failover/history.mjs';
import { Progress } from '../../failover/progress.mjs';
import { Readers } from '../../failover/readers.mjs';
import { verify } from '../../failover/verify.mjs';
import { WatchRecord } from '../../failover/watch-record.mjs';
import { Writers } from '../../failover/writers.mjs';

const READERS = 2;
/** The pause after each call. */
const PAUSES_MS = { writerMs: 5, readerMs: 10 };

export class Load {
  #run;
  #isOver = false;
  #working;
  #startedMs = performance.now();

  constructor(run) {
    this.#run = run;
    const { writers, readers, progress } = run;
    progress.raise(Number.POSITIVE_INFINITY);
    this.#working = Promise.all([
      writers.run(Number.POSITIVE_INFINITY),
      readers.run({ readers: READERS, pauseMs: run.pausesMs.readerMs, isOver: () => this.#isOver }),
    ]);
  }

  /** `target`: any address of the cluster. `options`: those of the client. */
  static async start({ target, options, problems, chance, signal, pausesMs = PAUSES_MS }) {
    setMaxListeners(0, signal);
    const client = await connect(target, options);
    const history = new History();
    const progress = new Progress();
    const writers = new Writers({ client, history, problems, progress, signal, pauseMs: pausesMs.writerMs });
    const readers = new Readers({ client, history, problems, chance, keys: writers.keys, signal });
    const watch = new WatchRecord({ client, problems });
    await watch.start();
    return new Load({ pausesMs, client, problems, history, progress, writers, readers, watch });
  }

  /** What `killLeader` of the failover test needs. */
  get parts() {
    return this.#run;
  }

  /** Resolves after this many more acknowledged increments. */
  more(count) {
    const { progress } = this.#run;
    return progress.reached(progress.done + count);
  }

  /** Stops the clients and checks everything they received. Resolves with the number of increments and the time. */
  async finish() {
    const { writers, client } = this.#run;
    this.#isOver = true;
    writers.stop();
    await this.#working;
    const seconds = (performance.now() - this.#startedMs) / 1000;
    await verify(this.#run);
    await client.close();
    return { increments: writers.acknowledged.size, retries: client.stats().retries, seconds };
  }

  /** Stops them without checks, after a failure. */
  async abandon() {
    this.#isOver = true;
    this.#run.writers.stop();
    await this.#run.client.close();
  }
}
