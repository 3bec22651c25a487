/**
 * `npm run crash-test`: kills three real processes under load; see README.md. Then the same with nodes that acknowledge
 * before they write, to check the test itself. Exit code 0 only if the first lose nothing and the second are caught.
 */
import { createChance } from '../lib/chance.mjs';
import { runCommand } from '../lib/command.mjs';
import { planIncidents } from './lib/incidents.mjs';
import { readOptions, USAGE } from './options.mjs';
import { caughtWords, missedLines, problemLines, roundLine, summaryLines } from './report.mjs';

const MUTANT = 'ack-before-append';
const MUTANT_ROUNDS = 10;
/**
 * Fewer writes prove too little, so a slow machine runs more rounds. That ends: a round fails unless it has the
 * `RECOVERED_WRITES` of campaign.mjs.
 */
const ACKNOWLEDGED_PER_ROUND_MIN = 700;

async function run({ rounds, seed, testSwitch, onStarted, keepsData = true }) {
  // Loads the new build.
  const { runCampaign } = await import('./campaign.mjs');
  const chance = createChance(seed);
  let acknowledged = 0;
  const isEnough = () => acknowledged >= rounds * ACKNOWLEDGED_PER_ROUND_MIN;
  const plan =
    testSwitch === undefined ? planIncidents(rounds, chance, isEnough) : Array.from({ length: rounds }, () => 'all');
  const startedMs = performance.now();
  const onRound = (round) => {
    acknowledged += round.acknowledged;
    console.log(roundLine(round));
  };
  const result = await runCampaign({ plan, chance, testSwitch, keepsData, onRound, onStarted });
  for (const line of summaryLines(result, (performance.now() - startedMs) / 1000)) console.log(line);
  return result;
}

/** True if nothing is wrong. */
async function runReal(options) {
  const result = await run(options);
  const { ledger } = result;
  if (!ledger.isClean) for (const line of ['PROBLEMS', ...problemLines(result)]) console.log(line);
  return ledger.isClean;
}

/** True if nothing is wrong. */
async function runLargeDelete({ seed, onStarted }) {
  const { killInLargeDelete } = await import('./large-delete.mjs');
  const result = await killInLargeDelete({ chance: createChance(seed), onStarted });
  const { isClean } = result.ledger;
  console.log(`\nkills while a large delete is applied, gathered and committed: ${isClean ? 'passed' : 'PROBLEMS'}`);
  if (!isClean) for (const line of problemLines(result)) console.log(line);
  return isClean;
}

/** True if the planted bug was found. */
async function runMutant(options) {
  console.log(`\nnodes with the bug ${MUTANT}: must be caught within ${MUTANT_ROUNDS} rounds`);
  const result = await run({ ...options, rounds: MUTANT_ROUNDS, testSwitch: MUTANT, keepsData: false });
  // Nodes that do not start, or only answer with errors, prove nothing.
  const isCaught = [...result.ledger.problems.keys()].some((kind) => !['ended', 'stuck', 'answer'].includes(kind));
  if (isCaught) console.log(`${MUTANT}: caught (${caughtWords(result)})`);
  else console.log(`${MUTANT}: NOT CAUGHT: ${missedLines(result).join('\n')}`);
  return isCaught;
}

async function main(given, onStarted) {
  const options = { ...given, onStarted };
  const what = `${options.rounds} rounds on Node.js ${process.versions.node}`;
  console.log(`crash test: ${what}, seed ${options.seed} (repeat with --seed ${options.seed})`);
  const isReal = (await runReal(options)) && (await runLargeDelete(options));
  const isCaught = options.withMutant ? await runMutant(options) : true;
  console.log(isReal && isCaught ? '\ncrash test passed' : '\ncrash test FAILED');
  return isReal && isCaught;
}

await runCommand({ readOptions, usage: USAGE, run: main });
