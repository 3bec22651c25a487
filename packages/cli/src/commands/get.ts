/** `kvorum get`: prints values. */
import { Command } from 'commander';
import { byteField, showJson, showOnTerminal } from '../bytes-text.js';
import { withClient } from '../client/connection.js';
import { CommandError } from '../command-error.js';
import { printLine } from '../output.js';
import type { Terminal } from '../terminal.js';
import {
  addDataFlags,
  addKeyFlags,
  inKeyspace,
  type KeyFlags,
  prefixText,
  readKey,
  revisionOption,
  serializableOption,
} from './client-flags.js';

interface GetFlags extends KeyFlags {
  readonly revision?: number;
  readonly serializable?: boolean;
  readonly prefix?: boolean;
}

export function getCommand(terminal: Terminal): Command {
  const command = new Command('get')
    .summary('print the value of a key')
    .description(
      'Prints the value: exactly into a pipe or file, and with control codes escaped in a terminal. Exit code 1 if the key does not exist.',
    )
    .argument('<key>', 'the key')
    .option('--prefix', 'print all keys that begin with KEY, and their values, like kvorum ls')
    .addOption(revisionOption('--revision <n>', 'read the value that the key had at this revision'))
    .addOption(serializableOption());
  return addDataFlags(terminal, addKeyFlags(command))
    .addHelpText(
      'after',
      '\nExamples:\n  kvorum get hello\n  kvorum get config/app --json\n  kvorum get hello --revision 7\n  kvorum get config/ --prefix\n  kvorum get --base64 /wA=',
    )
    .action(async (text: string, flags: GetFlags) => {
      if (flags.prefix === true) {
        const { listKeys } = await import('./ls.js');
        await listKeys(terminal, { ...flags, prefix: prefixText(text, flags) });
        return;
      }
      const key = readKey(text, flags.base64);
      const found = await withClient(terminal, flags, (client) =>
        client.get(key, {
          revision: flags.revision,
          consistency: flags.serializable === true ? 'serializable' : 'linearizable',
        }),
      );
      if (found === undefined)
        throw new CommandError('failed', `key not found${inKeyspace(flags)}`, { code: 'KEY_NOT_FOUND' });
      const { value, modRevision, createRevision, version, revision, ttlMs } = found;
      if (flags.json === true) {
        const revisions = { modRevision, createRevision, version, revision, ttlMs };
        printLine(terminal.stdout, showJson({ ...byteField('key', key), ...byteField('value', value), ...revisions }));
        return;
      }
      // Programs get exactly the value; in a terminal, the prompt starts on a new line.
      if (terminal.isTty) printLine(terminal.stdout, showOnTerminal(value).replace(/\n$/, ''));
      else terminal.stdout.write(value);
    });
}
