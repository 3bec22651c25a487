/** Leader election among programs. */
import { valueBytes } from '../base/bytes.js';
import { checkOptions } from '../base/call-options-check.js';
import { ClientError, invalidArgument } from '../base/errors.js';
import type { KeyValue } from '../base/key-value.js';
import type { History } from '../servers/history.js';
import { Ownership, acquire, type OwnershipOptions, type Held, outageCodes, type Wanted } from './ownership.js';
import { candidatesPrefix, inLine } from './ownership-keys.js';
import { liveKeys } from './live-keys.js';
import { checkName, pause, type RecipeDeps } from './recipe.js';
import { storedName } from './stored-name.js';

/**
 * Options of `elect`.
 * @interface
 */
export type ElectOptions = OwnershipOptions;

/** Options of `withLeadership`. */
export interface WithLeadershipOptions extends Pick<OwnershipOptions, 'ttl'> {
  /** Ends the campaign, and aborts the signal that `run` got. The call then resolves, as soon as `run` has ended. */
  readonly signal?: AbortSignal | undefined;
  /** What others see through `leaders`, such as the name of the host. Default: empty. */
  readonly value?: string | undefined;
}

/** The leadership that a program holds while it is the leader. */
export class Leadership extends Ownership {
  /** Steps down, so that the next candidate becomes the leader. Succeeds even if the leadership was already lost. */
  resign(): Promise<void> {
    return this.end();
  }
}

/** The leader of an election. */
export interface Leader {
  /** The text that the leader passed to `elect`. */
  readonly value: string;
  /** The leader's fencing token, higher than the token of every earlier leader. */
  readonly token: number;
}

const observeNames: ReadonlySet<string> = new Set(['signal']);
const withLeadershipNames: ReadonlySet<string> = new Set(['signal', 'ttl', 'value']);
const interruptionCodes: ReadonlySet<string> = new Set([
  'CANCELLED',
  'CONDITION_FAILED',
  'HISTORY_CHANGED',
  'LEASE_NOT_FOUND',
  'SESSION_EXPIRED',
]);
/** How long `withLeadership` waits for the servers when it resigns, so that an outage does not delay a shutdown. */
const RESIGN_MS = 1_000;

export async function elect(deps: RecipeDeps, name: string, value: string, options: ElectOptions): Promise<Leadership> {
  // Without a value, no key would be written.
  valueBytes(value);
  const wanted = { kind: 'election', name, value } as const;
  return new Leadership(wanted, await acquire(deps, wanted, options));
}

/** Runs `run` in each term of this program, until the signal aborts or `run` ends while its term lasts. */
export async function withLeadership(
  deps: RecipeDeps,
  name: string,
  run: (leadership: Leadership) => unknown,
  options: WithLeadershipOptions,
): Promise<void> {
  checkOptions(options, withLeadershipNames);
  if (typeof run !== 'function') throw invalidArgument('run', `run is of type ${typeof run}; allowed: a function`);
  const { value = '', ttl, signal } = options;
  const wanted = { kind: 'election', name, value, isPatient: true } as const;
  for (;;) {
    const held = await acquire(deps, wanted, { ttl, signal }).catch((error: unknown) => {
      if (signal?.aborted === true && error instanceof ClientError && error.code === 'CANCELLED') return undefined;
      throw error;
    });
    if (held === undefined || (await lead(deps, { wanted, held, run, signal })) === 'done') return;
  }
}

interface Term {
  readonly wanted: Wanted;
  readonly held: Held;
  readonly run: (leadership: Leadership) => unknown;
  readonly signal: AbortSignal | undefined;
}

/**
 * Runs one term. After the caller's signal, the term lasts until `run` has ended, so that no successor begins earlier.
 */
async function lead(deps: RecipeDeps, { wanted, held, run, signal }: Term): Promise<'done' | 'lost'> {
  const [stop, owned] = [new AbortController(), held.ownership.signal];
  const listeners = [owned, signal].map((each) => each && deps.aborts.listen(each, () => stop.abort(each.reason)));
  let hasResigned = false;
  const end = (): Promise<void> => {
    hasResigned ||= !owned.aborted;
    return held.end();
  };
  const leadership = new Leadership(wanted, { ...held, ownership: stop, end });
  try {
    if (!stop.signal.aborted) await run(leadership);
    return owned.aborted && !hasResigned ? 'lost' : 'done';
  } catch (error) {
    const isStopped = stop.signal.aborted && (error === stop.signal.reason || isInterruption(error));
    if (!isStopped && !(await showsLoss(deps, leadership, error))) throw error;
    return hasResigned ? 'done' : 'lost';
  } finally {
    for (const stopListening of listeners) stopListening?.();
    // If resigning fails, the leadership expires. Ending a lost leadership would only wait for the outage.
    if (!owned.aborted) await pause(deps, RESIGN_MS, held.end());
  }
}

/** What work rejects with when its signal aborts, or when the cluster is lost. Other errors are the program's own. */
function isInterruption(error: unknown): boolean {
  if (error instanceof ClientError) return error.retryable || interruptionCodes.has(error.code);
  return typeof error === 'object' && error !== null && 'name' in error && error.name === 'AbortError';
}

/**
 * A call of the work can meet the loss, or an outage, before the lease does. A second call tells whether that has
 * happened.
 */
async function showsLoss({ kv }: RecipeDeps, leadership: Leadership, error: unknown): Promise<boolean> {
  const mayBeLoss = (cause: unknown): boolean =>
    cause instanceof ClientError && (cause.code === 'CONDITION_FAILED' || outageCodes.has(cause.code));
  if (!mayBeLoss(error)) return false;
  return leadership
    .guard(kv.txn())
    .commit({ signal: leadership.signal })
    .then(
      () => false,
      (cause: unknown) => mayBeLoss(cause) || leadership.signal.aborted,
    );
}

/** Yields the current leader, then every change. Yields undefined when there is no leader. */
export async function* leaders(
  deps: RecipeDeps,
  name: string,
  options: { readonly signal?: AbortSignal | undefined },
): AsyncGenerator<Leader | undefined, undefined, undefined> {
  checkOptions(options, observeNames);
  checkName(name);
  const prefixOf = async (): Promise<string> =>
    candidatesPrefix({ kind: 'election', ...(await storedName(deps, name, options)) });
  let last: KeyValue | undefined;
  let hasReported = false;
  /**
   * The candidates when they were last sorted, the leader at the end. Candidates that came since then are behind them
   * all.
   */
  let line: KeyValue[] = [];
  let sortedIn: History | undefined;
  for await (const { prefix, rows, history } of liveKeys(deps, prefixOf, options.signal)) {
    const isGone = (row?: KeyValue): boolean =>
      row !== undefined && rows.get(row.keyText())?.createRevision !== row.createRevision;
    while (isGone(line.at(-1))) line.pop();
    if (line.length === 0 || history !== sortedIn)
      [line, sortedIn] = [inLine(rows.values(), prefix).reverse(), history];
    const first = line.at(-1);
    if (hasReported && first?.createRevision === last?.createRevision && first?.keyText() === last?.keyText()) continue;
    [last, hasReported] = [first, true];
    yield first && { value: first.text(), token: first.createRevision };
  }
  return undefined;
}
