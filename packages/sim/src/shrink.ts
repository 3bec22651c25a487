/**
 * Looks for a shorter run that still fails: first fewer kinds of faults, then a shorter phase with faults, then fewer
 * steps. Each attempt uses the same seed.
 */
import type { FixedKnobs } from './knobs.js';
import { type Answer, type Order, runOrder } from './order.js';

/** The smallest failing run. Undefined if the run does not fail. */
export async function shrink(order: Order): Promise<Answer | undefined> {
  let best = await runOrder(order);
  if (best.report.violations.length === 0) return undefined;
  const tryWith = async (fixed: FixedKnobs, steps?: number): Promise<boolean> => {
    // Rights are not drawn once a knob is given.
    const { rightsEveryMs } = best.report.knobs;
    const kept = { ...best.order.fixed, ...(rightsEveryMs > 0 ? { rightsEveryMs } : {}) };
    const smaller = { ...best.order, fixed: { ...kept, ...fixed }, steps: steps ?? best.order.steps };
    const answer = await runOrder(smaller);
    if (answer.report.violations.length === 0) return false;
    best = answer;
    return true;
  };
  if (best.report.knobs.membershipEveryMs > 0) await tryWith({ membershipEveryMs: 0 });
  if (best.report.knobs.failpoints.length > 0) await tryWith({ failpoints: [] });
  if (best.report.knobs.sureFaults.length > 0) await tryWith({ sureFaults: [] });
  for (const kind of best.report.knobs.faults) {
    const faults = best.report.knobs.faults.filter((other) => other !== kind);
    if (faults.length > 0) await tryWith({ faults });
  }
  const { faultsMs } = best.report.knobs;
  await bisect(0, faultsMs, 500, (middle) => tryWith({ faultsMs: middle }));
  // What fails only after the faults cannot be cut short.
  const { steps } = best.report;
  if (await tryWith({}, steps)) await bisect(0, steps, 1, (middle) => tryWith({}, middle));
  return best;
}

/** Finds approximately the smallest failing number above `low`; `high` fails. */
async function bisect(
  low: number,
  high: number,
  precision: number,
  fails: (middle: number) => Promise<boolean>,
): Promise<void> {
  let [passing, failing] = [low, high];
  while (failing - passing > precision) {
    const middle = (passing + failing) >> 1;
    if (await fails(middle)) failing = middle;
    else passing = middle;
  }
}
