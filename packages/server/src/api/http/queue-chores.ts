/**
 * What `work` does beside its jobs, for queues whose workers use HTTP: it adds the ticks of repeating jobs, repairs
 * groups, and deletes leftovers. Starting that reads all schedules and groups, so it outlasts the request, for each
 * queue and credential. It has that credential's rights, and its user's name in the audit log.
 */
import { isTransient } from '@kvorum/client/internal/base/error-kinds.js';
import { GroupRepair } from '@kvorum/client/internal/recipes/queue/groups/group-repair.js';
import { Leftovers } from '@kvorum/client/internal/recipes/queue/managing/leftovers.js';
import { Ticker } from '@kvorum/client/internal/recipes/queue/repeating/ticker.js';
import { type Chore, keepRunning } from '@kvorum/client/internal/recipes/queue/running/worker.js';
import { pause } from '@kvorum/client/internal/recipes/recipe.js';
import type { Exchange } from './exchange.js';
import type { OpenQueue } from './open-queue.js';
import type { Requester } from './recipe-calls.js';
import { recipeDeps } from './recipe-deps.js';
import type { RouteDeps } from './route.js';

type ChoresDeps = Pick<RouteDeps, 'clock' | 'execute' | 'log' | 'random'>;

/** The chores of one queue and credential. */
interface Chores {
  endMs: number;
  readonly stop: AbortController;
  /** Resolves when the ticks that were due have their jobs, or after a short time. */
  readonly begun: PromiseWithResolvers<void>;
}

/** How long chores go on after a take or an extend. */
const LINGER_MS = 30_000;
const CHECK_MS = 1_000;
const SWEEP_EVERY_MS = 60_000;
/** Each takes a watch. Beyond this number, the one that was unused for the longest time ends. */
const QUEUES_MAX = 2_000;

export class QueueChores {
  readonly #node: ChoresDeps;
  /** The most recently used last. */
  readonly #all = new Map<string, Chores>();
  #isStopped = false;

  constructor(node: ChoresDeps) {
    this.#node = node;
  }

  /** Never rejects. A take awaits it, so that a worker that asks only now and then finds the job of a tick. */
  keep(exchange: Exchange, queue: OpenQueue, waitMs: number): Promise<void> | undefined {
    if (this.#isStopped) return undefined;
    const key = JSON.stringify([exchange.caller, exchange.historyId, queue.key]);
    const chores = this.#all.get(key) ?? this.#start(key, exchange, queue);
    chores.endMs = Math.max(chores.endMs, this.#node.clock.nowMs() + waitMs + LINGER_MS);
    this.#all.delete(key);
    this.#all.set(key, chores);
    if (this.#all.size > QUEUES_MAX) this.#all.values().next().value?.stop.abort();
    return chores.begun.promise;
  }

  stop(): void {
    this.#isStopped = true;
    for (const { stop } of this.#all.values()) stop.abort();
  }

  #start(key: string, exchange: Exchange, queue: OpenQueue): Chores {
    const { clock } = this.#node;
    const chores: Chores = { endMs: 0, stop: new AbortController(), begun: Promise.withResolvers() };
    const timer = clock.setInterval(CHECK_MS, () => {
      chores.begun.resolve();
      if (chores.endMs <= clock.nowMs()) chores.stop.abort();
    });
    chores.stop.signal.addEventListener('abort', () => {
      this.#all.delete(key);
      timer.cancel();
      chores.begun.resolve();
    });
    // The next request starts them again, and gets the same error.
    this.#run(chores, exchange, queue).catch(() => chores.stop.abort());
    return chores;
  }

  async #run(chores: Chores, exchange: Exchange, { name, prefix, deps: { prefix: keys } }: OpenQueue): Promise<void> {
    const { keyspace, caller, historyId, api, connection, audited } = exchange;
    const call = { keyspace: keyspace ?? '', caller, historyId, origin: { api, connection, audited } } as const;
    const { clock, execute, log, random } = this.#node;
    const { signal } = chores.stop;
    const requester: Requester = {
      clock,
      keyspace,
      historyId,
      isGone: false,
      execute: (operation, request, timeoutMs) => execute(operation, request, { ...call, timeoutMs }),
    };
    const deps = await recipeDeps(requester, { random, isDraining: false }, keys, { timeoutMs: undefined });
    const report = (error: unknown): void => {
      const { code, message: cause }: Partial<Record<string, string>> = Object(error);
      if (code === 'HISTORY_CHANGED' || code === 'KEYSPACE_NOT_FOUND') chores.stop.abort();
      else if (!isTransient(error) && code !== 'NO_SPACE')
        log.warn('a repeating job or a group of a queue cannot go on', { keyspace, queue: name, cause });
    };
    const [ticker, leftovers] = [new Ticker(deps, name), new Leftovers(deps)];
    const tick: Chore = () => ticker.run(signal, chores.begun.resolve).finally(chores.begun.resolve);
    const sweep: Chore = async () => {
      for (; !signal.aborted; await pause(deps, SWEEP_EVERY_MS, signal)) await leftovers.sweep(prefix, signal);
    };
    const repairing = new GroupRepair(deps, name).start(report);
    await Promise.all([tick, sweep].map((chore) => keepRunning(deps, chore, signal, report)));
    repairing.cancel();
  }
}
