/**
 * Keeps the list of servers up to date. It asks servers one after the other, with a short head start for each, until
 * one answers. It does so every `refreshMs`, soon after a failure, and soon after an incomplete answer, since the only
 * known server might be the next to fail. There is one round at a time, at most every `GAP_MS`. The same request probes
 * servers before calls are sent to them. A round that finds only servers of another history moves the client there.
 */
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';
import { backoffMs } from '../base/backoff.js';
import type { ClientDeps, Scheduled } from '../base/deps.js';
import { ClientError, closedError } from '../base/errors.js';
import type { Endpoint } from './endpoint.js';
import { type Failure, failureOf, moreTelling, naming } from './failure.js';
import { hasLeader, serverListOf } from './server-list.js';
import type { ServerAnswer, Servers } from './servers.js';

/** The shortest time between the starts of two rounds. */
const GAP_MS = 100;
/** The time limit for one server. */
const ASK_TIMEOUT_MS = 1_000;
/** After this time without an answer, the next server is asked as well. */
const HEAD_START_MS = 250;
/** How much of `refreshMs` is random, so that clients don't ask all at once. */
const JITTER = 0.2;
const tooLate = failureOf(new Error('timed out before a request could be sent to any node'));

const OLDER_NODES =
  'this request works only after every node has reported a version of kvorum that supports it: upgrade older nodes, and start those that are down';

export interface ResolverOptions {
  readonly refreshMs: number;
  readonly keyspace: string;
}

/** The result of asking one server, and the request that it belongs to. */
interface Heard {
  readonly answer: Promise<Heard>;
  readonly latest: Asked;
}

/** `failure` is undefined if a server of our history answered. `found` is the answer of any server. */
interface Asked {
  readonly failure: Failure | undefined;
  readonly found?: ServerAnswer;
}

export class Resolver {
  readonly #deps: ClientDeps;
  readonly #servers: Servers;
  readonly #options: ResolverOptions;
  readonly #request: Uint8Array;
  #timer: Scheduled | undefined = undefined;
  #dueMs = Number.POSITIVE_INFINITY;
  #startedMs = Number.NEGATIVE_INFINITY;
  #round: Promise<void> | undefined = undefined;
  #levelRound: Promise<void> | undefined = undefined;
  #failedRounds = 0;
  #partialRounds = 0;
  #next = 0;
  #isClosed = false;
  /** The last server that answered with an error. */
  #answering: string | undefined = undefined;

  constructor(deps: ClientDeps, servers: Servers, options: ResolverOptions) {
    this.#deps = deps;
    this.#servers = servers;
    this.#options = options;
    this.#request = kvMethods.getServers.request.encode({
      keyspace: options.keyspace === 'default' ? '' : options.keyspace,
    });
    servers.onDoubt = () => this.refreshSoon();
    servers.tryOut = (endpoint) => this.#askOne(endpoint, ASK_TIMEOUT_MS);
  }

  /** Starts the regular rounds. */
  start(): void {
    this.#schedule(0);
  }

  /** Call this when the list may be outdated. */
  refreshSoon(): void {
    if (this.#round === undefined) this.#schedule(this.#startedMs + GAP_MS - this.#deps.clock.nowMs());
  }

  /**
   * Asks until a server answers. Rejects with UNAVAILABLE if none does within `timeoutMs`, or with KEYSPACE_NOT_FOUND.
   */
  async refresh(timeoutMs: number): Promise<void> {
    const untilMs = this.#deps.clock.nowMs() + timeoutMs;
    let reason: Failure | undefined;
    for (let attempt = 1; !this.#isClosed; attempt += 1) {
      const failure = await this.#ask(untilMs);
      if (failure === undefined && !this.#isClosed) return;
      if (failure !== undefined && failure !== tooLate) reason = moreTelling(reason, failure);
      if (reason !== undefined && isNoKeyspace(reason)) {
        const { code, message, details } = reason.error;
        throw new ClientError(code, message, { field: details.field }, reason.error);
      }
      const waitMs = backoffMs(attempt, this.#deps.random);
      if (this.#isClosed || this.#deps.clock.nowMs() + waitMs >= untilMs) break;
      await this.#sleep(waitMs);
    }
    if (this.#isClosed) throw closedError(this.#deps);
    const why = reason === undefined ? '' : `; last error: ${reason.error.message}`;
    const server = reason?.isAnswer === true ? this.#answering : undefined;
    const what = server === undefined ? 'no server answered' : 'no server was ready';
    throw new ClientError('UNAVAILABLE', `${what} within ${timeoutMs} ms${why}`, { server }, reason?.error);
  }

  /**
   * Waits until all servers have a feature level: an older one would, for example, silently write a key that never
   * expires. Resolves with the remaining time, or soon after `signal` aborts, which the caller has to check. Rejects
   * with TIMEOUT.
   */
  async untilLevel(level: number, timeoutMs: number, signal: AbortSignal | undefined): Promise<number> {
    const { clock, random } = this.#deps;
    const untilMs = clock.nowMs() + timeoutMs;
    for (let attempt = 1; ; attempt += 1) {
      const leftMs = Math.ceil(untilMs - clock.nowMs());
      if (leftMs <= 0) throw new ClientError('TIMEOUT', `nothing was written (waited ${timeoutMs} ms): ${OLDER_NODES}`);
      if (this.#servers.featureLevel >= level || signal?.aborted === true) return leftMs;
      // All waiting calls share one request. Its errors are not reported.
      this.#levelRound ??= this.refresh(leftMs).finally(() => {
        this.#levelRound = undefined;
      });
      await this.#levelRound.catch(() => undefined);
      if (this.#isClosed) throw closedError(this.#deps);
      if (this.#servers.featureLevel < level) await this.#sleep(Math.min(leftMs, backoffMs(attempt, random)));
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #schedule(delayMs: number): void {
    const { clock } = this.#deps;
    const dueMs = clock.nowMs() + Math.max(0, delayMs);
    if (this.#isClosed || (this.#timer !== undefined && this.#dueMs <= dueMs)) return;
    this.#timer?.cancel();
    this.#dueMs = dueMs;
    this.#timer = clock.schedule(Math.max(0, delayMs), () => {
      this.#timer = undefined;
      this.#startRound();
    });
  }

  #startRound(): void {
    if (this.#round !== undefined || this.#isClosed) return;
    this.#round = this.#ask(Number.POSITIVE_INFINITY).then((failure) => {
      this.#round = undefined;
      this.#failedRounds = failure === undefined ? 0 : this.#failedRounds + 1;
      const isPartial = this.#servers.isPartial || this.#servers.history.id === 0;
      this.#partialRounds = isPartial ? this.#partialRounds + 1 : 0;
      this.#schedule(this.#pauseMs());
    });
  }

  /** The delay until the next regular round. */
  #pauseMs(): number {
    const { random } = this.#deps;
    if (this.#failedRounds > 0) return backoffMs(this.#failedRounds, random) + GAP_MS;
    // If a server or the history id stays unknown for long, ask for it less and less often.
    const { refreshMs } = this.#options;
    const fullMs = this.#partialRounds === 0 ? refreshMs : Math.min(GAP_MS * 2 ** this.#partialRounds, refreshMs);
    return fullMs * (1 - JITTER * random.next());
  }

  /**
   * One round: asks each address once, healthy ones first. Resolves with the failure if none answers. Never rejects.
   */
  async #ask(untilMs: number): Promise<Failure | undefined> {
    const { clock } = this.#deps;
    this.#startedMs = clock.nowMs();
    const unasked = [...this.#inTurn(untilMs < Number.POSITIVE_INFINITY)];
    const asked = new Set<Promise<Heard>>();
    const { history } = this.#servers;
    const others: ServerAnswer[] = [];
    let failure: Failure | undefined;
    let hasOurs = false;
    while (unasked.length + asked.size > 0) {
      const timeoutMs = Math.min(ASK_TIMEOUT_MS, Math.ceil(untilMs - clock.nowMs()));
      if (this.#isClosed || timeoutMs <= 0) break;
      const next = unasked.shift();
      if (next !== undefined) {
        const answer: Promise<Heard> = this.#askOne(next, timeoutMs).then((latest) => ({ answer, latest }));
        asked.add(answer);
      }
      const heard = await this.#firstOf(asked, unasked.length > 0 ? HEAD_START_MS : timeoutMs);
      if (heard === undefined) continue;
      asked.delete(heard.answer);
      const { failure: latest, found } = heard.latest;
      if (latest === undefined) {
        // A server of ours without a leader may be all that is left of a cluster that was replaced.
        if ((found !== undefined && hasLeader(found.list)) || !this.#knowsOthers()) return undefined;
        hasOurs = true;
        continue;
      }
      if (found !== undefined) others.push(found);
      failure = moreTelling(failure, latest);
      if (isNoKeyspace(failure)) break;
    }
    // Another round may have moved the client meanwhile.
    if (history !== this.#servers.history) return undefined;
    const isComplete = unasked.length + asked.size === 0 && !this.#isClosed;
    if (isComplete && this.#servers.moveToOther(others)) return undefined;
    return hasOurs && others.length === 0 ? undefined : (failure ?? tooLate);
  }

  #knowsOthers(): boolean {
    return this.#servers.endpoints.some(({ isOfOurCluster }) => isOfOurCluster === false);
  }

  /** Undefined if nobody answers within `waitMs`. */
  async #firstOf(asked: ReadonlySet<Promise<Heard>>, waitMs: number): Promise<Heard | undefined> {
    let timer: Scheduled | undefined;
    const timedOut = new Promise<undefined>((resolve) => {
      timer = this.#deps.clock.schedule(waitMs, () => resolve(undefined));
    });
    const heard = await Promise.race([...asked, timedOut]);
    timer?.cancel();
    return heard;
  }

  async #askOne(endpoint: Endpoint, timeoutMs: number): Promise<Asked> {
    const { path, response } = kvMethods.getServers;
    try {
      const bytes = await endpoint.channel.unary(path, this.#request, { timeoutMs });
      const answer = response.decode(bytes);
      const found = { endpoint, list: serverListOf(answer) };
      if (!this.#servers.update(found.list, endpoint)) {
        const message = `the node at ${endpoint.address} belongs to another cluster; check the addresses`;
        return { failure: failureOf(new Error(message)), found };
      }
      this.#servers.featureLevel = Math.max(this.#servers.featureLevel, answer.featureLevel);
      return { failure: undefined, found };
    } catch (cause) {
      const failure = naming(failureOf(cause), endpoint.address);
      if (failure.isAnswer) this.#answering = endpoint.address;
      if (!this.#isClosed) endpoint.failed(this.#deps.clock.nowMs(), failure.isAnswer);
      return { failure };
    }
  }

  /**
   * All addresses, starting with a different one each time, so that each is tried now and then. Avoided ones come last.
   * If a caller waits, servers that answer come first.
   */
  #inTurn(isAwaited: boolean): readonly Endpoint[] {
    const { endpoints } = this.#servers;
    this.#next = (this.#next + 1) % Math.max(1, endpoints.length);
    const turned = [...endpoints.slice(this.#next), ...endpoints.slice(0, this.#next)];
    const nowMs = this.#deps.clock.nowMs();
    const rank = ({ avoidUntilMs, isAnswering }: Endpoint): number =>
      (nowMs < avoidUntilMs ? 2 : 0) + (isAwaited && isAnswering !== true ? 1 : 0);
    return turned.sort((a, b) => rank(a) - rank(b));
  }

  #sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => {
      this.#deps.clock.schedule(delayMs, resolve);
    });
  }
}

/** All servers of a cluster would answer the same. */
function isNoKeyspace({ error, isAnswer }: Failure): boolean {
  return isAnswer && error.code === 'KEYSPACE_NOT_FOUND';
}
