/** `kvorum rebalance`: shows the moves of replicas, and pauses or resumes them. */
import { setTimeout as sleep } from 'node:timers/promises';
import { counted } from '@kvorum/server/internal/cluster/health/words.js';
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
    .summary('show, pause or resume the moves of replicas')
    .description(
      'The cluster moves the replicas of keyspaces by itself when nodes come, leave or die. This command shows the moves that are left, with their bytes and an estimate of the time.',
    )
    .addOption(
      new Option('--pause', 'start no more moves, except repairs; running ones finish').conflicts(['resume', 'wait']),
    )
    .option('--resume', 'undo --pause')
    .option('--wait', 'print the progress until no move is left; fails if a pause holds them back');
  return addClientFlags(command, 'time limit for each answer (default: 5s)')
    .addHelpText('after', EXAMPLES)
    .action((flags: RebalanceFlags) => rebalance(terminal, flags));
}

async function rebalance(terminal: Terminal, flags: RebalanceFlags): Promise<void> {
  const { stdout } = terminal;
  const verb = (['pause', 'resume'] as const).find((name) => flags[name]);
  let { shown, raw } = await askRebalance(terminal, flags, verb);
  if (flags.json === true) printJson(stdout, raw);
  else printLines(stdout, [...table(shown), summary(shown)]);
  while (flags.wait === true && shown.movesLeft > 0) {
    const before = shown;
    await sleep(EVERY_MS);
    ({ shown, raw } = await askRebalance(terminal, flags));
    // Twice, because a repair looks paused until it starts.
    if (isHeldBack(before) && isHeldBack(shown)) {
      const message = `rebalancing is paused, with ${counted(shown.movesLeft, 'move')} left and none running`;
      throw new CommandError('failed', message, { hint: 'To go on: kvorum rebalance --resume --wait' });
    }
    if (summary(shown) === summary(before)) continue;
    if (flags.json === true) printJson(stdout, raw);
    else printLine(stdout, summary(shown));
  }
}

function isHeldBack({ moves }: SeenRebalance): boolean {
  return moves.some(({ state }) => state === 'paused') && moves.every(({ state }) => state !== 'running');
}

function table({ moves }: SeenRebalance): readonly string[] {
  if (moves.length === 0) return [];
  const node = (nodeId: number | null): string => (nodeId === null ? '-' : `node ${nodeId}`);
  const rows = moves
    .slice(0, ROWS_MAX)
    .map(({ keyspace, shard, from, to, state, bytes, copiedBytes }) => [
      ...[keyspace, String(shard), node(from), node(to), state],
      to === null || bytes === 0 ? '-' : `${showBytes(copiedBytes)} of ${showBytes(bytes)}`,
    ]);
  const more = moves.length > ROWS_MAX ? [`and ${moves.length - ROWS_MAX} more; --json lists all`] : [];
  return [...formatTable(['KEYSPACE', 'SHARD', 'FROM', 'TO', 'STATE', 'COPIED'], rows), ...more, ''];
}

function summary({ isPaused, movesLeft, bytesLeft, msLeft, moves }: SeenRebalance): string {
  const time = msLeft === null ? '' : `, about ${showTime(msLeft)}`;
  const blocked = moves.filter(({ state }) => state === 'blocked').length;
  return [
    movesLeft === 0 ? 'No moves left.' : `${counted(movesLeft, 'move')} left: ${showBytes(bytesLeft)} to copy${time}.`,
    ...(blocked === 0 ? [] : [`${blocked} of them cannot go on; to see the reason: kvorum health.`]),
    ...(isPaused ? ['Paused: only repairs start. To continue: kvorum rebalance --resume'] : []),
  ].join(' ');
}

function showTime(ms: number): string {
  const seconds = Math.ceil(ms / 1000);
  if (seconds < 120) return counted(seconds, 'second');
  return seconds < 7_200 ? counted(Math.round(seconds / 60), 'minute') : counted(Math.round(seconds / 3_600), 'hour');
}
