/** The package `kvorum/testing`: a real node in memory for the tests of applications, whose time the test moves. */
import type { ClientClock, ClientDeps, ClientOptions, CloseOptions, Duration, Kv } from '@kvorum/client';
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
import { clientClock } from '../env/client-clock.js';
import type { Clock, Env } from '../env/env.js';
import { noProbe } from '../env/no-probe.js';
import { createRealClock, Turn } from '../env/real-clock.js';
import { createRealDisk } from '../env/real-disk.js';
import { createRealNetwork } from '../env/real-network.js';
import { createRealRandom } from '../env/real-random.js';
import { silentLog } from '../env/silent-log.js';
import type { KeyspaceService } from '../membership/keyspace-service.js';
import { executeOf, type Server } from '../node/server.js';
import { startServer } from '../node/start.js';
import { SYSTEM_SHARD } from '../registry/placement.js';
import type { ShardLoop } from '../shard/shard-loop.js';
import { ADDRESS, ownClientDeps, ownClientOptions } from './own-client.js';
import { TestTime, TICK_MS } from './test-time.js';

/** A `Kv` whose time stands still between calls of `advance`. */
export interface TestNode extends Kv {
  /** As on a node from `startNode`. These calls need no `advance`, and take none of the node's time. */
  readonly cluster: { readonly keyspaces: Pick<KeyspaceService, 'create' | 'drop' | 'list'> };
  /**
   * Moves the time of all keyspaces forward. Resolves when everything that was due has happened, in order: keys have
   * expired, waits have ended, and workers have run their jobs as far as these wait only for this node. Held locks and
   * kept leases stay. `advance(0)` only waits for that work.
   */
  advance(duration: Duration, options?: AdvanceOptions): Promise<void>;
}

/** The options of a test node's `advance`. */
export interface AdvanceOptions {
  /**
   * For jobs of `work` that await real I/O or timers: waits until none is running, before each step of the clock and at
   * the end. The duration limits each such wait in real time; true means 4 s. After it, `advance` rejects with TIMEOUT.
   */
  readonly waitForJobs?: boolean | Duration | undefined;
}

/** Below the 5 s after which Vitest and Jest fail a test, so that the error names the job. */
const JOBS_WAIT_MS = 4_000;
const JOBS_POLL_MS = 1;
const advanceNames: ReadonlySet<string> = new Set(['waitForJobs']);

/**
 * Starts an empty node in memory. It opens no port and no file, and does not keep the process alive.
 * @example
 * await using kv = await testNode();
 * await kv.set('code', '1234', { ttl: '1m' });
 * await kv.advance('2m');
 * assert.equal(await kv.get('code'), undefined);
 */
export async function testNode(options: Pick<ClientOptions, 'strictJson' | 'spans'> = {}): Promise<TestNode> {
  return (await openTestNode(options, 'off')).node;
}

/** For kvorum's own tests, which can also give it a client port. */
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
    ...ownClientDeps({ execute: executeOf(node), info: node, env }),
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

/** Without a wall clock, the client does not check four times a second whether the machine was suspended. */
function neverSuspended(clock: Clock): ClientClock {
  return { nowMs: () => clock.nowMs(), schedule: (delayMs, run) => clock.setTimer(delayMs, run) };
}
