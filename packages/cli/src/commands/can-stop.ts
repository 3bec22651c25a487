/** `kvorum can-stop`: whether the cluster keeps working without some nodes. */
import { setTimeout as sleep } from 'node:timers/promises';
import { integer } from '@kvorum/server/options/option-kinds.js';
import { nodeIdMax } from '@kvorum/server/options/option-table.js';
import { Command } from 'commander';
import { z } from 'zod';
import { askCluster, withQuery } from '../client/cluster.js';
import { CommandError, usageError } from '../command-error.js';
import { printJson, printLine } from '../output.js';
import type { Terminal } from '../terminal.js';
import { addClientFlags, type ClientFlags, numberReader } from './client-flags.js';

interface CanStopFlags extends ClientFlags {
  readonly zone?: string;
  readonly erase?: boolean;
  readonly wait?: boolean;
}

const EVERY_MS = 500;
const ANSWER_MS_DEFAULT = 10_000;

const EXAMPLES = `
Examples:
  kvorum can-stop 2 3
  kvorum can-stop --zone eu-west-1a
  kvorum can-stop 2 --erase --wait`;

const stopAnswer = z.object({
  canStop: z.boolean(),
  summary: z.string(),
  obstacles: z.array(z.object({ message: z.string() })),
});

const readNode = numberReader(integer(1, nodeIdMax, 'count'));

export function canStopCommand(terminal: Terminal): Command {
  const command = new Command('can-stop')
    .summary('check that the cluster keeps working without some nodes')
    .description(
      'Checks that every shard keeps a working majority without these nodes, and changes nothing. Exit code 0 if so; otherwise 1, with the shards and the reason.',
    )
    .argument('[nodes...]', 'ids of the nodes, from kvorum members', addNode)
    .option('--zone <name>', 'all nodes of this zone', onlyZone)
    .option('--erase', 'their data will be deleted: also check that no restore needs it, and that a copy stays on disk')
    .option('--wait', 'ask again until the answer is yes');
  return addClientFlags(command, 'time limit for each answer (default: 10s)')
    .addHelpText('after', EXAMPLES)
    .action((nodes: readonly number[], flags: CanStopFlags) => canStop(terminal, nodes, flags));
}

function addNode(text: string, before: readonly number[] = []): readonly number[] {
  return [...before, readNode(text)];
}

/** Otherwise the last zone would count, and a yes would seem to be for all. */
function onlyZone(zone: string, before: string | undefined): string {
  if (before !== undefined) throw usageError('--zone is given twice', 'Name the nodes of further zones by their ids.');
  return zone;
}

async function canStop(terminal: Terminal, nodes: readonly number[], flags: CanStopFlags): Promise<void> {
  const { zone, erase, wait = false, timeout = ANSWER_MS_DEFAULT } = flags;
  if (nodes.length === 0 && zone === undefined)
    throw usageError('no nodes to check', 'Give their ids from kvorum members, or --zone NAME.');
  const target = withQuery('/cluster/can-stop', { nodes: nodes.join(',') || undefined, zone, erase });
  let last = '';
  const printIfNew = (text: string, print: () => void): void => {
    if (text !== last) print();
    last = text;
  };
  for (; ; await sleep(EVERY_MS)) {
    try {
      const { shown, raw } = await askCluster(terminal, { ...flags, timeout }, 'GET', target, stopAnswer);
      const text = [shown.summary, ...shown.obstacles.map(({ message }) => `- ${message}`)].join('\n');
      printIfNew(text, () =>
        flags.json === true ? printJson(terminal.stdout, raw) : printLine(terminal.stdout, text),
      );
      if (shown.canStop) return;
    } catch (error) {
      // In a rolling restart, the endpoint may be the node that is just starting.
      if (!wait || !(error instanceof CommandError) || error.exit !== 'unavailable') throw error;
      printIfNew(error.message, () => printLine(terminal.stderr, `waiting for an answer: ${error.message}`));
    }
    if (wait) continue;
    const hint = 'To see what to fix: kvorum health. To wait for a yes, add --wait.';
    throw new CommandError('failed', 'it is not safe now: see above', { code: 'CANNOT_STOP', hint });
  }
}
