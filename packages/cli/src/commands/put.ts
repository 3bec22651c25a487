/** `kvorum put`: writes a value. */
import { requestBytesMax } from '@kvorum/protocol';
import { Command, Option } from 'commander';
import { byteField } from '../bytes-text.js';
import { withClient } from '../client/connection.js';
import { readInput } from '../input.js';
import { printJson, printLine } from '../output.js';
import type { Terminal } from '../terminal.js';
import {
  addClientFlags,
  addKeyFlags,
  type KeyFlags,
  readLease,
  readKey,
  revisionOption,
  readTtl,
} from './client-flags.js';

interface PutFlags extends KeyFlags {
  readonly ifRevision?: number;
  readonly ifAbsent?: boolean;
  readonly ttl?: number | 'keep';
  readonly lease?: bigint;
}

const EXAMPLES = `
Examples:
  kvorum put hello world
  kvorum put config/app - < app.json
  kvorum put lock me --if-absent --ttl 30s
  kvorum put hello again --if-revision 7`;

export function putCommand(terminal: Terminal): Command {
  const command = new Command('put')
    .alias('set')
    .summary('write a value')
    .description('Writes the value, and prints the new revision as soon as a majority of the voters has it on disk.')
    .argument('<key>', 'the key')
    .argument('<value>', 'the value, or "-" to read the value from stdin')
    .addOption(
      revisionOption('--if-revision <n>', 'write only if the key was last changed at this revision').conflicts(
        'ifAbsent',
      ),
    )
    .option('--if-absent', 'write only if the key does not exist')
    .addOption(
      new Option(
        '--ttl <time>',
        'the key expires after this time, such as 30s or 12h; with "keep", the key keeps its current expiry time',
      )
        .argParser((text) => (text === 'keep' ? text : readTtl(text)))
        .conflicts('lease'),
    )
    .addOption(new Option('--lease <id>', 'delete the key when this lease expires or is revoked').argParser(readLease));
  return addClientFlags(addKeyFlags(command))
    .addHelpText('after', EXAMPLES)
    .action(async (text: string, valueText: string, flags: PutFlags) => {
      const key = readKey(text, flags.base64);
      const value = valueText === '-' ? await readInput(terminal, requestBytesMax) : Buffer.from(valueText, 'utf8');
      const { ifRevision, ifAbsent, ttl, lease } = flags;
      const lifetime = { ttl, lease: lease === undefined ? undefined : { id: lease } };
      const condition = ifRevision === undefined ? { ifAbsent } : { ifModRevision: ifRevision };
      const result = await withClient(terminal, flags, (client) =>
        client.set(key, value, { ...condition, ...lifetime }),
      );
      if (flags.json === true) printJson(terminal.stdout, { ...byteField('key', key), ...result });
      else printLine(terminal.stdout, `ok, revision ${result.revision}`);
    });
}
