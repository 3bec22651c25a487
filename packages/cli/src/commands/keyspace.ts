/** `kvorum keyspace`: creates, shows, changes and drops keyspaces. */
import { counted } from '@kvorum/server/internal/cluster/health/words.js';
import { splitAtKind } from '@kvorum/server/internal/placement/keyspace-changes.js';
import { maxBytesKind, WHEN_FULL } from '@kvorum/server/internal/placement/quotas.js';
import { REPLICAS_MAX, SHARDS_MAX } from '@kvorum/server/internal/registry/placement.js';
import { integer } from '@kvorum/server/options/option-kinds.js';
import { Command, Option } from 'commander';
import type { ShownAnswer } from '../client/json-answer.js';
import { askKeyspace, dropKeyspace, fetchKeyspaces, locateKey } from '../client/keyspaces.js';
import { usageError } from '../command-error.js';
import { alteredLines, createdLines, describeLines, keyspaceTable, locationLines } from '../keyspace-text.js';
import { printJson, printLines } from '../output.js';
import { confirmName } from '../confirm-name.js';
import type { Terminal } from '../terminal.js';
import { addClientFlags, addKeyFlags, type ClientFlags, numberOption, readKey } from './client-flags.js';
import { keyspaceRestoreCommand } from './keyspace-restore.js';

const EXAMPLES = `
Examples:
  kvorum keyspace create orders --replicas 3
  kvorum keyspace create sessions --shards 16
  kvorum keyspace list
  kvorum keyspace alter orders --replicas 5`;

const WAIT = 'how long to wait for the result; after that, the change continues in the background (default: 30s)';
const SHARDS = 'spread its keys over this many shards, which split as it grows. Without it, the keyspace is plain';
const SHARD_COUNTS = Array.from({ length: Math.log2(SHARDS_MAX) + 1 }, (_, power) => String(2 ** power));
const ANSWER = 'time limit for the answer (default: 5s)';

interface SettingFlags extends ClientFlags {
  readonly replicas?: number;
  readonly shards?: string;
  /** 0 for off. */
  readonly splitAt?: number;
  /** 0 for none. */
  readonly maxBytes?: number;
  readonly whenFull?: string;
}

export function keyspaceCommand(terminal: Terminal): Command {
  return new Command('keyspace')
    .summary('create, show, change and drop keyspaces')
    .description(
      'A keyspace is a separate set of keys that only some nodes hold. Any node answers requests for it. To use one, add --keyspace NAME to a command such as put or get.',
    )
    .addHelpText('after', EXAMPLES)
    .addCommand(createCommand(terminal))
    .addCommand(listCommand(terminal))
    .addCommand(describeCommand(terminal))
    .addCommand(locateCommand(terminal))
    .addCommand(alterCommand(terminal))
    .addCommand(dropCommand(terminal))
    .addCommand(keyspaceRestoreCommand(terminal));
}

function createCommand(terminal: Terminal): Command {
  const command = new Command('create')
    .summary('create a keyspace')
    .description(
      'Creates a keyspace, and ends when it serves. If the cluster has fewer nodes than replicas, the keyspace grows when nodes join.',
    )
    .argument('<name>', 'letters, digits, "-", "_" and "."')
    .addOption(replicasOption(' (default: 3)'))
    .addOption(new Option('--shards <count>', SHARDS).choices(SHARD_COUNTS))
    .addOption(splitAtOption(' (default: 1GiB)'))
    .option('--if-missing', 'if the keyspace exists, leave it as it is, and succeed');
  return addClientFlags(addQuotaFlags(command), WAIT)
    .addHelpText(
      'after',
      '\nExamples:\n  kvorum keyspace create orders\n  kvorum keyspace create sessions --shards 16\n  kvorum keyspace create cache --max-bytes 2GiB --when-full evict-oldest --if-missing',
    )
    .action(async (name: string, flags: SettingFlags & { ifMissing?: true }) => {
      const { shards, ifMissing, timeout } = flags;
      const answer = await askKeyspace(terminal, flags, 'PUT', name, { ...settingsOf(flags), ifMissing, timeout });
      print(terminal, flags, answer, (keyspace) => createdLines(keyspace, shards, flags));
    });
}

function listCommand(terminal: Terminal): Command {
  const command = new Command('list')
    .alias('ls')
    .summary('list all keyspaces')
    .description('Lists all keyspaces with their state, their nodes and their size.');
  return addClientFlags(command, ANSWER)
    .addHelpText('after', '\nExample:\n  kvorum keyspace list')
    .action(async (flags: ClientFlags) =>
      print(terminal, flags, await fetchKeyspaces(terminal, flags), ({ keyspaces }) => keyspaceTable(keyspaces)),
    );
}

function describeCommand(terminal: Terminal): Command {
  const command = new Command('describe')
    .summary('show where a keyspace is, and how large')
    .description('Shows the shards of a keyspace as their replicas report them: slots, nodes, leader, keys and size.')
    .argument('<name>', 'from kvorum keyspace list')
    .option('--all', 'do not shorten long tables');
  return addClientFlags(command, ANSWER)
    .addHelpText('after', '\nExample:\n  kvorum keyspace describe orders')
    .action(async (name: string, flags: ClientFlags & { all?: true }) => {
      const answer = await askKeyspace(terminal, flags, 'GET', name);
      print(terminal, flags, answer, (keyspace) => describeLines(keyspace, flags.all === true));
    });
}

function locateCommand(terminal: Terminal): Command {
  const command = new Command('locate')
    .summary('show the slot, shard and nodes of a key')
    .description('Shows where a key is, or would be. Keys with the same {tag} have the same slot.')
    .argument('<name>', 'from kvorum keyspace list')
    .argument('<key>', 'the key; it need not exist');
  return addClientFlags(addKeyFlags(command), ANSWER)
    .addHelpText('after', "\nExample:\n  kvorum keyspace locate sessions '{user:7}/cart'")
    .action(async (name: string, key: string, flags: ClientFlags & { base64?: true }) =>
      print(terminal, flags, await locateKey(terminal, flags, name, readKey(key, flags.base64)), locationLines),
    );
}

function alterCommand(terminal: Terminal): Command {
  const command = new Command('alter')
    .summary('change the number of replicas or shards, or the quota')
    .description(
      'Changes the settings that you name, while the keyspace serves. The cluster then adds or removes replicas, and splits shards. Shards never merge, and a plain keyspace never splits. Only a cache deletes keys to fit a lower quota. The keyspace default takes only --max-bytes.',
    )
    .argument('<name>', 'from kvorum keyspace list')
    .addOption(replicasOption(''))
    .addOption(new Option('--shards <count>', 'split its shards until it has at least this many').choices(SHARD_COUNTS))
    .addOption(splitAtOption(''));
  return addClientFlags(addQuotaFlags(command), 'time limit for the answer (default: 30s)')
    .addHelpText(
      'after',
      '\nExamples:\n  kvorum keyspace alter orders --replicas 5\n  kvorum keyspace alter sessions --shards 32\n  kvorum keyspace alter orders --max-bytes 2GiB',
    )
    .action(async (name: string, flags: SettingFlags) => {
      if (Object.values(settingsOf(flags)).every((value) => value === undefined))
        throw usageError('name a setting to change: --replicas, --shards, --split-at, --max-bytes or --when-full');
      const answer = await askKeyspace(terminal, flags, 'POST', name, settingsOf(flags));
      print(terminal, flags, answer, (keyspace) => alteredLines(keyspace, flags));
    });
}

function dropCommand(terminal: Terminal): Command {
  const command = new Command('drop')
    .summary('delete a keyspace with all its keys')
    .description('Deletes a keyspace with all its keys, for good. Asks you to type its name first.')
    .argument('<name>', 'from kvorum keyspace list')
    .option('-y, --yes', 'do not ask; for scripts');
  return addClientFlags(command, WAIT)
    .addHelpText('after', '\nExamples:\n  kvorum keyspace drop orders\n  kvorum keyspace drop orders --yes')
    .action(async (name: string, flags: ClientFlags & { yes?: true }) => {
      // The node refuses to drop `default`, and says why.
      if (flags.yes !== true && name !== 'default') await confirm(terminal, flags, name);
      const raw = await dropKeyspace(terminal, flags, name);
      print(terminal, flags, { raw, shown: name }, () => [`keyspace ${name} was dropped`]);
    });
}

async function confirm(terminal: Terminal, flags: ClientFlags, name: string): Promise<void> {
  const { shown } = await askKeyspace(terminal, flags, 'GET', name);
  const hint = `In a script: kvorum keyspace drop ${name} --yes`;
  const content = shown.shards.every(({ hasMajority }) => hasMajority)
    ? `its ${counted(shown.keys, 'key')}`
    : 'all its keys';
  const warning = `This deletes the keyspace ${name} and ${content} for good.`;
  await confirmName(terminal, { name, isJson: flags.json === true, warning, undone: 'dropped', hint });
}

function replicasOption(more: string): Option {
  const description = `how many nodes hold it, 1 to ${REPLICAS_MAX}; 3 survive one failure, 5 survive two${more}`;
  return numberOption('--replicas <count>', description, integer(1, REPLICAS_MAX, 'count'));
}

function splitAtOption(more: string): Option {
  const description = `split a shard when its live keys and values exceed this size, or "off"${more}`;
  return numberOption('--split-at <size>', description, splitAtKind);
}

function addQuotaFlags(command: Command): Command {
  const maxBytes =
    'a quota on its live keys and values and on the memory of its keys, such as 2GiB, or "none"; each shard gets a part, by its slots';
  const whenFull =
    'at the quota: refuse writes, as a new keyspace does; evict-oldest (best for a cache) deletes the keys with a ttl that were written longest ago, and evict those whose ttl ends soonest';
  return command
    .addOption(numberOption('--max-bytes <size>', maxBytes, maxBytesKind))
    .addOption(new Option('--when-full <action>', whenFull).choices(WHEN_FULL));
}

function settingsOf({ replicas, shards, splitAt, maxBytes, whenFull }: SettingFlags) {
  const sizes = { splitAt: splitAt === 0 ? 'off' : splitAt, maxBytes: maxBytes === 0 ? 'none' : maxBytes };
  return { replicas, shards, ...sizes, whenFull };
}

function print<T>(
  { stdout }: Terminal,
  { json }: ClientFlags,
  { shown, raw }: ShownAnswer<T>,
  linesOf: (shown: T) => readonly string[],
): void {
  if (json === true) printJson(stdout, raw);
  else printLines(stdout, linesOf(shown));
}
