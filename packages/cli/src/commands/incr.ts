/** `kvorum incr`: adds to a number. */
import { Command, InvalidArgumentError, Option } from 'commander';
import { byteField } from '../bytes-text.js';
import { withClient } from '../client/connection.js';
import { printJson, printLine } from '../output.js';
import type { Terminal } from '../terminal.js';
import { addClientFlags, addKeyFlags, type KeyFlags, readKey, readTtl } from './client-flags.js';

interface IncrFlags extends KeyFlags {
  readonly min?: number;
  readonly max?: number;
  readonly ttl?: number;
}

const EXAMPLES = `
Examples:
  kvorum incr visits
  kvorum incr stock -3 --min 0       exit code 1 if there are fewer than three
  kvorum incr tries/ann --ttl 10m    the count starts again at 0 ten minutes after the first try`;

export function incrCommand(terminal: Terminal): Command {
  const command = new Command('incr')
    .alias('incrby')
    .summary('add to the number in a key')
    .description('Adds to an integer and prints the result. A missing key counts as 0.')
    .argument('<key>', 'the key')
    .argument('[by]', 'what to add; can be negative (default: 1)', readWhole)
    .addOption(new Option('--min <n>', 'fail if the result would be lower than this').argParser(readWhole))
    .addOption(new Option('--max <n>', 'fail if the result would be higher than this').argParser(readWhole))
    .addOption(
      new Option('--ttl <time>', 'if the key is new, it expires after this time, such as 30s').argParser(readTtl),
    );
  return addClientFlags(addKeyFlags(command))
    .addHelpText('after', EXAMPLES)
    .action(async (text: string, by: number | undefined, flags: IncrFlags) => {
      const key = readKey(text, flags.base64);
      const { min, max, ttl } = flags;
      const result = await withClient(terminal, flags, (client) => client.increment(key, { by, min, max, ttl }));
      if (flags.json === true) printJson(terminal.stdout, { ...byteField('key', key), ...result });
      else printLine(terminal.stdout, String(result.value));
    });
}

function readWhole(text: string): number {
  const value = /^[+-]?[0-9]{1,16}$/.test(text) ? Number(text) : Number.NaN;
  if (Number.isSafeInteger(value)) return value;
  throw new InvalidArgumentError('Allowed: an integer between -2^53 and 2^53.');
}
