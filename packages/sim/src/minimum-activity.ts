/** Minimum activity of a run. If all clients only wait until the faults are over, the run proves nothing, and fails. */

/** What happened in a run. */
export interface Activity {
  readonly simulatedMs: number;
  /** Duration of the fault phase. */
  readonly faultyMs: number;
  /** Acknowledged operations. */
  readonly acknowledged: number;
  /** Possible kinds of work that never happened. */
  readonly neverDone: readonly string[];
  /** Faults that happened. */
  readonly faults: number;
  /** Lines of the event log. */
  readonly lines: number;
}

const HALF_MINUTE_MS = 30_000;

/** Average per 30 s of simulated time; for faults, per 30 s of the phase with faults. */
const leastPerHalfMinute = { acknowledged: 500, faults: 10, lines: 10_000 } as const;

const names = ['acknowledged', 'faults', 'lines'] as const;

/** Describes each count that is below its minimum; empty if there is none. A `margin` above 1 raises the minimums. */
export function missedMinimums(activity: Activity, margin = 1): string[] {
  const tooFew = names
    .filter((name) => isBehind(activity, name, margin))
    .map((name) => {
      const seconds = (timeFor(activity, name) / 1000).toFixed(1);
      return `${activity[name]} ${name} in ${seconds} s, at least ${leastPerHalfMinute[name]} are asked for in 30 s`;
    });
  return [...tooFew, ...activity.neverDone.map((work) => `no ${work} was ever done`)];
}

/** Whether one kind of count is below its minimum so far. */
export function isBehind(activity: Activity, name: (typeof names)[number], margin = 1): boolean {
  return activity[name] < (margin * leastPerHalfMinute[name] * timeFor(activity, name)) / HALF_MINUTE_MS;
}

function timeFor({ simulatedMs, faultyMs }: Activity, name: (typeof names)[number]): number {
  return name === 'faults' ? faultyMs : simulatedMs;
}
