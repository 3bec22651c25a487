/**
 * What `work` does beside its jobs, for queues whose workers use HTTP: it adds the ticks of repeating jobs, repairs
 * groups, and deletes leftovers. Starting that reads all schedules and groups, so it outlasts the request, for each
 * queue and user. It has that user's rights, and their name in the audit log.
 */
import { isTransient } from '@kvorum/client/internal/base/error-kinds.js';
import { GroupRepair } from '@kvorum/client/internal/recipes/queue/groups/group-repair.js';
import { Leftovers } from '@kvorum/client/internal/recipes/queue/managing/leftovers.js';
import { Ticker } from '@kvorum/client/internal/recipes/queue/repeating/ticker.js';
import { type Chore, keepRunning } from '@kvorum/client/internal/recipes/queue/running/worker.js';
import { pause } from '@kvorum/client/internal/recipes/recipe.js';
import type { Timer } from '../../env/env.js';
import type { Call } from '../../service/execute.js';
import type { Exchange } from './exchange.js';
import type { OpenQueue } from './open-queue.js';
import type { Requester } from './recipe-calls.js';
import { recipeDeps } from './recipe-deps.js';
import type { RouteDeps } from './route.js';

type ChoresDeps = Pick<RouteDeps, 'authorizer' | 'clock' | 'execute' | 'log' | 'random'>;

/** The chores of one queue and user. */
interface Chores {
  /** Of the latest request, because a token can end. */
  from: Pick<Call, 'caller' | 'origin'>;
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
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(node: ChoresDeps) {
    this.#node = node;
  }

  /** Never rejects. A take awaits it, so that a worker that asks only now and then finds the job of a tick. */
  keep(exchange: Exchange, queue: OpenQueue, waitMs: number): Promise<void> | undefined {
    if (this.#isStopped) return undefined;
    const { clock, authorizer } = this.#node;
    const { caller, keyspace, historyId, api, connection, audited } = exchange;
    const from: Chores['from'] = { caller, origin: { api, connection, audited } };
    const key = [authorizer.ownerOf(caller)?.id, keyspace, historyId, queue.deps.prefix.prefix(queue.prefix)].join('/');
    const known = this.#all.get(key);
    const chores = known ?? { from, endMs: 0, stop: new AbortController(), begun: Promise.withResolvers<void>() };
    chores.from = from;
    chores.endMs = Math.max(chores.endMs, clock.nowMs() + waitMs + LINGER_MS);
    this.#all.delete(key);
    this.#all.set(key, chores);
    if (known !== undefined) return chores.begun.promise;
    this.#timer ??= clock.setInterval(CHECK_MS, () => this.#endIf(({ endMs }) => endMs <= clock.nowMs()));
    if (this.#all.size > QUEUES_MAX) this.#endIf(() => this.#all.size > QUEUES_MAX);
    // The next request starts them again, and gets the same error.
    this.#run(chores, exchange, queue).catch(() => this.#endIf((each) => each === chores));
    return chores.begun.promise;
  }

  stop(): void {
    this.#isStopped = true;
    this.#endIf(() => true);
  }

  #endIf(isOver: (chores: Chores) => boolean): void {
    for (const [key, chores] of this.#all) {
      if (!isOver(chores)) continue;
      this.#all.delete(key);
      chores.stop.abort();
      chores.begun.resolve();
    }
    if (this.#all.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  async #run(chores: Chores, { keyspace, historyId }: Exchange, { name, prefix, deps: { prefix: keys } }: OpenQueue) {
    const { clock, execute, log, random } = this.#node;
    const { signal } = chores.stop;
    const requester: Requester = {
      clock,
      keyspace,
      historyId,
      isGone: false,
      execute: (operation, request, timeoutMs) =>
        execute(operation, request, { keyspace: keyspace ?? '', ...chores.from, timeoutMs, historyId }),
    };
    const deps = await recipeDeps(requester, { random, isDraining: false }, keys, { timeoutMs: undefined });
    const report = (error: unknown): void => {
      const { code, message }: Partial<Record<string, unknown>> = Object(error);
      if (code === 'HISTORY_CHANGED' || code === 'KEYSPACE_NOT_FOUND') this.#endIf((each) => each === chores);
      else if (!isTransient(error) && code !== 'NO_SPACE')
        log.warn('a repeating job or a group of a queue cannot go on', {
          keyspace,
          queue: name,
          cause: String(message),
        });
    };
    const [ticker, leftovers] = [new Ticker(deps, name), new Leftovers(deps)];
    const tick: Chore = () => ticker.run(signal, chores.begun.resolve).finally(chores.begun.resolve);
    const sweep: Chore = async () => {
      for (; !signal.aborted; await pause(deps, SWEEP_EVERY_MS, signal)) await leftovers.sweep(prefix, signal);
    };
    void pause(deps, CHECK_MS, chores.begun.promise).then(chores.begun.resolve);
    const repairing = new GroupRepair(deps, name).start(report);
    await Promise.all([tick, sweep].map((chore) => keepRunning(deps, chore, signal, report)));
    repairing.cancel();
  }
}
