/** `kvorum keyspace`: creates, shows, changes and drops keyspaces. */
import { createInterface } from 'node:readline';
import { counted, listed } from '@kvorum/server/internal/cluster/health/words.js';
import { REPLICAS_MAX } from '@kvorum/server/internal/membership/placement/placement.js';
import { integer } from '@kvorum/server/options/option-kinds.js';
import { Command, type Option } from 'commander';
import type { SeenKeyspace } from '../client/cluster.js';
import type { ShownAnswer } from '../client/json-answer.js';
import { askKeyspace, dropKeyspace, fetchKeyspaces } from '../client/keyspaces.js';
import { usageError } from '../command-error.js';
import { formatTable, printJson, printLines } from '../output.js';
import { showBytes } from '../progress.js';
import type { Terminal } from '../terminal.js';
import { addClientFlags, type ClientFlags, numberOption } from './client-flags.js';
import { keyspaceRestoreCommand } from './keyspace-restore.js';

const EXAMPLES = `
Examples:
  kvorum keyspace create orders --replicas 3
  kvorum keyspace list
  kvorum keyspace alter orders --replicas 5`;

const WAIT = 'how long to wait for the result; after that, the change continues in the background (default: 30s)';
const ANSWER = 'time limit for the answer (default: 5s)';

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
    .option('--if-missing', 'if the keyspace exists, leave it as it is, and succeed');
  return addClientFlags(command, WAIT)
    .addHelpText(
      'after',
      '\nExamples:\n  kvorum keyspace create orders\n  kvorum keyspace create cache --replicas 1 --if-missing',
    )
    .action(async (name: string, flags: ClientFlags & { replicas?: number; ifMissing?: true }) => {
      const { replicas, ifMissing, timeout } = flags;
      const answer = await askKeyspace(terminal, flags, 'PUT', name, { replicas, ifMissing, timeout });
      print(terminal, flags, answer, (keyspace) => [
        `keyspace ${name} is ready on ${nodesText(nodesOf(keyspace, 'replicas'))}`,
        ...shortage(keyspace),
      ]);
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
    .description('Shows the shards of a keyspace as their replicas report them: nodes, leader, keys and size.')
    .argument('<name>', 'from kvorum keyspace list');
  return addClientFlags(command, ANSWER)
    .addHelpText('after', '\nExample:\n  kvorum keyspace describe orders')
    .action(async (name: string, flags: ClientFlags) =>
      print(terminal, flags, await askKeyspace(terminal, flags, 'GET', name), describe),
    );
}

function alterCommand(terminal: Terminal): Command {
  const command = new Command('alter')
    .summary('change the number of replicas')
    .description('Changes the number of replicas. The cluster then adds or removes them while the keyspace serves.')
    .argument('<name>', 'from kvorum keyspace list')
    .addOption(replicasOption('').makeOptionMandatory());
  return addClientFlags(command, 'time limit for the answer (default: 30s)')
    .addHelpText('after', '\nExample:\n  kvorum keyspace alter orders --replicas 5')
    .action(async (name: string, flags: ClientFlags & { replicas: number }) => {
      const answer = await askKeyspace(terminal, flags, 'POST', name, { replicas: flags.replicas });
      print(terminal, flags, answer, (keyspace) => [
        `keyspace ${name} is set to ${counted(keyspace.wantedReplicas, 'replica')}`,
        ...shortage(keyspace),
        ...moves(keyspace),
      ]);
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
  if (flags.json === true) throw usageError('--json cannot ask for the name; nothing was dropped', hint);
  const content = stateOf(shown) === 'down' ? 'all its keys' : `its ${counted(shown.keys, 'key')}`;
  terminal.stderr.write(`This deletes the keyspace ${name} and ${content} for good.\nType its name to go on: `);
  const lines = createInterface({ input: terminal.stdin, terminal: false });
  const typed = await lines[Symbol.asyncIterator]().next();
  lines.close();
  // Only a terminal shows the typed line with its end.
  if (typed.done === true || !terminal.isErrorTty) terminal.stderr.write('\n');
  if (typed.done === true) throw usageError('no name was typed; nothing was dropped', hint);
  if (typed.value.trim() !== name) throw usageError(`the typed name is not ${name}; nothing was dropped`);
}

function replicasOption(more: string): Option {
  const description = `how many nodes hold it, 1 to ${REPLICAS_MAX}; 3 survive one failure, 5 survive two${more}`;
  return numberOption('--replicas <count>', description, integer(1, REPLICAS_MAX, 'count'));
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

export function keyspaceTable(keyspaces: readonly SeenKeyspace[]): readonly string[] {
  const rows = keyspaces.map((keyspace) => [
    keyspace.name,
    stateOf(keyspace),
    String(keyspace.wantedReplicas),
    keyspace.name === 'default' ? 'all' : cell(nodesOf(keyspace, 'replicas')),
    keyspace.keys.toLocaleString('en-US'),
    showBytes(keyspace.bytes),
  ]);
  return formatTable(['KEYSPACE', 'STATE', 'REPLICAS', 'NODES', 'KEYS', 'SIZE'], rows);
}

/** One word for people: the worst thing that is true. */
export function stateOf(keyspace: SeenKeyspace): string {
  const { state, shards, movesLeft } = keyspace;
  if (state !== 'active') return state;
  if (shards.some(({ hasMajority }) => !hasMajority)) return 'down';
  const isHurt = shards.some(({ missing, corrupt }) => missing.length + corrupt.length > 0);
  if (isHurt || shortage(keyspace).length > 0) return 'degraded';
  return movesLeft > 0 ? 'moving' : 'ok';
}

function describe(keyspace: SeenKeyspace): readonly string[] {
  const { name, wantedReplicas, shards } = keyspace;
  const title = `keyspace ${name}: ${stateOf(keyspace)}, set to ${counted(wantedReplicas, 'replica')}`;
  if (shards.length === 0) return [title, `It has no data yet. To load it: kvorum keyspace restore FILE ${name}`];
  const rows = shards.map(({ id, replicas, leader, keys, bytes, historyBytes }) => [
    ...[String(id), cell(replicas), String(leader ?? 'none')],
    ...[keys.toLocaleString('en-US'), showBytes(bytes), showBytes(historyBytes)],
  ]);
  const problems = (['missing', 'corrupt'] as const).flatMap((problem) => {
    const nodes = nodesOf(keyspace, problem);
    return nodes.length === 0 ? [] : [`Its replica is ${problem} on ${nodesText(nodes)}. For advice: kvorum health`];
  });
  const everywhere = name === 'default' ? ['Every node holds it; the nodes above are its voters.'] : [];
  const notes = [...everywhere, ...problems, ...shortage(keyspace), ...moves(keyspace)];
  const table = formatTable(['SHARD', 'NODES', 'LEADER', 'KEYS', 'SIZE', 'HISTORY'], rows);
  return [title, '', ...table, ...(notes.length === 0 ? [] : ['', ...notes])];
}

function shortage({ name, wantedReplicas, shards }: SeenKeyspace): readonly string[] {
  const placed = Math.min(...shards.map(({ planned }) => planned.length));
  if (name === 'default' || placed >= wantedReplicas) return [];
  return [`Only ${counted(placed, 'node')} can hold it: it grows to ${wantedReplicas} replicas when more nodes join.`];
}

function moves(keyspace: SeenKeyspace): readonly string[] {
  if (keyspace.movesLeft === 0) return [];
  const goal = nodesText(nodesOf(keyspace, 'planned'));
  return [`After ${counted(keyspace.movesLeft, 'move')} it will be on ${goal}. To see the progress: kvorum rebalance`];
}

function nodesOf({ shards }: SeenKeyspace, list: 'replicas' | 'planned' | 'missing' | 'corrupt'): readonly number[] {
  return [...new Set(shards.flatMap((shard) => shard[list]))].sort((a, b) => a - b);
}

function nodesText(nodeIds: readonly number[]): string {
  return `${nodeIds.length === 1 ? 'node' : 'nodes'} ${listed(nodeIds.map(String), 'and')}`;
}

function cell(nodeIds: readonly number[]): string {
  return nodeIds.join(',') || '-';
}
