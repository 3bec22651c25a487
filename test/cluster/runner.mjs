/** Runs scenarios one after the other and prints a line for each. */
import { createChance } from '../lib/chance.mjs';
import { Lab } from './lib/lab.mjs';
import { isMissingProgram } from './lib/network.mjs';
import { isMissingCommit } from './lib/old-version.mjs';
import { seconds } from './lib/words.mjs';

const COUNTED_AS = { ok: 'passed', short: 'short', FAILED: 'failed', skipped: 'skipped' };

/**
 * `missing`: the reason for each unmet requirement, by name. `onLab(lab)` is called at the start of each scenario, and
 * with undefined at its end. `isOver()`: the test was told to end, so failures mean nothing now. Resolves with how many
 * scenarios passed, missed a target by a rule that they print, failed and were skipped. Without `allowsSkips`, a
 * scenario fails if it lacks something that can be installed or built.
 */
export async function runScenarios({ scenarios, missing, allowsSkips, isOver, ...shared }) {
  const counts = { passed: 0, short: 0, failed: 0, skipped: 0 };
  for (const scenario of scenarios) {
    const unmet = scenario.needs.filter((need) => missing[need] !== undefined);
    if (unmet.length > 0) {
      const mark = allowsSkips || unmet.some((need) => isLimitOfMachine(need, missing[need])) ? 'skipped' : 'FAILED';
      counts[COUNTED_AS[mark]] += 1;
      const reason = unmet.map((need) => missing[need]).join('; ');
      console.log(line(mark, undefined, scenario, reason));
      continue;
    }
    const startedMs = performance.now();
    const { mark, lines } = await runOne({ scenario, ...shared });
    if (isOver()) break;
    counts[COUNTED_AS[mark]] += 1;
    console.log(line(mark, performance.now() - startedMs, scenario, lines[0]));
    for (const more of lines.slice(1)) console.log(more);
  }
  return counts;
}

/**
 * `run` of a scenario resolves with its measurements, or with `{ short }` if it missed a target for a reason that is no
 * failure.
 */
async function runOne({ scenario, seed, sizes, network, versions, memory, onLab }) {
  const limitMs = typeof scenario.limitMs === 'function' ? scenario.limitMs(sizes) : scenario.limitMs;
  const signal = AbortSignal.timeout(limitMs);
  const lab = new Lab({ chance: createChance(seed), network, signal, memory });
  onLab(lab);
  let printed = '';
  try {
    printed = await Promise.race([scenario.run(lab, versions, sizes), overdue(signal, limitMs)]);
  } catch (error) {
    lab.problems.report('failed', error.name === 'AssertionError' ? error.message : error.stack);
  }
  // Read before the end, which active clients notice as an error.
  const { isClean: isGood, lines } = lab.problems;
  await lab.close({ keepsData: !isGood });
  onLab(undefined);
  const where = `  ${memory === undefined ? 'data and logs' : 'logs'} of the nodes, until the next run: ${lab.root}`;
  if (!isGood) return { mark: 'FAILED', lines: [printed.short ?? printed, ...lines, where] };
  return printed.short === undefined ? { mark: 'ok', lines: [printed] } : { mark: 'short', lines: [printed.short] };
}

/** Another system than Linux, no right to make namespaces or cgroups, or a clone without the last release. */
function isLimitOfMachine(need, reason) {
  if (need === 'network') return !isMissingProgram(reason);
  return need === 'linux' || need === 'cgroups' || isMissingCommit(reason);
}

function overdue(signal, limitMs) {
  return new Promise((_, reject) => {
    signal.addEventListener('abort', () => reject(new Error(`not finished in ${limitMs / 1000} s`)));
  });
}

function line(mark, ms, { name, about }, text) {
  const time = ms === undefined ? '' : seconds(ms);
  return `${mark.padEnd(7)} ${time.padStart(8)}  ${name.padEnd(16)} ${about}: ${text}`.trimEnd();
}
