/**
 * One of three small nodes fails for minutes, while a queue is worked off. The live data stays small, but each job
 * leaves history. So the two other nodes fill up if they keep that for the failed one.
 */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { hasReturned } from '../../failover/killer.mjs';
import { requireSoon } from '../../lib/until.mjs';
import { seconds } from '../lib/words.mjs';
import { MIB, SmallNodes } from '../room/small-nodes.mjs';

const DISK_BYTES = 1024 * MIB;
/** Each key of a job has this name in it. Long keys fill the memory with few jobs, and so with little CPU. */
const QUEUE = 'jobs-'.repeat(1600);
const PAYLOAD = 'x'.repeat(30_000);
const JOBS_PER_SECOND = 40;
const BACKLOG_MAX = 200;
/** The share of the planned jobs that must be done while the node is away. */
const DONE_SHARE_MIN = 0.75;
const WARM_UP_MS = 20_000;
/** The node needs a copy of the shard, with all the history that the others have kept. */
const CATCH_UP_MS = 120_000;
const DRAIN_MS = 30_000;

export const failedNodes = [
  scenarioOf({
    name: 'dead-node',
    about: 'the leader is killed, and stays away while jobs are worked off',
    victimOf: (_lab, leader) => leader,
    fail: ({ node }) => node.kill(),
    repair: async ({ node }) => assert.ok(await node.start(), 'the node starts again'),
  }),
  scenarioOf({
    name: 'hung-disk',
    about: 'the disk of a follower hangs while jobs are worked off',
    victimOf: (lab, leader) => lab.chance.pick(lab.cluster.ids.filter((id) => id !== leader)),
    fail: ({ nodes, node }) => nodes.hangDisk(node.id),
    async repair({ lab, nodes, node }) {
      const status = (await lab.cluster.statuses()).get(node.id);
      assert.match(JSON.stringify(status), /the disk hangs/);
      nodes.repairDisk(node.id);
    },
  }),
];

function scenarioOf({ name, about, victimOf, fail, repair }) {
  return {
    name,
    about,
    needs: ['network'],
    limitMs: ({ awaySeconds }) => 300_000 + 1000 * awaySeconds,
    async run(lab, _, { awaySeconds }) {
      const nodes = new SmallNodes(lab);
      await nodes.start({ diskBytes: DISK_BYTES });
      const jobs = new Jobs(lab, nodes, await lab.client());
      await jobs.addFor(WARM_UP_MS, { on: nodes.ids, phase: 'before the failure' });

      const node = lab.node(victimOf(lab, await lab.leader()));
      const on = nodes.ids.filter((id) => id !== node.id);
      await fail({ nodes, node });
      const done = await jobs.addFor(1000 * awaySeconds, { on, phase: 'after the failure' });
      const planned = JOBS_PER_SECOND * awaySeconds;
      const work = `${done} of ${planned} jobs in ${awaySeconds} s, at most ${seconds(jobs.longestGapMs)} apart`;
      assert.ok(done >= DONE_SHARE_MIN * planned, `only ${work}; ${nodes.describePeak()}`);

      const repairedMs = performance.now();
      let catchUpMs;
      const comeBack = async () => {
        await repair({ lab, nodes, node });
        assert.ok(
          await hasReturned(lab.cluster, node.id, CATCH_UP_MS),
          `node ${node.id} has not caught up, after ${work}`,
        );
        catchUpMs = performance.now() - repairedMs;
      };
      await Promise.all([comeBack(), jobs.addWhile(() => catchUpMs === undefined, { on, phase: 'after the repair' })]);
      await jobs.addFor(WARM_UP_MS, { on: nodes.ids, phase: 'after the return' });
      await jobs.finish();
      await lab.requireEqualReplicas();
      return `${work}, none refused; the node caught up in ${seconds(catchUpMs)}; ${nodes.describePeak()}`;
    },
  };
}

/** A producer and a worker. The first error of either fails the scenario. */
class Jobs {
  /** The longest time between two jobs. It tells a stall from a slow machine. */
  longestGapMs = 0;
  #lastDoneMs;
  #lab;
  #nodes;
  #queue;
  #added = 0;
  #done = new Set();
  #error;
  #stop = new AbortController();
  #working;

  constructor(lab, nodes, client) {
    this.#lab = lab;
    this.#nodes = nodes;
    this.#queue = client.queue(QUEUE);
    const run = ({ value }) => {
      if (this.#done.has(value.number)) lab.problems.report('doubled', `job ${value.number} has run twice`);
      this.#done.add(value.number);
      const nowMs = performance.now();
      this.longestGapMs = Math.max(this.longestGapMs, nowMs - (this.#lastDoneMs ?? nowMs));
      this.#lastDoneMs = nowMs;
    };
    const options = { concurrency: JOBS_PER_SECOND, signal: this.#stop.signal, onError: this.#noteError };
    this.#working = this.#queue.work(run, options).catch(this.#noteError);
  }

  /** Resolves with the number of jobs that were done in this time. */
  async addFor(ms, options) {
    const [endMs, doneBefore] = [performance.now() + ms, this.#done.size];
    await this.addWhile(() => performance.now() < endMs, options);
    return this.#done.size - doneBefore;
  }

  /** Each second, adds jobs unless the backlog is full, and measures the nodes `on`. */
  async addWhile(goesOn, { on, phase }) {
    const beganMs = performance.now();
    while (goesOn()) {
      const pause = sleep(1000, undefined, { signal: this.#lab.signal });
      await Promise.all([pause, this.#add().catch(this.#noteError), ...on.map((id) => this.#nodes.measure(id))]);
      const when = `${seconds(performance.now() - beganMs)} ${phase}`;
      assert.ok(this.#error === undefined, `${this.#error}, ${when}; ${this.#nodes.describePeak()}`);
    }
  }

  async finish() {
    await requireSoon(() => this.#done.size === this.#added, 'the last jobs', { timeoutMs: DRAIN_MS });
    this.#stop.abort();
    await this.#working;
    assert.ok(this.#error === undefined, this.#error);
    assert.deepEqual(await this.#queue.counts(), { waiting: 0, delayed: 0, active: 0, dead: 0 });
  }

  async #add() {
    const length = Math.min(JOBS_PER_SECOND, BACKLOG_MAX - (this.#added - this.#done.size));
    const values = Array.from({ length }, (_, at) => ({ number: this.#added + at, payload: PAYLOAD }));
    this.#added += length;
    await this.#queue.addMany(values);
  }

  #noteError = (error) => {
    this.#error ??= `${error.code}: ${error.message.replaceAll(QUEUE, 'QUEUE')}`;
  };
}
