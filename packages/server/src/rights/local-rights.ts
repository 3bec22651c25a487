/**
 * This node's copy of the rights, and whether it can be relied on.
 *
 * A change is acknowledged when every node has it, or {@link ACKNOWLEDGE_MS} after its commit. So a copy is *fresh*,
 * which means that it has every acknowledged change, for that long after a moment at which it provably lacked no
 * commit. The shard's heartbeats give such moments for free; if they are too rare, a read barrier gives its start.
 */
import { CorruptError } from '@kvorum/core/kv/errors.js';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import type { Clock, Log, Timer } from '../env/env.js';
import { keysChangedSince, RIGHTS_PREFIX, RIGHTS_RANGE, rowsIn } from '../registry/registry-shard.js';
import type { ShardAccess } from '../shard/shard-requests.js';
import { NO_RIGHTS, type Rights, UNKNOWN_RIGHTS } from './rights.js';
import { type ChangedRow, HEAD_KEY, rowKey, withRows } from './rows.js';
import { sameTokensSpan, withoutExpired } from './token-expiry.js';

export const ACKNOWLEDGE_MS = 3_000;
/** After a barrier that failed. */
const RENEW_PAUSE_MS = 50;
/** Between looks at the wall clock while a token has an end, because that clock can jump in both directions. */
const EXPIRY_POLL_MS = 1_000;

export interface LocalRightsDeps {
  readonly clock: Clock;
  readonly log: Log;
  /** The system shard. */
  readonly shard: ShardAccess;
  readonly clockDriftBound: number;
  /** Whether a copy with this content says if the cluster is closed. Not asked again after it said yes. */
  readonly isConclusive: (applied: Rights) => boolean;
}

const utf8 = new TextEncoder();

export class LocalRights {
  readonly #deps: LocalRightsDeps;
  /** Shorter than {@link ACKNOWLEDGE_MS}, because this clock may be slow, and that of the acknowledging node fast. */
  readonly #freshForMs: number;
  readonly #listeners = new Set<(rights: Rights) => void>();
  /** Each checks its condition, and ends its wait if that holds. */
  readonly #waiters = new Set<() => void>();
  #applied = NO_RIGHTS;
  /** {@link UNKNOWN_RIGHTS}, until it becomes `#applied` for good, without the tokens that have expired. */
  #shown = UNKNOWN_RIGHTS;
  #shownFrom: Rights | undefined;
  #expiryTimer: Timer | undefined;
  #reported = UNKNOWN_RIGHTS;
  /** What `#applied` was read from. */
  #source: { readonly machine: StateMachine; readonly revision: number } | undefined;
  #isOutdated = false;
  #isNoticeDue = false;
  /** The copy has everything that was committed before this time. */
  #completeAtMs = Number.NEGATIVE_INFINITY;
  #isRenewing = false;
  #isClosed = false;

  constructor(deps: LocalRightsDeps) {
    this.#deps = deps;
    this.#freshForMs = (ACKNOWLEDGE_MS * (1 - deps.clockDriftBound)) / (1 + deps.clockDriftBound);
  }

  start(): void {
    const { clock, shard } = this.#deps;
    shard.onChange(() => {
      this.#isOutdated = true;
      if (!this.#isNoticeDue) clock.defer(() => this.#notify());
      this.#isNoticeDue = true;
    });
    this.#isOutdated = true;
    this.#notify();
  }

  close(): void {
    this.#isClosed = true;
    this.#expiryTimer?.cancel();
    for (const waiter of this.#waiters) waiter();
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** For checking requests. */
  get shown(): Rights {
    if (this.#isOutdated) this.#read();
    return this.#shown;
  }

  /** What the replica has, conclusive or not. */
  get applied(): Rights {
    if (this.#isOutdated) this.#read();
    return this.#applied;
  }

  onChange(listener: (rights: Rights) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Renews the proof once half of its time is over, so that steady callers never wait. */
  isFresh(): boolean {
    const { isEnabled, isKnown } = this.shown;
    if (!isEnabled || !isKnown) return isKnown;
    const nowMs = this.#deps.clock.nowMs();
    if (nowMs - this.#completeAtMs < this.#freshForMs / 2) return true;
    this.#noteComplete(nowMs - (this.#deps.shard.stalenessMs() ?? Number.POSITIVE_INFINITY));
    if (nowMs - this.#completeAtMs >= this.#freshForMs / 2) this.#renew();
    return nowMs - this.#completeAtMs < this.#freshForMs;
  }

  /** False if the time is over, or the node stops. `isDone` is asked again after each change and each renewal. */
  until(isDone: () => boolean, timeoutMs: number): Promise<boolean> {
    if (isDone()) return Promise.resolve(true);
    if (this.#isClosed) return Promise.resolve(false);
    return new Promise((resolve) => {
      const end = (result: boolean): void => {
        timer.cancel();
        this.#waiters.delete(check);
        resolve(result);
      };
      const check = (): void => {
        if (this.#isClosed || isDone()) end(!this.#isClosed);
      };
      const timer = this.#deps.clock.setTimer(Math.max(0, timeoutMs), () => end(isDone()));
      this.#waiters.add(check);
    });
  }

  /** Listeners come first, so that a change is confirmed only after they have ended what it forbids. */
  #notify(): void {
    this.#isNoticeDue = false;
    const rights = this.shown;
    if (rights !== this.#reported) {
      this.#reported = rights;
      for (const listener of this.#listeners) listener(rights);
    }
    for (const waiter of this.#waiters) waiter();
  }

  #renew(): void {
    const { clock, shard } = this.#deps;
    if (this.#isRenewing || this.#isClosed) return;
    this.#isRenewing = true;
    const startMs = clock.nowMs();
    const onReady = (failure: unknown): void => {
      // Outside of the shard's turn.
      clock.setTimer(failure === undefined ? 0 : RENEW_PAUSE_MS, () => {
        this.#isRenewing = false;
        if (failure === undefined) this.#noteComplete(startMs);
        this.#notify();
      });
    };
    shard.readBarrier(this.#freshForMs / 2, onReady, false);
  }

  /** The proof is about the replica, so it counts only if the copy is up to date with that. */
  #noteComplete(atMs: number): void {
    if (atMs > this.#completeAtMs && this.#read()) this.#completeAtMs = atMs;
  }

  /** False if the replica cannot be read now; the copy then stays as it is. */
  #read(): boolean {
    const { shard, isConclusive } = this.#deps;
    const machine = shard.machine();
    if (typeof machine === 'string') return false;
    try {
      this.#applied = this.#rightsIn(machine);
    } catch (error) {
      if (!(error instanceof CorruptError)) throw error;
      shard.foundCorrupt(error);
      return false;
    }
    this.#isOutdated = false;
    this.#source = { machine, revision: machine.currentRevision };
    if (this.#shown.isKnown || isConclusive(this.#applied)) this.#show();
    return true;
  }

  #show(): void {
    if (this.#shownFrom === this.#applied) return;
    this.#shownFrom = this.#applied;
    const wallMs = this.#deps.clock.wallMs();
    this.#shown = withoutExpired(this.#applied, wallMs);
    this.#awaitExpiry(...sameTokensSpan(this.#applied, wallMs));
  }

  /**
   * An expiry is a change like a revocation, so it ends streams, and requests need not read the clock. A clock that is
   * set back before `fromMs` takes an expiry back.
   */
  #awaitExpiry(fromMs: number, untilMs: number): void {
    const { clock } = this.#deps;
    this.#expiryTimer?.cancel();
    if (![fromMs, untilMs].some(Number.isFinite) || this.#isClosed) return;
    this.#expiryTimer = clock.setTimer(Math.max(1, Math.min(untilMs - clock.wallMs(), EXPIRY_POLL_MS)), () => {
      const wallMs = clock.wallMs();
      if (fromMs <= wallMs && wallMs < untilMs) return this.#awaitExpiry(fromMs, untilMs);
      this.#shownFrom = undefined;
      this.#show();
      this.#notify();
    });
  }

  #rightsIn(machine: StateMachine): Rights {
    const [before, source] = [this.#applied, this.#source];
    const revision = machine.get(rowKey(HEAD_KEY))?.modRevision ?? 0;
    if (revision === before.revision) return before;
    const isSequel = source?.machine === machine && before.revision > 0;
    const keys = isSequel ? keysChangedSince(machine, source.revision) : undefined;
    const rows: readonly ChangedRow[] =
      keys
        ?.filter((key) => key.startsWith(RIGHTS_PREFIX))
        .map((key) => ({ key, value: machine.get(utf8.encode(key))?.value.slice() })) ?? rowsIn(machine, RIGHTS_RANGE);
    const own = rows.map(({ key, value }) => ({ key: key.slice(RIGHTS_PREFIX.length), value }));
    return withRows(keys === undefined ? NO_RIGHTS : before, own, revision, (key, reason) => {
      const message =
        'cannot read an entry of the users and rights, so it allows nothing; if another node runs a newer version of kvorum, upgrade this node';
      // Without the last part, which may be the hash of a token.
      this.#deps.log.warn(message, { key: key.split('/', 2).join('/'), reason });
    });
  }
}
