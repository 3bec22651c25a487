/**
 * The settings limit the MVCC history by age and by size, but a compaction needs a revision. This file translates: it
 * keeps a short time series of the newest revision and the sizes at that time. Beyond 128 samples it downsamples, by
 * dropping every second one. Pure.
 *
 * For example, the samples say that revision 400 was the newest at 10:00, and 900 at 10:05. To keep an hour of history
 * at 11:03, `newestAt` gives revision 400.
 *
 * The times are from this replica's own clock. So clocks of different nodes are never compared, and a new leader can
 * use the samples that it made as a follower. After a restart, history may be kept longer, never shorter.
 */

export interface Sample {
  readonly atMs: number;
  /** The newest revision at that time. */
  readonly revision: number;
  /** The state machine's counter at that time. Bytes superseded later remain after a compaction to `revision`. */
  readonly supersededBytes: number;
  /** The size of the live keys. A stored sample has the highest one until the next sample. */
  readonly liveBytes: number;
}

const SAMPLES_MAX = 128;
const STEP_MS_MIN = 1_000;
const STEP_BYTES_MIN = 2 ** 20;

/** At most {@link SAMPLES_MAX} samples, evenly spread over the time that they cover. */
export class HistorySamples {
  /** From before the first call of `note`. They are spread by size, and do not count for the limit. */
  earlier: readonly Sample[] = [];
  #samples: Sample[] = [];
  /** Distance of the samples in steps: a power of two. */
  #spread = 1;

  /** The most live bytes since the last call of `note`. */
  notePeak(liveBytes: number): void {
    const last = this.#samples.pop();
    if (last !== undefined) this.#samples.push(merged(last, { ...last, liveBytes }));
  }

  /** Call it regularly, also if nothing has changed. */
  note(sample: Sample): void {
    const last = this.#samples.at(-1);
    if (last !== undefined) {
      const isFar =
        sample.atMs - last.atMs >= STEP_MS_MIN * this.#spread ||
        sample.supersededBytes - last.supersededBytes >= STEP_BYTES_MIN * this.#spread;
      if (sample.revision === last.revision || !isFar) {
        this.#samples[this.#samples.length - 1] = merged(last, sample);
        return;
      }
    }
    this.#samples.push(sample);
    if (this.#samples.length <= SAMPLES_MAX) return;
    this.#spread *= 2;
    this.#samples = this.#samples.flatMap((each, at, all) => (at % 2 === 0 ? merged(each, all[at + 1]) : []));
  }

  /** The peak size of the live keys within the history that the samples cover. */
  get liveBytesMax(): number {
    return Math.max(0, ...this.earlier.concat(this.#samples).map(({ liveBytes }) => liveBytes));
  }

  /** History was compacted to `revision`. */
  forgetBelow(revision: number): void {
    if (this.earlier.length > 0) this.earlier = this.earlier.filter((sample) => sample.revision >= revision);
    if ((this.#samples[0]?.revision ?? revision) >= revision) return;
    this.#samples = this.#samples.filter((sample) => sample.revision >= revision);
    while (this.#spread > 1 && this.#samples.length < SAMPLES_MAX / 4) this.#spread /= 2;
  }

  /** A revision that was the newest at `atMs`, or earlier; 0 if unknown. */
  newestAt(atMs: number): number {
    return this.#samples.findLast((sample) => sample.atMs <= atMs)?.revision ?? 0;
  }

  /**
   * The first known revision after which at most `bytesMax` bytes were superseded; 0 if there is none.
   * `supersededBytes` is the state machine's current counter.
   */
  firstWithin(bytesMax: number, supersededBytes: number): number {
    const all = this.earlier.concat(this.#samples);
    return all.find((sample) => supersededBytes - sample.supersededBytes <= bytesMax)?.revision ?? 0;
  }
}

/** Merges two neighbours into the first, which keeps the higher peak of live bytes. */
export function merged(sample: Sample, next = sample): Sample {
  return { ...sample, liveBytes: Math.max(sample.liveBytes, next.liveBytes) };
}
