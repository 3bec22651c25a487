/** The command line of the cluster test. */
import { parseArgs } from 'node:util';
import { readInteger, readSeed } from '../lib/command.mjs';
import { phases } from './dull/phases.mjs';
import { scenarios } from './scenarios/all.mjs';

/** Every other scenario runs unless it is left out, so that a new one cannot be forgotten. */
const ONLY_BY_NAME = ['overwrite', 'soak'];
const PHASES = Object.keys(phases);
const AWAY_SECONDS = 360;
const KILLS = 20;
const MEGABYTES = 200;
const MINUTES = 60;
const MINUTES_MIN = 1;
const MINUTES_MAX = 7 * 24 * 60;

export const USAGE = `usage: npm run cluster-test -- [OPTION…] [NAME…]

  NAME            only these scenarios; without a name all but ${ONLY_BY_NAME.join(' and ')}:
${scenarios.map(({ name, about }) => `                    ${name.padEnd(16)} ${about}`).join('\n')}
  --skip NAME     leave this scenario out; can be repeated
  --no-skips      a scenario fails if a program or the build of the last release is missing
  --in-memory     keep the data of the nodes in memory; their logs stay on disk
  --seed N        victims and pauses (default: random, and printed)
  --megabytes N   the data of the scenarios with keyspaces (default: ${MEGABYTES})
  --minutes N     the length of the soak after its upgrade (default: ${MINUTES})
  --jobs N        the jobs of queue-kills, queue-groups and queue-cancels, or the callers of queue-results
  --away-seconds N  how long the node of dead-node and hung-disk stays away (default: ${AWAY_SECONDS})
  --kills N       how often failover kills the leader (default: ${KILLS})
  --increments N  failover makes at least this many increments, at full speed (default: 0, a light load)
  --phase NAME    dull runs only this phase; can be repeated:
                    ${PHASES.join(', ')}
  --keep DIR      failover writes its histories there, one file per key, for \`npm run check-history\``;

const FLAGS = {
  skip: { type: 'string', multiple: true, default: [] },
  'no-skips': { type: 'boolean', default: false },
  'in-memory': { type: 'boolean', default: false },
  seed: { type: 'string' },
  megabytes: { type: 'string', default: String(MEGABYTES) },
  minutes: { type: 'string', default: String(MINUTES) },
  jobs: { type: 'string', default: '0' },
  'away-seconds': { type: 'string', default: String(AWAY_SECONDS) },
  kills: { type: 'string', default: String(KILLS) },
  increments: { type: 'string', default: '0' },
  phase: { type: 'string', multiple: true, default: PHASES },
  keep: { type: 'string' },
  help: { type: 'boolean', default: false },
};

/** Invalid arguments; the message is for users. */
export class OptionsError extends Error {}

/** Reads the arguments; throws an OptionsError. Of a repeated number, the last counts: `failover-test` relies on it. */
export function readOptions(args) {
  try {
    const { values, positionals } = parseArgs({ args, options: FLAGS, allowPositionals: true });
    const integer = (name, min, max) => readInteger(`--${name}`, values[name], min, max);
    const { phase } = values;
    for (const name of phase) requireOneOf('--phase', name, PHASES);
    return {
      scenarios: choose(positionals, values.skip),
      phases: PHASES.filter((name) => phase.includes(name)),
      allowsSkips: !values['no-skips'],
      isInMemory: values['in-memory'],
      seed: readSeed(values.seed),
      megabytes: integer('megabytes', 1, 1_000_000),
      minutes: integer('minutes', MINUTES_MIN, MINUTES_MAX),
      jobs: integer('jobs', 0, 100_000_000),
      awaySeconds: integer('away-seconds', 30, 3600),
      kills: integer('kills', 0, 1000),
      increments: integer('increments', 0, 10_000_000),
      keep: values.keep,
      isHelp: values.help,
    };
  } catch (error) {
    throw new OptionsError(error.message);
  }
}

function requireOneOf(flag, value, known) {
  if (!known.includes(value)) throw new Error(`${flag} must be one of ${known.join(', ')}`);
}

function choose(named, skipped) {
  const unknown = [...named, ...skipped].filter((given) => scenarios.every(({ name }) => name !== given));
  if (unknown.length > 0) throw new Error(`there is no scenario ${unknown.join(' or ')}`);
  const isWanted = (name) => (named.length === 0 ? !ONLY_BY_NAME.includes(name) : named.includes(name));
  const chosen = scenarios.filter(({ name }) => isWanted(name) && !skipped.includes(name));
  if (chosen.length === 0) throw new Error('--skip leaves no scenario');
  return chosen;
}
