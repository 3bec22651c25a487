/**
 * Reads the queues that the option `queueMetrics` names, in rounds. A scrape shows the last round, and reads nothing.
 *
 * Only the leader of shard 0 reports, so that each queue counts once. A leader that is cut off steps down by itself.
 * Prometheus keeps its figures until the next scrape, so its successor waits for that before it begins.
 */
import type { Clock, Log } from '../env/env.js';
import type { QueueFigures, QueueMetrics, QueueSource, SourceMetrics } from '../env/node-metrics.js';
import { parseQueueSource } from '../options/list-kinds.js';
import { SYSTEM_SHARD } from '../registry/placement.js';
import type { ShardLoop } from '../shard/shard-loop.js';
import { findQueues, type GroupPass, type QueueReadDeps, readQueue } from './queue-reads.js';

export const REPORTED_QUEUES_MAX = 100;
/** Each scrape has the name six times. */
export const NAME_LENGTH_MAX = 1_000;
export const ROUND_MS = 15_000;
/** Longer than the usual time between two scrapes. */
export const TAKEOVER_MS = 20_000;
/** A process that was suspended for longer may have a successor, and not know it yet. */
const SUSPENDED_MS = 15_000;
const FIGURES_AGE_MS_MAX = 60_000;
/** A queue without keys reads 0 for this long. Then its place is free. */
export const EMPTY_MS = 300_000;

export interface QueueReporterDeps extends QueueReadDeps {
  readonly clock: Clock;
  readonly log: Log;
  readonly loop: Pick<ShardLoop, 'shard'>;
}

interface Source extends QueueSource {
  /** The queues that are reported, with the time when each last had keys. */
  readonly reported: Map<string, { seenMs: number; pass?: GroupPass }>;
  hadFailure: boolean;
}

interface Leadership {
  readonly term: number;
  tickMs: number;
  nextRoundMs: number;
  last?: { readonly beganMs: number; readonly sources: QueueMetrics };
}

/** One per node. */
export class QueueReporter {
  readonly #deps: QueueReporterDeps;
  readonly #sources: readonly Source[];
  #leadership: Leadership | undefined;
  #isReading = false;

  constructor(deps: QueueReporterDeps, queueMetrics: readonly string[]) {
    this.#deps = deps;
    this.#sources = queueMetrics.map((text) => ({ ...parseQueueSource(text), reported: new Map(), hadFailure: false }));
  }

  /** Call it with every tick of the loop. */
  tick(): void {
    if (this.#sources.length === 0) return;
    const replica = this.#deps.loop.shard(SYSTEM_SHARD);
    const nowMs = this.#deps.clock.nowMs();
    this.#leadership = this.#lasting();
    if (replica?.isLeader !== true) return;
    if (this.#leadership === undefined) {
      const { voters, learners } = replica.raw.confState();
      const waitMs = voters.length + learners.length > 1 ? TAKEOVER_MS : 0;
      this.#leadership = { term: replica.raw.term, tickMs: nowMs, nextRoundMs: nowMs + waitMs };
    }
    this.#leadership.tickMs = nowMs;
    if (!this.#isReading && nowMs >= this.#leadership.nextRoundMs) void this.#round(this.#leadership);
  }

  /** Empty unless this node reports. */
  metrics(): QueueMetrics {
    const last = this.#lasting()?.last;
    if (last === undefined) return [];
    if (this.#deps.clock.nowMs() - last.beganMs <= FIGURES_AGE_MS_MAX) return last.sources;
    return last.sources.map((old) => ({ ...old, queues: [], unreadable: old.unreadable + old.queues.length }));
  }

  /** Undefined if this node has not led without a break since the last tick. */
  #lasting(): Leadership | undefined {
    const replica = this.#deps.loop.shard(SYSTEM_SHARD);
    const known = this.#leadership;
    if (known === undefined || replica?.isLeader !== true || replica.raw.term !== known.term) return undefined;
    return this.#deps.clock.nowMs() - known.tickMs < SUSPENDED_MS ? known : undefined;
  }

  /** Never rejects. All reads run together, so that a shard that is down delays the others by one time limit at most. */
  async #round(leadership: Leadership): Promise<void> {
    const beganMs = this.#deps.clock.nowMs();
    leadership.nextRoundMs = beganMs + ROUND_MS;
    this.#isReading = true;
    const searches = await Promise.all(
      this.#sources.map(async (source) => ({ source, ...(await findQueues(this.#deps, source)) })),
    );
    const sources = await Promise.all(
      searches.map(async ({ source, names, errors }): Promise<SourceMetrics> => {
        const overLimit = this.#givePlaces(source, names, beganMs);
        const queues = await this.#readAll(source, errors, beganMs, leadership);
        const { keyspace, prefix } = source;
        if (errors.length > 0 && !source.hadFailure && this.#lasting() === leadership)
          this.#deps.log.warn(`queueMetrics leaves out queues of keyspace ${keyspace}: ${String(errors[0])}`, {
            prefix,
          });
        source.hadFailure = errors.length > 0;
        return { keyspace, prefix, queues, overLimit, unreadable: errors.length };
      }),
    );
    leadership.last = { beganMs, sources };
    this.#isReading = false;
  }

  /** Returns how many queues got none. */
  #givePlaces({ reported }: Source, names: ReadonlySet<string>, nowMs: number): number {
    const others = this.#sources.reduce((sum, source) => sum + source.reported.size, -reported.size);
    let overLimit = 0;
    for (const name of names) {
      const fits = others + reported.size < REPORTED_QUEUES_MAX && name.length <= NAME_LENGTH_MAX;
      if (fits || reported.has(name)) reported.set(name, { ...reported.get(name), seenMs: nowMs });
      else overLimit += 1;
    }
    return overLimit;
  }

  /** Also reads the queues that the search has not found, because it may have failed or ended early. */
  async #readAll(source: Source, errors: unknown[], nowMs: number, { last }: Leadership): Promise<QueueFigures[]> {
    const isSearched = errors.length === 0;
    const reads = [...source.reported].map(async ([name, queue]): Promise<QueueFigures[]> => {
      // The pass of an earlier leadership has old ages.
      if (queue.pass === undefined || last === undefined) queue.pass = { from: '', ageMs: 0, lastAgeMs: undefined };
      try {
        const figures = await readQueue(this.#deps, source, name, queue.pass);
        const hasJobs = Object.values(figures.jobs).some((count) => count > 0);
        if (hasJobs || figures.isPaused) queue.seenMs = nowMs;
        else if (nowMs - queue.seenMs >= EMPTY_MS) source.reported.delete(name);
        return [figures];
      } catch (error) {
        errors.push(error);
        if (isSearched && nowMs - queue.seenMs >= EMPTY_MS) source.reported.delete(name);
        return [];
      }
    });
    return (await Promise.all(reads)).flat();
  }
}
