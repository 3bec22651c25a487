/**
 * Which revision was the newest at which time, for reads of the past. The times are the key times of the log's entries.
 * So a mark is true on every replica, however late that applied the entry, and a wall clock that differs or jumps
 * changes nothing. Marks from a file, a parent or another replica can simply be added. Compaction never reads them. Pure.
 */
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import type { StoredMarks, TimeMark } from '../../storage/directory/time-marks-file.js';

/** The time between two marks is at most this, or that share of their age. A week of writes has about 500 marks. */
const GAP_MS = 50;
const GAP_SHARE = 1 / 20;
/** New marks are thinned out when there are this many. */
const RECENT_MAX = 64;

type State = Pick<StateMachine, 'historyId' | 'currentRevision' | 'compactRevision' | 'keyTimeMs'>;

/** One per replica. */
export class TimeMarks {
  /** Whether something was learned that is not stored yet; `added` is from elsewhere, and cannot be learned again. */
  unsaved: 'nothing' | 'applied' | 'added' = 'nothing';
  /** Whether the replica has state whose entries it has not seen, and no marks for that. */
  hasGap: boolean;
  /** Called when a snapshot has left a gap. */
  onGap: (() => void) | undefined;
  #historyId: number;
  #compactRevision: number;
  #older: readonly TimeMark[] = [];
  #recent: TimeMark[] = [];
  /** The present revision, and its time. Not an object, because most entries change it. */
  #revision: number;
  #fromMs: number;
  /** A store may learn its history id only from the log, so these wait for it. */
  #stored: StoredMarks | undefined;

  constructor(state: State, stored: StoredMarks | undefined) {
    this.#historyId = state.historyId;
    this.#compactRevision = state.compactRevision;
    this.#revision = state.currentRevision;
    // The stored key time may be later than the write of the current revision, because entries without a write advance
    // it, too. Only for revision 1, the empty store, is the start known: time 0.
    const isFirst = state.currentRevision === 1;
    this.#fromMs = isFirst ? 0 : state.keyTimeMs;
    this.#stored = stored;
    this.hasGap = stored === undefined && !isFirst;
    if (this.hasGap) this.unsaved = 'applied';
  }

  /** An entry was applied. */
  applied({ compactRevision, currentRevision, historyId, keyTimeMs }: State): void {
    this.#compactRevision = compactRevision;
    if (historyId !== this.#historyId) this.#beginHistory(historyId);
    if (currentRevision === this.#revision) return;
    if (keyTimeMs - (this.#recent.at(-1)?.[2] ?? Number.NEGATIVE_INFINITY) > GAP_MS) this.#keepPresent(keyTimeMs);
    this.#revision = currentRevision;
    this.#fromMs = keyTimeMs;
    if (this.unsaved === 'nothing') this.unsaved = 'applied';
  }

  /** A snapshot has replaced the state. */
  replaced(state: State): void {
    this.#keepPresent(this.#fromMs);
    this.#compactRevision = state.compactRevision;
    this.#revision = state.currentRevision;
    this.#fromMs = state.keyTimeMs;
    if (state.historyId !== this.#historyId) this.#beginHistory(state.historyId);
    this.hasGap = true;
    this.onGap?.();
  }

  /** Marks of another history are ignored. */
  add({ historyId, marks }: StoredMarks): void {
    if (historyId !== this.#historyId) return;
    this.#older = this.#merged(marks);
    this.hasGap = false;
    this.unsaved = 'added';
  }

  /** In the order of revisions. Only the first one can be of a compacted revision. */
  all(): StoredMarks {
    return { historyId: this.#historyId, marks: this.#merged([[this.#revision, this.#fromMs, this.#fromMs]]) };
  }

  #keepPresent(untilMs: number): void {
    this.#recent.push([this.#revision, this.#fromMs, untilMs]);
    if (this.#recent.length < RECENT_MAX) return;
    this.#older = this.#merged([]);
    this.#recent = this.#recent.slice(-1);
  }

  /** A history gets its id a moment after it has begun, and keeps its marks then. */
  #beginHistory(historyId: number): void {
    if (this.#historyId !== 0) [this.#older, this.#recent] = [[], []];
    this.#historyId = historyId;
  }

  #merged(more: readonly TimeMark[]): readonly TimeMark[] {
    if (this.#stored?.historyId === this.#historyId) {
      this.#older = [...this.#stored.marks, ...this.#older];
      this.#stored = undefined;
    }
    const marks = joined([...this.#older, ...this.#recent, ...more]);
    const compacted = marks.findLastIndex(([revision]) => revision < this.#compactRevision);
    return thinned(marks.slice(Math.max(0, compacted)));
  }
}

/** Sorted, with one mark for each revision. */
function joined(marks: TimeMark[]): readonly TimeMark[] {
  const result: TimeMark[] = [];
  for (const mark of marks.sort((a, b) => a[0] - b[0])) {
    const last = result.at(-1);
    if (last?.[0] !== mark[0]) result.push(mark);
    else result[result.length - 1] = [mark[0], Math.min(last[1], mark[1]), Math.max(last[2], mark[2])];
  }
  return result;
}

/** Leaves out each mark whose neighbours are near enough to each other. So the revision of a long pause stays. */
function thinned(marks: readonly TimeMark[]): readonly TimeMark[] {
  const newestMs = marks.at(-1)?.[1] ?? 0;
  const result: TimeMark[] = [];
  for (const [at, mark] of marks.entries()) {
    const [beforeMs, afterMs] = [result.at(-1)?.[2], marks[at + 1]?.[1]];
    if (beforeMs === undefined || afterMs === undefined) result.push(mark);
    else if (afterMs - beforeMs > Math.max(GAP_MS, GAP_SHARE * (newestMs - afterMs))) result.push(mark);
  }
  return result;
}
