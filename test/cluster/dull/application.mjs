/**
 * A program that runs through all phases, on one client with default options. It holds a lock, and has a watch, a
 * mirror and a worker. Each step writes a key, reads it, and adds a job.
 */
import assert from 'node:assert/strict';
import { until } from '../../lib/until.mjs';

const ARRIVAL_MS = 30_000;

export class Application {
  #kv;
  #report;
  #lock;
  #mirror;
  #queue;
  #end = new AbortController();
  #tasks = [];
  #steps = 0;
  /** The steps since the last check: those that were written, watched, and done by the worker. */
  #written = [];
  #watched = [];
  #worked = [];

  /** `report(text)` is called for each failure. */
  constructor(kv, report) {
    this.#kv = kv;
    this.#report = report;
    this.#queue = kv.queue('jobs');
  }

  async start() {
    const { signal } = this.#end;
    const failed = (part) => (error) => signal.aborted || this.#report(`${part}: ${error.message}`);
    this.#lock = await this.#kv.lock('report');
    this.#mirror = await this.#kv.mirror('steps/');
    const watch = this.#kv.watch({ prefix: 'steps/', signal });
    await watch.started();
    const follow = async () => {
      for await (const { kv } of watch.events()) this.#watched.push(kv.json());
    };
    const work = ({ value }) => void this.#worked.push(value);
    this.#tasks = [
      follow().catch(failed('the watch')),
      this.#queue.work(work, { signal, onError: failed('the worker') }).catch(failed('the worker')),
    ];
  }

  async step() {
    this.#steps += 1;
    const step = this.#steps;
    const write = async () => {
      const { value } = await this.#kv.increment(`steps/${step}`, { by: step });
      assert.equal(value, step, 'a write happens once');
      assert.equal((await this.#kv.get(`steps/${step}`))?.json(), step, 'a read has the last write');
    };
    this.#written.push(step);
    await Promise.all([write(), this.#queue.add(step)]);
  }

  /** Each step since the last check has arrived everywhere once, and the lock is still held. Call it between steps. */
  async check() {
    const written = this.#written.splice(0);
    const counts = () => [this.#watched, this.#worked, this.#mirrored(written)].map(({ length }) => length);
    await until(ARRIVAL_MS, () => Math.min(...counts()) >= written.length || undefined);
    const seen = { watch: this.#watched.splice(0), worker: this.#worked.splice(0), mirror: this.#mirrored(written) };
    for (const [part, steps] of Object.entries(seen)) {
      const sorted = steps.sort((a, b) => a - b).join();
      if (sorted !== written.join()) this.#report(`the ${part} has the steps ${sorted}, not ${written.join()}`);
    }
    if (this.#lock.signal.aborted) {
      this.#report(`the lock is lost: ${this.#lock.signal.reason.message}`);
      // So that the next phase is judged by itself.
      this.#lock = await this.#kv.lock('report');
    }
    assert.ok((await this.#lock.guard(this.#kv.txn()).commit()).succeeded, 'the cluster knows the lock');
  }

  async stop() {
    this.#end.abort();
    this.#mirror?.close();
    await Promise.all(this.#tasks);
  }

  #mirrored(steps) {
    return steps.filter((step) => this.#mirror.json.get(`steps/${step}`)?.value === step);
  }
}
