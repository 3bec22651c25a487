/**
 * Lets the client's queues, locks and rate limits run in a node, for one HTTP request or for metrics. Each call goes
 * through the requester's `execute`, so it has the caller's rights. That code decides by `ClientError` what to repeat and
 * what is partly done, so the node's errors are wrapped on their way in, and unwrapped for the answer.
 *
 * Unlike a client, a request has no session and no other node to try, and it stays in one history.
 */
import { AbortListeners } from '@kvorum/client/internal/base/abort-listeners.js';
import { Closer } from '@kvorum/client/internal/base/closer.js';
import { isTransient } from '@kvorum/client/internal/base/error-kinds.js';
import { ClientError } from '@kvorum/client/internal/base/errors.js';
import type { KeyPrefix } from '@kvorum/client/internal/base/key-prefix.js';
import { Leases } from '@kvorum/client/internal/kv/leases.js';
import { SpareLeases } from '@kvorum/client/internal/kv/spare-leases.js';
import type { VerbDeps } from '@kvorum/client/internal/kv/verb-deps.js';
import type { RecipeDeps } from '@kvorum/client/internal/recipes/recipe.js';
import { KvorumError } from '@kvorum/protocol';
import { clientClock, neverSuspended } from '../../env/client-clock.js';
import { DEFAULT_KEYSPACE } from '../../service/execute.js';
import { operations } from '../../service/operations/operations.js';
import { tooOldNodes } from '../../service/public-errors.js';
import { REQUEST_TIMEOUT_MS_MAX } from '../../service/request-checks.js';
import { RecipeCalls, type Requester } from './recipe-calls.js';
import type { RouteDeps } from './route.js';

/** A `ClientError` has neither all details of the node's error, nor that error as its cause. */
const originals = new WeakMap<ClientError, KvorumError>();
/** The client's code needs a default time limit. This one is so long that the node's request timeout applies. */
const NO_LIMIT_MS = 3_600_000;
/** A grant is repeated while its answers come too late for the ttl, even if the caller has left. */
const GRANT_MS = 10_000;

export interface StepOptions {
  /** Of each step that has no limit of its own. */
  readonly timeoutMs: number | undefined;
  /** No further step begins once the caller has left, or the node is stopping. */
  readonly isLong?: boolean;
  /** Whether an error must end the request, even if the client's code would try again. */
  readonly isFinal?: (error: KvorumError) => boolean;
  /** What locks and jobs show as their holder. */
  readonly holder?: RecipeDeps['process'];
}

export async function recipeDeps(
  requester: Requester,
  node: Pick<RouteDeps, 'random' | 'isDraining'>,
  prefix: KeyPrefix,
  steps: StepOptions,
): Promise<RecipeDeps> {
  const wrap = (error: unknown): unknown => clientError(error, requester, steps);
  const execute: Requester['execute'] = async (operation, request, ownMs = NO_LIMIT_MS) => {
    if (steps.isLong === true && (node.isDraining || requester.isGone))
      throw new ClientError('STOPPED', 'the node is stopping; continue on another node');
    try {
      return await requester.execute(operation, request, ownMs > REQUEST_TIMEOUT_MS_MAX ? steps.timeoutMs : ownMs);
    } catch (error) {
      throw wrap(error);
    }
  };
  const view = await requester.execute(operations.findKeyspace, { skipsShards: true }, steps.timeoutMs);
  // A keyspace that is created again meanwhile may have its queues under other keys.
  if (view !== undefined) requester.historyId = String(view.historyId);
  const history = { id: view?.historyId ?? 0 };
  const [clock, random] = [clientClock(requester.clock), { next: () => node.random.float() }];
  const common = {
    keyspace: requester.keyspace ?? DEFAULT_KEYSPACE,
    prefix,
    isSharded: () => view?.isSharded === true,
    clock,
    closer: new Closer({}),
    strictJson: false,
    // The HTTP API has spans of its own.
    spans: false,
  };
  const dispatcher: VerbDeps['dispatcher'] = { submit: (call) => kv.submit(call) };
  const verbs: VerbDeps = { ...common, dispatcher, isOrdered: false, isStep: true, timeoutMs: NO_LIMIT_MS };
  const historyEnded = (consequence: string): ClientError => new ClientError('HISTORY_CHANGED', consequence);
  const upkeep = neverSuspended(requester.clock);
  const [leases, owner] = [new Leases({ clock: upkeep, random }), { verbs, servers: { historyEnded } }];
  const kv: RecipeCalls = new RecipeCalls(verbs, requester, execute, wrap, (lease) =>
    leases.grant(owner, verbs, lease),
  );
  return {
    ...common,
    kv,
    batchedTxn: () => kv.txn(),
    countShallow: (options) => kv.count(options, { shallow: true }),
    waitUnclaimed: (range, signal) => kv.waitUnclaimed(range, signal),
    leaseForJobs: (options) => leases.grant(owner, verbs, { timeoutMs: GRANT_MS, ...options }, true),
    resumeLease: (spare) => leases.resume(owner, verbs, spare),
    spareLeases: new SpareLeases(upkeep),
    untilLevel: (level) =>
      (requester.limits?.featureLevel() ?? 0) < level ? Promise.reject(tooOldNodes()) : undefined,
    isCache: () => view?.isCache === true,
    upkeep,
    random,
    aborts: new AbortListeners(),
    history: () => history,
    historyEnded,
    owner,
    process: steps.holder,
  };
}

/** An error that stays a `KvorumError` ends the client's code. After HISTORY_CHANGED, each further try would fail, too. */
function clientError(error: unknown, { isGone }: Requester, { isFinal }: StepOptions): unknown {
  if (!(error instanceof KvorumError) || error.code === 'HISTORY_CHANGED' || isFinal?.(error) === true) return error;
  const wrapped = new ClientError(error.code, error.message, {
    mayHaveHappened: error.details.mayHaveHappened === true,
  });
  originals.set(wrapped, error);
  // Once its caller has gone, a request does not wait out an outage. What it leaves behind expires with its lease.
  return isGone && isTransient(wrapped) ? error : wrapped;
}

export function nodeError(error: unknown): unknown {
  // Only a request that needs no answer any more is cancelled.
  if (!(error instanceof ClientError) || error.code === 'CANCELLED') return error;
  const { code, message, field, mayHaveHappened } = error;
  return originals.get(error) ?? new KvorumError(code, message, { field, mayHaveHappened }, error);
}
