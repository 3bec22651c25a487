/** `kvorum import`: writes the keys of a file, an etcd or a Redis. */
import { Command, InvalidArgumentError, Option } from 'commander';
import { identityOption } from '../backup/encryption.js';
import { usageError } from '../command-error.js';
import { SOURCE_PASSWORD_VARIABLE } from '../config/variables.js';
import type { Terminal } from '../terminal.js';
import { formatNames } from '../transfer/formats.js';
import type { ImportFlags } from '../transfer/run-import.js';
import { addDataFlags } from './client-flags.js';

const EXAMPLES = `
Examples:
  kvorum import keys.jsonl --dry-run
  kvorum import .env --prefix config/
  kvorum import customers.csv --key-column id --prefix customers/
  kvorum import keys.jsonl --strip-prefix old/ --prefix new/
  kvorum import monday.backup --only customers/ --skip-existing
  kvorum import redis://localhost:6379 --only session:
  kvorum import etcd://root@10.0.0.1:2379 --source-password-file password
  consul kv export | kvorum import -`;

export function importCommand(terminal: Terminal): Command {
  const command = new Command('import')
    .summary('write the keys of a file, an etcd or a Redis')
    .description(
      'Reads the output of kvorum export, a JSON object, JSON records, CSV, an env file, the output of consul kv export or some keys of a backup, or copies from a running etcd or Redis. Checks everything before it writes. An interrupted import can be repeated.',
    )
    .argument(
      '<source>',
      'a file, "-" for stdin, etcd://HOST:PORT or redis://HOST:PORT/DATABASE; etcds:// and rediss:// use TLS',
    )
    .option('--dry-run', 'write nothing, and say what would be created and overwritten')
    .option('--skip-existing', 'leave keys that exist as they are')
    .option('--only <prefix>', 'take only the keys that begin with this')
    .option('--from-keyspace <name>', 'backup: the keyspace to read (default: its only one, else that of --keyspace)')
    .addOption(identityOption())
    .option('--strip-prefix <text>', 'remove this from the start of each key')
    .option('--prefix <text>', 'put this before each key')
    .addOption(new Option('--keep-last', 'if a file has a key twice, take its last value').conflicts('skipExisting'))
    .addOption(new Option('--format <name>', 'the format, instead of detecting it').choices(Object.keys(formatNames)))
    .option(
      '--encoding <name>',
      'the encoding, such as windows-1252 (default: UTF-8, or UTF-16 with a byte order mark)',
      readEncoding,
    )
    .option('--key-column <name>', 'CSV and JSON records: the column of the keys; each row becomes a JSON value')
    .option('--delimiter <text>', 'CSV: what separates cells, instead of detecting it', readDelimiter)
    .addOption(new Option('--ttl-unit <unit>', 'CSV: the unit of a ttl without one').choices(['s', 'ms']))
    .addOption(new Option('--spaces <how>', 'CSV: what to do with spaces around cells').choices(['trim', 'keep']))
    .addOption(
      new Option('--quotes <how>', 'CSV: what to do with double quotes around cells').choices(['remove', 'keep']),
    )
    .addOption(
      new Option('--backslashes <how>', 'CSV: what to do with \\n, \\r, \\t and \\\\').choices(['keep', 'unescape']),
    )
    .option(
      '--source-password-file <file>',
      `file with the password of etcd or Redis (or the password in ${SOURCE_PASSWORD_VARIABLE})`,
    )
    .option('--source-ca <file>', 'as --ca, for etcd or Redis')
    .option('--source-cert <file>', 'as --cert, for etcd or Redis')
    .option('--source-key <file>', 'as --key, for etcd or Redis');
  return addDataFlags(terminal, command, 'time limit for each write, not for the whole import (default: 30s)')
    .addHelpText('after', EXAMPLES)
    .action(async (source: string, flags: ImportFlags) => {
      if (source === '') throw usageError('the file name is empty');
      // The help of all commands loads this file, and should not load the parsers.
      const { runImport } = await import('../transfer/run-import.js');
      await runImport(terminal, source, flags);
    });
}

function readEncoding(name: string): string {
  try {
    return new TextDecoder(name).encoding;
  } catch {
    throw new InvalidArgumentError('Allowed: the name of an encoding, such as utf-8, utf-16le or windows-1252.');
  }
}

function readDelimiter(text: string): string {
  if (!/^[^"\r\n]+$/.test(text)) throw new InvalidArgumentError('Allowed: text without a quote or a line end.');
  return text === '\\t' ? '\t' : text;
}
