/** `kvorum rebalance`: shows the moves of replicas and the splits of shards, and pauses or resumes them. */
import { setTimeout as sleep } from 'node:timers/promises';
import { counted, movesText } from '@kvorum/server/internal/cluster/health/words.js';
import { Command, Option } from 'commander';
import { askRebalance, type SeenRebalance } from '../client/keyspaces.js';
import { CommandError } from '../command-error.js';
import { formatTable, printJson, printLine, printLines } from '../output.js';
import { showBytes } from '../progress.js';
import type { Terminal } from '../terminal.js';
import { addClientFlags, type ClientFlags } from './client-flags.js';

interface RebalanceFlags extends ClientFlags {
  readonly pause?: true;
  readonly resume?: true;
  readonly wait?: true;
}

const ROWS_MAX = 20;
const EVERY_MS = 1_000;

const EXAMPLES = `
Examples:
  kvorum rebalance
  kvorum rebalance --wait
  kvorum rebalance --pause`;

export function rebalanceCommand(terminal: Terminal): Command {
  const command = new Command('rebalance')
    .summary('show, pause or resume moves and splits')
    .description(
      'The cluster moves the replicas of keyspaces by itself when nodes come, leave, die or fill unevenly, and splits shards. This command shows what is left, with its bytes, and the time once it knows the speed.',
    )
    .addOption(
      new Option('--pause', 'start no more moves or splits, except repairs; running ones finish').conflicts([
        'resume',
        'wait',
      ]),
    )
    .option('--resume', 'undo --pause')
    .option('--wait', 'print the progress until nothing is left; fails if a pause or a lack of room holds it back');
  return addClientFlags(command, 'time limit for each answer (default: 5s)')
    .addHelpText('after', EXAMPLES)
    .action((flags: RebalanceFlags) => rebalance(terminal, flags));
}

async function rebalance(terminal: Terminal, flags: RebalanceFlags): Promise<void> {
  const { stdout } = terminal;
  const verb = (['pause', 'resume'] as const).find((name) => flags[name]);
  let { shown, raw } = await askRebalance(terminal, flags, verb);
  if (flags.json === true) printJson(stdout, raw);
  else printLines(stdout, [...tables(shown), summary(shown)]);
  // Finished moves are no longer listed, and new ones can come.
  let copiedBytes = shown.moves.reduce((sum, move) => sum + move.copiedBytes, 0);
  while (flags.wait === true && shown.movesLeft > 0) {
    const before = shown;
    await sleep(EVERY_MS);
    ({ shown, raw } = await askRebalance(terminal, flags));
    // Twice, because a repair looks paused until it starts.
    if (isHeldBack(before) && isHeldBack(shown)) {
      const message = `rebalancing is paused, with ${movesText(shown.movesLeft, shown.splits)} left and none running`;
      throw new CommandError('failed', message, { hint: 'To go on: kvorum rebalance --resume --wait' });
    }
    copiedBytes += Math.max(0, before.bytesLeft - shown.bytesLeft);
    if (summary(shown) === summary(before)) continue;
    if (flags.json === true) printJson(stdout, raw);
    else printLine(stdout, summary(shown, copiedBytes));
  }
  if (flags.wait === true && shown.waitingForRoom > 0)
    throw new CommandError('failed', 'a repair waits for room', { hint: 'To see what to add: kvorum health' });
}

function isHeldBack({ moves, splits }: SeenRebalance): boolean {
  const states = [...moves, ...splits].map(({ state }) => state);
  return states.includes('paused') && !states.includes('running');
}

function tables({ moves, splits }: SeenRebalance): readonly string[] {
  const node = (nodeId: number | null): string => (nodeId === null ? '-' : `node ${nodeId}`);
  const moveRows = moves.map(({ keyspace, shard, from, to, state, bytes, copiedBytes }) => [
    ...[keyspace, String(shard), node(from), node(to), state],
    to === null || bytes === 0 ? '-' : `${showBytes(copiedBytes)} of ${showBytes(bytes)}`,
  ]);
  const splitRows = splits.map(({ keyspace, shard, count, bytes, state, reason }) => [
    ...[keyspace, String(shard), `${count + 1} shards`, showBytes(bytes)],
    reason === null || state === 'paused' ? state : `${state}: ${reason}`,
  ]);
  return [
    ...table(['KEYSPACE', 'SHARD', 'FROM', 'TO', 'STATE', 'COPIED'], moveRows),
    ...table(['KEYSPACE', 'SHARD', 'SPLITS INTO', 'SIZE', 'STATE'], splitRows),
  ];
}

function table(columns: readonly string[], rows: readonly string[][]): readonly string[] {
  const more = rows.length > ROWS_MAX ? [`and ${rows.length - ROWS_MAX} more; --json lists all`] : [];
  return rows.length === 0 ? [] : [...formatTable(columns, rows.slice(0, ROWS_MAX)), ...more, ''];
}

function summary(shown: SeenRebalance, copiedBytes = 0): string {
  const { isPaused, movesLeft, bytesLeft, msLeft, moves, splits, waitingForRoom } = shown;
  const done =
    copiedBytes === 0 || bytesLeft === 0
      ? ''
      : ` (${Math.floor((100 * copiedBytes) / (copiedBytes + bytesLeft))} % done)`;
  const time = msLeft === null ? '' : `, about ${showTime(msLeft)}`;
  const blocked = [...moves, ...splits].filter(({ state }) => state === 'blocked').length;
  const left = `${movesText(movesLeft, splits)} left: ${showBytes(bytesLeft)} to copy${done}${time}.`;
  return [
    movesLeft === 0 ? 'No moves left.' : left,
    ...(blocked === 0 ? [] : [`${blocked} of them cannot go on; to see the reason: kvorum health.`]),
    ...(waitingForRoom === 0 ? [] : [`No node has room to repair ${counted(waitingForRoom, 'shard')}.`]),
    ...(isPaused ? ['Paused: only repairs start. To continue: kvorum rebalance --resume'] : []),
  ].join(' ');
}

function showTime(ms: number): string {
  const seconds = Math.ceil(ms / 1000);
  if (seconds < 120) return counted(seconds, 'second');
  return seconds < 7_200 ? counted(Math.round(seconds / 60), 'minute') : counted(Math.round(seconds / 3_600), 'hour');
}
