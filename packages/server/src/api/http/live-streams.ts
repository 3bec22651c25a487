/**
 * `GET /cluster/live`: the cluster's members and health as server-sent events, once a second. All viewers share one
 * request to the nodes.
 */
import { Shares } from '@kvorum/core/kv/shares.js';
import { KvorumError } from '@kvorum/protocol';
import type { Clock, Timer } from '../../env/env.js';
import type { HttpMetrics } from '../../env/node-metrics.js';
import type { ClusterService } from '../../membership/cluster-service.js';
import type { Checks } from '../../service/authorizer.js';
import { eventStreamHeaders, failureText, RETRY_LINE } from './event-stream.js';
import type { Exchange } from './exchange.js';
import { LIVE_MS, LIVE_STREAMS_MAX } from './limits.js';
import { healthWithoutNames } from './open-warnings.js';

export interface LiveStreamsDeps {
  readonly cluster: ClusterService;
  readonly clock: Clock;
  readonly metrics: Pick<HttpMetrics, 'openDashboards'>;
  readonly authorizer: Checks;
  readonly isOpsPort?: boolean;
}

export class LiveStreams {
  readonly shares = new Shares(LIVE_STREAMS_MAX);
  readonly #deps: LiveStreamsDeps;
  readonly #open = new Set<Exchange>();
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(deps: LiveStreamsDeps) {
    this.#deps = deps;
  }

  serve(exchange: Exchange): void {
    if (this.#isStopped) throw new KvorumError('STOPPED', 'the node is stopping');
    const { authorizer } = this.#deps;
    const owner = authorizer.ownerOf(exchange.caller);
    if (!this.shares.hasRoom(owner)) {
      throw new KvorumError('TOO_MANY_REQUESTS', `too many open dashboards on this node; allowed: ${LIVE_STREAMS_MAX}`);
    }
    exchange.begin(200, [...eventStreamHeaders]);
    exchange.response.write(RETRY_LINE);
    this.#open.add(exchange);
    this.#deps.metrics.openDashboards += 1;
    this.shares.add(owner?.id, 1);
    const unsubscribe = authorizer.streams.onChange(() => {
      const refusal = authorizer.refusal(exchange.caller, 'observe');
      if (refusal !== undefined && !exchange.isGone) exchange.response.end(failureText(refusal));
    });
    exchange.response.on('close', () => {
      unsubscribe();
      if (!this.#open.delete(exchange)) return;
      this.shares.add(owner?.id, -1);
      this.#deps.metrics.openDashboards -= 1;
    });
    if (this.#timer === undefined) void this.#report();
  }

  /** Ends all streams. Idempotent. */
  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
    // A client that has stopped reading must not delay the node's shutdown.
    for (const { response } of this.#open) {
      if (response.writableLength > 0) response.destroy();
      else response.end();
    }
  }

  /** Never rejects. */
  async #report(): Promise<void> {
    const { cluster, clock, isOpsPort } = this.#deps;
    const startedMs = clock.nowMs();
    // A placeholder timer, so that a viewer who connects during the request does not start a second one.
    this.#timer = { cancel: () => undefined };
    let text: string;
    try {
      const [view, whole] = await Promise.all([cluster.members(), cluster.health(LIVE_MS)]);
      const health = isOpsPort === true ? healthWithoutNames(whole) : whole;
      text = `event: cluster\ndata: ${JSON.stringify({ ...view, health })}\n\n`;
    } catch (error) {
      const message = error instanceof Error ? error.message : String(error);
      text = `event: failure\ndata: ${JSON.stringify({ message })}\n\n`;
    }
    if (this.#isStopped) return;
    // A viewer that has not read the previous event skips this one.
    for (const { response, isGone } of this.#open) if (!isGone && !response.writableNeedDrain) response.write(text);
    this.#timer = undefined;
    if (this.#open.size === 0) return;
    this.#timer = clock.setTimer(Math.max(0, startedMs + LIVE_MS - clock.nowMs()), () => void this.#report());
  }
}
