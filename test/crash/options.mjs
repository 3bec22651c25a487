/** The command line of the crash test. */
import { parseArgs } from 'node:util';
import { readInteger, readSeed } from '../lib/command.mjs';
import { BUGS } from './lib/bugs.mjs';

export const USAGE = `usage: npm run crash-test -- [--rounds N] [--seed N] [--switch NAME] [--no-mutant]

  --rounds N     rounds without a planted bug (default 30); more follow if too few writes were acknowledged
  --seed N       decides what is killed and when (default: random, and printed)
  --switch NAME  run only nodes with a planted bug: ack-before-append (found by killing processes) or
                 ack-before-sync (rarely found here: written data survives the process, but not a power failure)
  --no-mutant    skip the rounds with ack-before-append at the end`;

/** Reads the arguments; throws an Error with a message for users. */
export function readOptions(args) {
  const { values } = parseArgs({
    args,
    options: {
      rounds: { type: 'string', default: '30' },
      seed: { type: 'string' },
      switch: { type: 'string' },
      'no-mutant': { type: 'boolean', default: false },
      help: { type: 'boolean', default: false },
    },
  });
  if (values.switch !== undefined && !BUGS.has(values.switch))
    throw new Error(`--switch takes ${[...BUGS.keys()].join(' or ')}`);
  return {
    rounds: readInteger('--rounds', values.rounds, 1, 1000),
    seed: readSeed(values.seed),
    testSwitch: values.switch,
    withMutant: !values['no-mutant'] && values.switch === undefined,
    isHelp: values.help,
  };
}
