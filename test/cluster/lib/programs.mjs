/**
 * Programs that use every call of their client again and again, each with a client of any version. No call may fail,
 * no lease or watch may end, and every result is checked.
 */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../lib/until.mjs';

const PAUSE_MS = 10;
const WAIT_MS = 60_000;

/**
 * Each sets itself up, and resolves with the function for one round. Rounds are numbered from 1. `shared` is the same
 * object for all programs that are added together.
 */
const ACTIVITIES = {
  async writes({ client, name }) {
    const key = `${name}/writes`;
    let ifModRevision;
    return async (round) => {
      const written = await client.set(key, `${round}`, round === 1 ? { ifAbsent: true } : { ifModRevision });
      ifModRevision = written.revision;
      assert.equal(written.version, round);
      assert.equal((await client.get(key)).text(), `${round}`);
    };
  },
  async manyKeys({ client, name }) {
    const keys = Array.from({ length: 20 }, (_, at) => `${name}/many/{${at % 2}}${at}`);
    return async (round) => {
      await client.setMany(keys.map((key) => [key, `${round}`]));
      const rows = await client.getMany(keys);
      assert.deepEqual(new Set(rows.map((row) => `${row.text()} ${row.version}`)), new Set([`${round} ${round}`]));
    };
  },
  async lists({ client, name }) {
    const prefix = `${name}/lists/`;
    return async (round) => {
      await client.set(`${prefix}${round}`, 'x');
      assert.equal((await client.delete(`${prefix}${round - 1}`)).deleted, round > 1);
      const keys = [];
      for await (const { key } of client.list({ prefix })) keys.push(Buffer.from(key).toString());
      assert.deepEqual(keys, [`${prefix}${round}`]);
    };
  },
  async watches({ client, name }) {
    const key = `${name}/watches`;
    const watch = client.watch({ key });
    await watch.started();
    const batches = watch[Symbol.asyncIterator]();
    return async (round) => {
      const { revision } = await client.set(key, `${round}`);
      const { events } = (await batches.next()).value;
      assert.deepEqual(
        events.map(({ kv }) => [kv.modRevision, kv.text()]),
        [[revision, `${round}`]],
      );
    };
  },
  async transactions({ client, name }) {
    const key = `${name}/transactions`;
    return async (round) => {
      const txn = client.txn().if(key, 'version', '=', round - 1);
      assert.ok((await txn.set(key, 'x', { ttl: '1h' }).commit()).succeeded);
      assert.equal((await client.increment(`${name}/counter`)).value, round);
    };
  },
  async leases({ client, name, ttl }) {
    const leaseFor = (key) => client.lease({ ttl, key });
    const lasting = await leaseFor(`${name}/registered`);
    await client.set(`${name}/registered`, 'x', { lease: lasting });
    const key = `${name}/leases`;
    return async () => {
      lasting.signal.throwIfAborted();
      assert.ok(await client.get(`${name}/registered`), 'the key of the lasting lease');
      const lease = await leaseFor(key);
      await client.set(key, 'x', { lease });
      await lease.revoke();
      assert.equal(await client.get(key), undefined);
    };
  },
  async locks({ client, name, shared, ttl }) {
    const hold = async (lock) => {
      assert.equal(shared.holder, undefined, 'another holder');
      assert.ok(lock.token > (shared.token ?? 0), 'tokens grow');
      Object.assign(shared, { holder: name, token: lock.token });
      await lock.guard(client.txn()).set('{shared}/guarded', name).commit();
      lock.signal.throwIfAborted();
      shared.holder = undefined;
    };
    return () => client.withLock('{shared}', hold, { ttl });
  },
  async settings({ client, name }) {
    const config = await client.config(`{${name}}/settings/`, { round: 0 });
    return async (round) => {
      await client.set(`{${name}}/settings/round`, `${round}`);
      assert.ok(await until(WAIT_MS, () => config.values.round === round || undefined), 'the setting follows');
    };
  },
  async jobs({ client, name }) {
    const queue = client.queue(name);
    return async (round) => {
      await queue.add(round);
      const job = await queue.take();
      assert.equal(job.value, round);
      await job.done();
    };
  },
};

export class Programs {
  /** Finished rounds, by program and activity. */
  #rounds = new Map();
  #loops = [];
  #isOver = false;
  #problems;
  #pauseMs;
  #ttl;

  constructor(problems, pauseMs, ttl) {
    this.#ttl = ttl;
    this.#pauseMs = pauseMs;
    this.#problems = problems;
  }

  /** `clients`: by the name of the program. `pauseMs` is between two rounds, and `ttl` that of leases and locks. */
  static async start(clients, problems, { pauseMs = PAUSE_MS, ttl = '10s' } = {}) {
    const programs = new Programs(problems, pauseMs, ttl);
    await programs.add(clients);
    return programs;
  }

  /** Starts further programs, with the activities of these names. */
  async add(clients, activities = Object.keys(ACTIVITIES)) {
    const shared = {};
    for (const [name, client] of Object.entries(clients)) {
      for (const activity of activities) {
        const run = await ACTIVITIES[activity]({ client, name, shared, ttl: this.#ttl });
        this.#loops.push(this.#repeat(`${activity} of ${name}`, run));
      }
    }
  }

  /** Resolves when every activity of every program has finished this many more rounds. */
  async more(count) {
    const before = new Map(this.#rounds);
    const behind = () => [...before.keys()].filter((what) => this.#rounds.get(what) < before.get(what) + count);
    await until(WAIT_MS, () => behind().length === 0 || !this.#problems.isClean || undefined);
    assert.ok(this.#problems.isClean, 'the scenario ends at its first problem');
    assert.ok(behind().length === 0, `no progress in ${behind().join(', ')}`);
  }

  /** Resolves with the number of all rounds, when the last has ended. */
  async finish() {
    this.#isOver = true;
    await Promise.all(this.#loops);
    return [...this.#rounds.values()].reduce((sum, rounds) => sum + rounds, 0);
  }

  async #repeat(what, run) {
    try {
      for (let round = 1; !this.#isOver; round += 1) {
        this.#rounds.set(what, round - 1);
        await run(round);
        await sleep(this.#pauseMs);
      }
    } catch (error) {
      this.#problems.report('call', `${what}: ${error.code} ${error.message}`);
    }
  }
}
