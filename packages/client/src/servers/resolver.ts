/**
 * Keeps the list of servers up to date. It asks servers one after the other, with a short head start for each, until
 * one answers. It does so every `refreshMs`, soon after a failure, and soon after an incomplete answer, since the only
 * known server might be the next to fail. There is one round at a time, at most every `GAP_MS`. The same request probes
 * servers before calls are sent to them. A round that finds only servers of another history moves the client there.
 * Without `start`, there is no timer for regular rounds: `refreshIfDue` begins them.
 */
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';
import { AbortListeners } from '../base/abort-listeners.js';
import { backoffMs } from '../base/backoff.js';
import type { AttemptOptions, ClientDeps, Scheduled } from '../base/deps.js';
import { ClientError, type ClientErrorCode, closedError } from '../base/errors.js';
import type { Endpoint } from './endpoint.js';
import { endsHistory, type Failure, failureOf, isUnauthenticated, moreInformative, withServer } from './failure.js';
import { hasLeader, serverListOf, type ServersResponse } from './server-list.js';
import type { ServerAnswer, Servers } from './servers.js';

/** The shortest time between the starts of two rounds. */
const GAP_MS = 100;
/** The time limit for one server. A round gives it more if connecting may take longer. */
const ASK_TIMEOUT_MS = 1_000;
/** On a slow line, the request waits behind the data of calls. That must not count against the server. */
const ASK_EXTRA_MS = 5_000;
/** After this time without an answer, the next server is asked as well. */
const HEAD_START_MS = 250;
/** How much of `refreshMs` is random, so that clients don't ask all at once. */
const JITTER = 0.2;
/** From this feature level on, calls keep their order, and a full node lets workers advance groups of jobs. */
export const ORDER_LEVEL = 8;
const tooLate = failureOf(new Error('timed out before a request could be sent to any node'));

const OLDER_NODES =
  'this request works only after every node has reported a version of kvorum that supports it: upgrade older nodes, and start those that are down';

export interface ResolverOptions {
  readonly refreshMs: number;
  readonly dialTimeoutMs: number;
  readonly keyspace: string;
}

/** The result of asking one server: it is of our history, it is of another, or it sent no list. */
type Reply =
  | { readonly kind: 'ours'; readonly hasLeader: boolean }
  | { readonly kind: 'other'; readonly answer: ServerAnswer }
  | { readonly kind: 'failed'; readonly failure: Failure };

/** The result of a round: `answered` if the client has a current list now. */
type Outcome = Failure | 'answered';

export class Resolver {
  readonly #deps: ClientDeps;
  readonly #servers: Servers;
  readonly #options: ResolverOptions;
  readonly #request: Uint8Array;
  readonly #aborts = new AbortListeners();
  #timer: Scheduled | undefined = undefined;
  #dueMs = Number.POSITIVE_INFINITY;
  #startedMs = Number.NEGATIVE_INFINITY;
  #round: Promise<void> | undefined = undefined;
  #levelRound: Promise<Outcome> | undefined = undefined;
  #failedRounds = 0;
  #partialRounds = 0;
  #next = 0;
  /** Set by `start`. */
  #onRound: (() => void) | undefined = undefined;
  /** When the next regular round is due, if no timer starts it. */
  #outdatedMs = Number.NEGATIVE_INFINITY;
  /** The running round may have begun too early to see the end of a history. */
  #needsAnotherRound = false;
  #isStopped = false;
  /** The last server that answered with an error. */
  #answering: string | undefined = undefined;

  constructor(deps: ClientDeps, servers: Servers, options: ResolverOptions) {
    this.#deps = deps;
    this.#servers = servers;
    this.#options = options;
    this.#request = kvMethods.getServers.request.encode({
      keyspace: options.keyspace === 'default' ? '' : options.keyspace,
      followsSplits: servers.isNamed,
    });
    servers.onDoubt = () => this.refreshSoon();
    servers.onHistoryInDoubt = () => {
      this.#needsAnotherRound = this.#round !== undefined;
      this.#startRound();
    };
    servers.tryOut = (endpoint) =>
      this.#askOne(endpoint, { timeoutMs: ASK_TIMEOUT_MS, extraMs: ASK_EXTRA_MS, isProbe: true });
  }

  /** Starts the regular rounds. @param onRound called after each that a server has answered */
  start(onRound: () => void): void {
    this.#onRound = onRound;
    this.#schedule(0);
  }

  refreshIfDue(): void {
    if (this.#round === undefined && this.#deps.clock.nowMs() >= this.#outdatedMs) this.#startRound();
  }

  /** Call this when the list may be outdated. */
  refreshSoon(): void {
    if (this.#round === undefined) this.#schedule(this.#startedMs + GAP_MS - this.#deps.clock.nowMs());
  }

  /**
   * Asks until a server answers. Rejects with UNAVAILABLE if none does within `timeoutMs`, or with KEYSPACE_NOT_FOUND
   * or a denial.
   */
  async refresh(timeoutMs: number): Promise<void> {
    const untilMs = this.#deps.clock.nowMs() + timeoutMs;
    let reason: Failure | undefined;
    for (let attempt = 1; !this.#isClosed; attempt += 1) {
      const outcome = await this.#ask(untilMs, true);
      if (outcome === 'answered' && !this.#isClosed) return;
      // The last attempt may get only a millisecond. Its timeout must not replace the error of the others.
      const isNews = outcome !== 'answered' && outcome !== tooLate && (reason === undefined || !isSilence(outcome));
      if (isNews) reason = moreInformative(reason, outcome);
      if (reason !== undefined) throwIfFinal(reason);
      const waitMs = backoffMs(attempt, this.#deps.random);
      if (this.#isClosed || this.#deps.clock.nowMs() + waitMs >= untilMs) break;
      await this.#firstOf([], waitMs);
    }
    if (this.#isClosed) throw closedError(this.#deps);
    throw this.#noServer('UNAVAILABLE', '', timeoutMs, reason);
  }

  /**
   * Waits until all servers have a feature level. Resolves with the remaining time, at once if `signal` aborts, which
   * the caller has to check. Rejects with TIMEOUT, KEYSPACE_NOT_FOUND or a denial.
   */
  async untilLevel(level: number, timeoutMs: number, signal: AbortSignal | undefined): Promise<number> {
    const { clock, random } = this.#deps;
    const untilMs = clock.nowMs() + timeoutMs;
    const leftMs = (): number => Math.max(0, Math.ceil(untilMs - clock.nowMs()));
    let last: Outcome | undefined;
    for (let attempt = 1; leftMs() > 0; attempt += 1) {
      if (this.#servers.featureLevel >= level || signal?.aborted === true) return leftMs();
      // A round that began before this call may have missed the creation of the keyspace.
      const isEarly = attempt === 1 && this.#levelRound !== undefined;
      // All waiting calls share one round, but each has its own time limit and signal.
      this.#levelRound ??= this.#ask(Number.POSITIVE_INFINITY, true).finally(() => {
        this.#levelRound = undefined;
      });
      const outcome = await this.#firstOf([this.#levelRound], leftMs(), signal);
      if (this.#isClosed) throw closedError(this.#deps);
      if (outcome === 'answered') last = outcome;
      else if (outcome !== undefined) {
        if (isEarly && isNoKeyspace(outcome)) continue;
        throwIfFinal(outcome);
        last = moreInformative(last === 'answered' ? undefined : last, outcome);
      }
      const pauseMs = Math.min(leftMs(), backoffMs(attempt, random));
      if (this.#servers.featureLevel < level) await this.#firstOf([], pauseMs, signal);
    }
    if (last !== 'answered') throw this.#noServer('TIMEOUT', 'nothing was written: ', timeoutMs, last);
    const known = this.#servers.featureLevel;
    const why =
      known >= level
        ? `the cluster reported feature level ${known} only at the end of that time; try again`
        : `${OLDER_NODES}. It needs feature level ${level}, and the cluster has reported ${known === 0 ? 'none' : known}`;
    throw new ClientError('TIMEOUT', `nothing was written (waited ${timeoutMs} ms): ${why}`);
  }

  close(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  get #isClosed(): boolean {
    return this.#isStopped || this.#servers.isClosed;
  }

  /** For a caller whose time is over. The error of a silent server does not name it. */
  #noServer(code: ClientErrorCode, lead: string, timeoutMs: number, reason: Failure | undefined): ClientError {
    const server = reason?.isAnswer === true ? this.#answering : undefined;
    const what = server === undefined ? 'no server answered' : 'no server was ready';
    const dns = server === undefined ? this.#servers.dnsProblem : undefined;
    if (dns !== undefined) return new ClientError(code, `${lead}${what} within ${timeoutMs} ms; ${dns}`);
    const addresses = this.#servers.endpoints.map(({ address }) => address).join(', ');
    const isSilent = reason === undefined || isSilence(reason);
    const why = isSilent ? `addresses: ${addresses}` : `last error: ${reason.error.message}`;
    return new ClientError(code, `${lead}${what} within ${timeoutMs} ms; ${why}`, { server }, reason?.error);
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
    this.#round = this.#ask(Number.POSITIVE_INFINITY, false).then((outcome) => {
      this.#round = undefined;
      // Asking again soon does not help against wrong credentials.
      this.#failedRounds = outcome === 'answered' || isUnauthenticated(outcome) ? 0 : this.#failedRounds + 1;
      const isPartial = this.#servers.isPartial || this.#servers.history.id === 0;
      this.#partialRounds = isPartial ? this.#partialRounds + 1 : 0;
      if (this.#onRound === undefined) this.#outdatedMs = this.#deps.clock.nowMs() + this.#pauseMs();
      else this.#schedule(this.#pauseMs());
      if (outcome === 'answered') this.#onRound?.();
      if (!this.#needsAnotherRound) return;
      this.#needsAnotherRound = false;
      this.#startRound();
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

  /** One round: asks until a server of our history answers. Never rejects. */
  async #ask(untilMs: number, isAwaited: boolean): Promise<Outcome> {
    this.#startedMs = this.#deps.clock.nowMs();
    this.#servers.learnFromMain();
    const endpoints = this.#inTurn(isAwaited || !this.#servers.isMain);
    const { history } = this.#servers;
    const replies: Reply[] = [];
    for await (const reply of this.#replies(endpoints, untilMs, !isAwaited)) {
      // A server of ours without a leader may be all that is left of a cluster that was replaced.
      if (reply.kind === 'ours' && (reply.hasLeader || !this.#knowsOthers())) return 'answered';
      replies.push(reply);
      if (reply.kind === 'failed' && (isAwaited ? isFinal : isNoKeyspace)(reply.failure)) return reply.failure;
    }
    // Another round may have moved the client meanwhile.
    if (history !== this.#servers.history) return 'answered';
    const others = replies.flatMap((reply) => (reply.kind === 'other' ? [reply.answer] : []));
    const isComplete = replies.length === endpoints.length && !this.#isClosed;
    return isComplete && this.#servers.moveToOther(others) ? 'answered' : outcomeOf(replies);
  }

  /** Asks each server once, the next when one has replied or has had its head start. Yields replies as they arrive. */
  async *#replies(endpoints: readonly Endpoint[], untilMs: number, isProbe: boolean): AsyncGenerator<Reply> {
    const unasked = [...endpoints];
    const askMs = Math.max(ASK_TIMEOUT_MS, this.#options.dialTimeoutMs);
    const open = new Map<Endpoint, Promise<readonly [Endpoint, Reply]>>();
    while (unasked.length + open.size > 0) {
      const timeoutMs = Math.min(askMs, Math.ceil(untilMs - this.#deps.clock.nowMs()));
      if (this.#isClosed || timeoutMs <= 0) return;
      const next = unasked.shift();
      if (next !== undefined)
        open.set(
          next,
          this.#askOne(next, { timeoutMs, extraMs: ASK_EXTRA_MS, isProbe }).then((reply) => [next, reply]),
        );
      const first = await this.#firstOf(
        open.values(),
        unasked.length > 0 ? Math.min(HEAD_START_MS, timeoutMs) : timeoutMs,
      );
      if (first === undefined) continue;
      const [endpoint, reply] = first;
      open.delete(endpoint);
      yield reply;
    }
  }

  #knowsOthers(): boolean {
    return this.#servers.endpoints.some(({ isOfOurCluster }) => isOfOurCluster === false);
  }

  /** The first result, or undefined after `waitMs` or when the signal aborts. */
  async #firstOf<T>(results: Iterable<Promise<T>>, waitMs: number, signal?: AbortSignal): Promise<T | undefined> {
    let end = (): void => undefined;
    const ended = new Promise<undefined>((resolve) => {
      end = () => resolve(undefined);
    });
    const timer = this.#deps.clock.schedule(waitMs, end);
    const stopListening = signal && this.#aborts.listen(signal, end);
    const first = await Promise.race([...results, ended]);
    timer.cancel();
    stopListening?.();
    return first;
  }

  async #askOne(endpoint: Endpoint, attempt: AttemptOptions): Promise<Reply> {
    const servers = this.#servers;
    const { history } = servers;
    const knownId = history.id;
    const isLate = (): boolean => servers.isNamed && history !== servers.history;
    try {
      let answer = await this.#getServers(endpoint, attempt, 0);
      // This server may be behind. It refuses our id only after it has asked a majority.
      if (!isLate() && servers.isOtherGeneration(serverListOf(answer))) {
        answer = await this.#getServers(endpoint, attempt, history.id);
      }
      if (isLate()) return await this.#askOne(endpoint, attempt);
      const list = serverListOf(answer);
      if (!servers.update(list, endpoint)) return { kind: 'other', answer: { endpoint, list } };
      servers.featureLevel = Math.max(servers.featureLevel, answer.featureLevel);
      servers.isCache = answer.isCache;
      return { kind: 'ours', hasLeader: hasLeader(list) };
    } catch (cause) {
      const failure = withServer(failureOf(cause), endpoint.address);
      if (failure.isAnswer) this.#answering = endpoint.address;
      if (this.#isClosed) return { kind: 'failed', failure };
      if (!servers.isNamed || !endsHistory(failure)) {
        endpoint.failed(this.#deps.clock.nowMs(), failure.isAnswer);
        return { kind: 'failed', failure };
      }
      endpoint.succeeded();
      const isDropped = isNoKeyspace(failure);
      // A request that was sent before the id was known may be older than the keyspace.
      if (!isLate() && (isDropped ? knownId : history.id) !== 0)
        servers.leaveHistory(isDropped ? failure.error : undefined);
      return !isDropped && isLate() ? await this.#askOne(endpoint, attempt) : { kind: 'failed', failure };
    } finally {
      if (servers.isNamed && !servers.hasAsked) servers.onTried?.();
      servers.hasAsked = true;
    }
  }

  /** A sharded keyspace has no term in the answer to GetServers, and needs GetShards. */
  async #getServers(endpoint: Endpoint, attempt: AttemptOptions, historyId: number): Promise<ServersResponse> {
    const { getServers, getShards } = kvMethods;
    const ask = (path: string): Promise<Uint8Array> =>
      endpoint.channel.unary(path, this.#request, { ...attempt, historyId });
    if (this.#servers.shards === undefined) {
      const answer = getServers.response.decode(await ask(getServers.path));
      if (!this.#servers.isNamed || answer.term > 0) return answer;
    }
    const { isSharded, shards, ...answer } = getShards.response.decode(await ask(getShards.path));
    return isSharded ? { ...answer, term: 0, shards } : { ...answer, term: shards[0]?.term ?? 0 };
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
}

/** For a round in which no server of our history had a leader. Such a server will do, unless others compete with it. */
function outcomeOf(replies: readonly Reply[]): Outcome {
  const has = (kind: Reply['kind']): boolean => replies.some((reply) => reply.kind === kind);
  if (has('ours') && !has('other')) return 'answered';
  let failure = tooLate;
  for (const reply of replies) {
    if (reply.kind === 'failed') failure = moreInformative(failure, reply.failure);
    if (reply.kind === 'other') failure = moreInformative(failure, otherHistory(reply.answer));
  }
  return failure;
}

function otherHistory({ endpoint }: ServerAnswer): Failure {
  const what = 'belongs to another cluster, or its data was restored, recovered or emptied';
  return failureOf(new Error(`the node at ${endpoint.address} ${what}; check the addresses`));
}

function throwIfFinal(failure: Failure): void {
  const { code, message, details } = failure.error;
  if (isFinal(failure)) throw new ClientError(code, message, { field: details.field }, failure.error);
}

/** A caller that waits gets this error at once. */
function isFinal(failure: Failure): boolean {
  const isRefused = failure.isAnswer && failure.error.code === 'PERMISSION_DENIED';
  return isRefused || isUnauthenticated(failure) || isNoKeyspace(failure);
}

/** All servers of a cluster would answer the same. */
function isNoKeyspace({ error, isAnswer }: Failure): boolean {
  return isAnswer && error.code === 'KEYSPACE_NOT_FOUND';
}

function isSilence({ error, isAnswer }: Failure): boolean {
  return !isAnswer && error.code === 'TIMEOUT';
}
