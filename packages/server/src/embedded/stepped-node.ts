/** The node behind `testNode`: a server and its client, on the clocks of `test-time.ts`. */
import type { ClientDeps, CloseOptions, Duration } from '@kvorum/client';
import { checkOptions } from '@kvorum/client/internal/base/call-options-check.js';
import { ClientError, closedError } from '@kvorum/client/internal/base/errors.js';
import type { ResolvedClientOptions } from '@kvorum/client/internal/base/options.js';
import { Client } from '@kvorum/client/internal/client.js';
import { durationMs } from '@kvorum/client/internal/kv/call-options.js';
import { requireNode } from '@kvorum/client/internal/node/require-node.js';
import { readsOfTestNodes } from '@kvorum/client/internal/recipes/own-key.js';
import type { Hold } from '@kvorum/client/internal/recipes/queue/running/hold.js';
import { jobsOfTestNodes } from '@kvorum/client/internal/recipes/queue/running/test-jobs.js';
import { assert } from '@kvorum/core/base/assert.js';
import { recipeFolders, untaggedName } from '@kvorum/protocol/internal/recipe-keys.js';
import { clientClock, neverSuspended } from '../env/client-clock.js';
import type { Env } from '../env/env.js';
import { noProbe } from '../env/no-probe.js';
import { createRealClock, Turn } from '../env/real-clock.js';
import { createRealDisk } from '../env/real-disk.js';
import { createRealNetwork } from '../env/real-network.js';
import { createRealRandom } from '../env/real-random.js';
import { silentLog } from '../env/silent-log.js';
import { executeOf, gateOf, type Server } from '../node/server.js';
import { startServer } from '../node/start.js';
import { SYSTEM_SHARD } from '../registry/placement.js';
import type { ShardLoop } from '../shard/shard-loop.js';
import { ADDRESS, ownClientDeps, ownClientOptions } from './own-client.js';
import type { AdvanceOptions, TestNode } from './test-node.js';
import { TestTime, TICK_MS } from './test-time.js';

/** Below the 5 s after which Vitest and Jest fail a test, so that the error names the job. */
const JOBS_WAIT_MS = 4_000;
const JOBS_POLL_MS = 1;
const advanceNames: ReadonlySet<string> = new Set(['waitForJobs']);

/** @param clientAddress `off`, unless kvorum's own tests call HTTP routes */
export async function openTestNode(options: Parameters<typeof ownClientOptions>[0], clientAddress: string) {
  requireNode();
  const clientOptions = ownClientOptions(options);
  const time = new TestTime();
  const env: Env = {
    clock: time.node,
    random: createRealRandom(),
    // A single node in memory without a client port uses neither.
    disk: createRealDisk(),
    network: createRealNetwork(new Turn()),
    log: silentLog,
  };
  let loop: ShardLoop | undefined;
  const node = await startServer(
    { storage: 'memory', clientAddress, heartbeatMs: TICK_MS },
    { env, probe: noProbe, inspect: (opened) => (loop = opened) },
  );
  assert(loop !== undefined, 'the shards are open');
  await time.idle();
  const deps = {
    ...ownClientDeps({ execute: executeOf(node), gate: gateOf(node), info: node, env }),
    clock: clientClock(time.program),
    closeClock: clientClock(createRealClock(new Turn())),
    whyClosed: () => 'close() was called on this test node',
  };
  const stepped: TestNode = new SteppedNode({ node, loop, time }, deps, clientOptions);
  return { node: stepped, address: node.clientAddress };
}

interface Parts {
  readonly node: Server;
  readonly loop: ShardLoop;
  readonly time: TestTime;
}

class SteppedNode extends Client implements TestNode {
  readonly cluster: TestNode['cluster'];
  readonly #parts: Parts;
  readonly #deps: ClientDeps;
  /** Settles after the last `advance`. Calls that overlap run one after the other. */
  #advanced: Promise<unknown> = Promise.resolve();
  #isClosed = false;
  readonly #running = new Set<Hold>();
  readonly #ownKeyReads = new Set<() => unknown>();

  constructor(parts: Parts, deps: ClientDeps, options: ResolvedClientOptions) {
    super(deps, [ADDRESS], options, neverSuspended(parts.time.upkeep));
    this.#parts = parts;
    this.#deps = deps;
    jobsOfTestNodes.set(deps.clock, this.#running);
    readsOfTestNodes.set(deps.clock, this.#ownKeyReads);
    const { node, time } = parts;
    const { keyspaces } = node.cluster;
    this.cluster = {
      keyspaces: {
        create: (name, options) => time.finish(keyspaces.create(name, options)),
        list: () => time.finish(keyspaces.list()),
        drop: async (name, options) => {
          await time.finish(keyspaces.drop(name, options));
          // No keep-alive runs while the time stands still, so only a refused call ends the keyspace's leases.
          await Promise.allSettled([this.keyspace(name).leases()]);
          await time.idle();
        },
      },
    };
  }

  async advance(duration: Duration, options?: AdvanceOptions): Promise<void> {
    const ms = durationMs('duration', duration, 0);
    const jobsMs = jobsWaitMsOf(options);
    const advanced = this.#advanced.then(() => this.#advance(ms, jobsMs));
    this.#advanced = Promise.allSettled([advanced]);
    await advanced;
  }

  override async close(options?: CloseOptions): Promise<void> {
    this.#isClosed = true;
    await super.close(options);
    await this.#parts.node.close();
  }

  async #advance(ms: number, jobsMs: number | undefined): Promise<void> {
    const { loop, time } = this.#parts;
    await time.idle();
    for (const read of this.#ownKeyReads) read();
    await time.idle();
    if (jobsMs !== undefined) await this.#waitForJobs(jobsMs);
    let leftMs = ms;
    while (leftMs > 0 && !this.#isClosed) {
      const replicas = [...loop.all].filter((replica) => replica !== loop.shard(SYSTEM_SHARD));
      leftMs -= await time.step(leftMs, { replicas, keptLeases: this.keptLeases });
      if (jobsMs !== undefined) await this.#waitForJobs(jobsMs);
    }
    if (this.#isClosed) throw closedError(this.#deps);
  }

  /** Call it when idle. The job of a closed view has crashed, so it does not count. */
  async #waitForJobs(limitMs: number): Promise<void> {
    const realClock = createRealClock(new Turn());
    const endMs = realClock.nowMs() + limitMs;
    while (!this.#isClosed) {
      const hold = [...this.#running].find(({ isLost }) => !isLost);
      if (hold === undefined) return;
      if (realClock.nowMs() >= endMs) throw stillRunning(hold, limitMs);
      await new Promise<void>((resolve) => realClock.setTimer(JOBS_POLL_MS, resolve));
      await this.#parts.time.idle();
    }
  }
}

function jobsWaitMsOf(options: AdvanceOptions | undefined): number | undefined {
  // Programs may pass the index of `durations.map(advance)`.
  if (options === undefined || typeof options === 'number') return undefined;
  checkOptions(options, advanceNames);
  const { waitForJobs = false } = options;
  if (waitForJobs === false) return undefined;
  return waitForJobs === true ? JOBS_WAIT_MS : durationMs('waitForJobs', waitForJobs);
}

function stillRunning({ keys, claim, attempt }: Hold, limitMs: number): ClientError {
  const queue = untaggedName(claim.shared.prefix.slice(recipeFolders.queue.length, -1));
  const message = `advance() has waited ${limitMs} ms of real time, but job ${keys.id} of the queue ${queue} is still running, in attempt ${attempt}. Give waitForJobs a longer time, or leave it out if the job waits for the test or for the node's time`;
  return new ClientError('TIMEOUT', message);
}
