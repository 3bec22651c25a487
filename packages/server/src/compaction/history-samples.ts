/**
 * Remembers which revision was the newest at which time, as a few marks timed by this replica's own clock. So clocks of
 * different nodes are never compared, and a new leader can use the marks that it made as a follower. After a restart,
 * history may be kept longer, never shorter. Pure.
 */

export interface Mark {
  readonly atMs: number;
  /** The newest revision at that time. */
  readonly revision: number;
  /** The state machine's counter at that time. Bytes superseded later remain after a compaction to `revision`. */
  readonly supersededBytes: number;
  /** The size of the live keys. A stored mark has the highest one until the next mark. */
  readonly liveBytes: number;
}

const MARKS_MAX = 128;
const STEP_MS_MIN = 1_000;
const STEP_BYTES_MIN = 2 ** 20;

/** At most {@link MARKS_MAX} marks, evenly spread over the time that they cover. */
export class HistorySamples {
  /** From before the first call of `note`. They are spread by size, and do not count for the limit. */
  earlier: readonly Mark[] = [];
  #marks: Mark[] = [];
  /** Distance of the marks in steps: a power of two. */
  #spread = 1;

  /** The most live bytes since the last call of `note`. */
  notePeak(liveBytes: number): void {
    const last = this.#marks.pop();
    if (last !== undefined) this.#marks.push(merged(last, { ...last, liveBytes }));
  }

  /** Call it regularly, also if nothing has changed. */
  note(mark: Mark): void {
    const last = this.#marks.at(-1);
    if (last !== undefined) {
      const isFar =
        mark.atMs - last.atMs >= STEP_MS_MIN * this.#spread ||
        mark.supersededBytes - last.supersededBytes >= STEP_BYTES_MIN * this.#spread;
      if (mark.revision === last.revision || !isFar) {
        this.#marks[this.#marks.length - 1] = merged(last, mark);
        return;
      }
    }
    this.#marks.push(mark);
    if (this.#marks.length <= MARKS_MAX) return;
    this.#spread *= 2;
    this.#marks = this.#marks.flatMap((each, at, all) => (at % 2 === 0 ? merged(each, all[at + 1]) : []));
  }

  /** Of the history that the marks cover. */
  get liveBytesMax(): number {
    return Math.max(0, ...this.earlier.concat(this.#marks).map(({ liveBytes }) => liveBytes));
  }

  /** History was compacted to `revision`. */
  forgetBelow(revision: number): void {
    if (this.earlier.length > 0) this.earlier = this.earlier.filter((mark) => mark.revision >= revision);
    if ((this.#marks[0]?.revision ?? revision) >= revision) return;
    this.#marks = this.#marks.filter((mark) => mark.revision >= revision);
    while (this.#spread > 1 && this.#marks.length < MARKS_MAX / 4) this.#spread /= 2;
  }

  /** A revision that was the newest at `atMs`, or earlier; 0 if unknown. */
  newestAt(atMs: number): number {
    return this.#marks.findLast((mark) => mark.atMs <= atMs)?.revision ?? 0;
  }

  /**
   * The first known revision after which at most `bytesMax` bytes were superseded; 0 if there is none.
   * `supersededBytes` is the state machine's current counter.
   */
  firstWithin(bytesMax: number, supersededBytes: number): number {
    const all = this.earlier.concat(this.#marks);
    return all.find((mark) => supersededBytes - mark.supersededBytes <= bytesMax)?.revision ?? 0;
  }
}

/** A mark that also stands for the next one. */
export function merged(mark: Mark, next = mark): Mark {
  return { ...mark, liveBytes: Math.max(mark.liveBytes, next.liveBytes) };
}
