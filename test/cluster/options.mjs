/** The command line of the cluster test. */
import { parseArgs } from 'node:util';
import { scenarios } from './scenarios/all.mjs';

const SEED_MAX = 2 ** 32 - 1;
const MEGABYTES = 200;
const MINUTES = 60;
const MINUTES_MIN = 1;
const MINUTES_MAX = 7 * 24 * 60;

export const USAGE = `usage: npm run cluster-test -- [--seed N] [--megabytes N] [--minutes N] [--jobs N] [NAME…]

  NAME           only these scenarios; without a name all but the last three:
${scenarios.map(({ name, about }) => `                   ${name.padEnd(16)} ${about}`).join('\n')}
  --seed N       victims and pauses (default: random, and printed)
  --megabytes N  the data of the scenarios with keyspaces (default: ${MEGABYTES})
  --minutes N    the length of the soak after its upgrade (default: ${MINUTES})
  --jobs N       shared-queue also does this many jobs while leaders and workers are killed (default: 0)`;

/** Invalid arguments; the message is for users. */
export class OptionsError extends Error {}

/** Reads the arguments; throws an OptionsError. */
export function readOptions(args) {
  const { values, positionals } = parse(args);
  const unknown = positionals.filter((wanted) => scenarios.every(({ name }) => name !== wanted));
  if (unknown.length > 0) throw new OptionsError(`there is no scenario ${unknown.join(' or ')}`);
  const isChosen = ({ name, isLong }) => (positionals.length === 0 ? isLong !== true : positionals.includes(name));
  const seed = values.seed === undefined ? Math.floor(Math.random() * SEED_MAX) : Number(values.seed);
  if (!Number.isInteger(seed) || seed < 0 || seed > SEED_MAX)
    throw new OptionsError(`--seed is "${String(values.seed)}"; allowed is an integer from 0 to ${SEED_MAX}`);
  const megabytes = Number(values.megabytes ?? MEGABYTES);
  if (!Number.isInteger(megabytes) || megabytes < 1)
    throw new OptionsError(`--megabytes is "${String(values.megabytes)}"; allowed is an integer from 1`);
  const minutes = Number(values.minutes ?? MINUTES);
  if (!Number.isInteger(minutes) || minutes < MINUTES_MIN || minutes > MINUTES_MAX)
    throw new OptionsError(
      `--minutes is "${String(values.minutes)}"; allowed is an integer from ${MINUTES_MIN} to ${MINUTES_MAX}`,
    );
  const jobs = Number(values.jobs ?? 0);
  if (!Number.isInteger(jobs) || jobs < 0)
    throw new OptionsError(`--jobs is "${String(values.jobs)}"; allowed is an integer from 0`);
  return { scenarios: scenarios.filter(isChosen), seed, megabytes, minutes, jobs, isHelp: values.help };
}

function parse(args) {
  const options = {
    seed: { type: 'string' },
    megabytes: { type: 'string' },
    minutes: { type: 'string' },
    jobs: { type: 'string' },
    help: { type: 'boolean', default: false },
  };
  try {
    return parseArgs({ args, options, allowPositionals: true });
  } catch (error) {
    throw new OptionsError(error.message);
  }
}
