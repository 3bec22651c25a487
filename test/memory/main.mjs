/** `npm run memory-test`: real nodes with 512 MiB under a load without end. */
import { parseArgs } from 'node:util';
import { readInteger, runCommand } from '../lib/command.mjs';

const usage = `usage: npm run memory-test -- [--seconds N] [--keys-last] [--plain-v8] | --key-bytes N [--plain-v8]

  --seconds N    how long one user adds keys, leases, watches, connections and slow uploads to three nodes (default 600)
  --keys-last    the keys and leases begin after a third of that time, when the others have borrowed their memory
  --plain-v8     the nodes run with --tune-v8 false
  --key-bytes N  instead, measure how many keys of this size one node takes`;

function readOptions(args) {
  const options = {
    seconds: { type: 'string', default: '600' },
    'keys-last': { type: 'boolean', default: false },
    'plain-v8': { type: 'boolean', default: false },
    'key-bytes': { type: 'string' },
    help: { type: 'boolean' },
  };
  const { values } = parseArgs({ args, options });
  const { seconds, 'key-bytes': keyBytes, 'keys-last': areKeysLast, help } = values;
  return {
    isHelp: help,
    areKeysLast,
    flags: values['plain-v8'] ? ['--tune-v8', 'false'] : [],
    seconds: readInteger('--seconds', seconds, 30, 3_600),
    keyBytes: keyBytes === undefined ? undefined : readInteger('--key-bytes', keyBytes, 12, 8_000),
  };
}

/** The imports need the build. */
async function run(options, onStarted) {
  if (options.keyBytes === undefined) return (await import('./campaign.mjs')).runCampaign(options, onStarted);
  return (await import('./capacity.mjs')).measureCapacity(options, onStarted);
}

await runCommand({ readOptions, usage, run });
