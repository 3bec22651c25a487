/**
 * The health of the cluster for those who cannot wait for other nodes: the metrics, and a full node that may pause its
 * replicas. It is fetched in the background, and only while somebody reads it, so an idle cluster asks nothing.
 */
import type { Clock, Log } from '../../env/env.js';
import type { ClusterHealth } from '../../membership/cluster-service.js';
import type { Placement } from '../../registry/placement.js';
import type { Reports } from '../keyspaces/keyspace-view.js';

/** The result of asking all nodes. */
export interface Survey {
  readonly health: ClusterHealth;
  readonly reports: Reports;
  /** From before the answers. */
  readonly placement: Placement;
}

/** The time between two surveys for the metrics, in milliseconds. */
const SURVEY_EVERY_MS = 15_000;
/** Every node asks all others, so large clusters wait longer. */
const MS_PER_NODE = 2_000;
/** Surveys go on for this long after a scrape, so that the next one finds a recent result. */
const AFTER_SCRAPE_MS = 10 * 60_000;

export interface RecentHealthDeps {
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly log: Pick<Log, 'error'>;
  readonly survey: () => Promise<Survey>;
}

/** One per node. */
export class RecentHealth {
  readonly #deps: RecentHealthDeps;
  #last: Survey | undefined;
  #endedMs = Number.NEGATIVE_INFINITY;
  #scrapedMs: number | undefined;
  #isAsking = false;

  constructor(deps: RecentHealthDeps) {
    this.#deps = deps;
  }

  /** Undefined at first, and after a time without readers. Starts the next survey if the last is `everyMs` old. */
  get(everyMs: number): Survey | undefined {
    const ageMs = this.#deps.clock.nowMs() - this.#endedMs;
    if (ageMs >= everyMs && !this.#isAsking) void this.#ask();
    return ageMs < 2 * everyMs ? this.#last : undefined;
  }

  forScrape(): Survey | undefined {
    this.#scrapedMs = this.#deps.clock.nowMs();
    return this.get(this.#everyMs);
  }

  /** Call it regularly. */
  tick(): void {
    if (this.#scrapedMs === undefined) return;
    if (this.#deps.clock.nowMs() - this.#scrapedMs < AFTER_SCRAPE_MS) this.get(this.#everyMs);
  }

  get #everyMs(): number {
    return Math.max(SURVEY_EVERY_MS, MS_PER_NODE * (this.#last?.health.nodes.length ?? 0));
  }

  async #ask(): Promise<void> {
    this.#isAsking = true;
    this.#last = await this.#deps.survey().catch((error: unknown) => {
      this.#deps.log.error('cannot check the health of the cluster for the metrics', { reason: String(error) });
      return undefined;
    });
    this.#endedMs = this.#deps.clock.nowMs();
    this.#isAsking = false;
  }
}
