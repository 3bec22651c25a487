/** `kvorum health`: shows the state of the cluster, and what to do about problems. */
import { Command } from 'commander';
import { fetchHealth, type SeenHealth } from '../client/cluster.js';
import { showRole } from '../client/node-status.js';
import { CommandError } from '../command-error.js';
import { formatTable, printJson, printLines } from '../output.js';
import type { Terminal } from '../terminal.js';
import { addClientFlags, type ClientFlags } from './client-flags.js';

const EXAMPLES = `
Examples:
  kvorum health
  kvorum health --endpoint 10.0.0.1:2379 --json | jq -r '.problems[].code'
  until kvorum health; do sleep 1; done`;

export function healthCommand(terminal: Terminal): Command {
  const command = new Command('health')
    .summary('check the whole cluster, and say what to fix')
    .description(
      'Checks all nodes through the node at --endpoint, and says what to do about each problem. Exit code 0 if the cluster is healthy, 1 if it needs attention or is down.',
    );
  return addClientFlags(
    command,
    'how long to wait for the answers of the nodes (default: 2s, or 6s for a connected node)',
  )
    .addHelpText('after', EXAMPLES)
    .action(async (flags: ClientFlags) => {
      const { shown, raw } = await fetchHealth(terminal, flags);
      if (flags.json === true) printJson(terminal.stdout, raw);
      else printLines(terminal.stdout, describeHealth(shown));
      if (shown.status === 'ok') return;
      throw new CommandError('failed', 'the cluster is not healthy: see above', { code: shown.status.toUpperCase() });
    });
}

type SeenNode = SeenHealth['nodes'][number];

/** The columns of the table. One without any value is left out. */
const columns: readonly (readonly [title: string, cellOf: (node: SeenNode) => string | undefined])[] = [
  ['NODE', ({ nodeId }) => String(nodeId)],
  ['STATE', ({ error, isReady }) => (error !== undefined ? 'no answer' : isReady ? 'ready' : 'not ready')],
  ['ROLE', ({ error, role }) => (error === undefined ? showRole(role) : undefined)],
  ['BEHIND', ({ lagEntries }) => lagEntries?.toLocaleString('en-US')],
  ['SYNC P50', ({ syncMs }) => inMs(syncMs?.p50)],
  ['SYNC P99', ({ syncMs }) => inMs(syncMs?.p99)],
  // 0 is normal.
  ['GOSSIP SCORE', ({ gossipHealthScore = 0 }) => (gossipHealthScore === 0 ? undefined : String(gossipHealthScore))],
];

export function describeHealth(health: SeenHealth): readonly string[] {
  const { summary, nodes, warnings, suggestions } = health;
  const codes = [...new Set(health.problems.map(({ code }) => code))];
  const moves = health.keyspaces.reduce((sum, { movesLeft }) => sum + movesLeft, 0);
  const filled = columns.filter(([, cellOf]) => nodes.some((node) => cellOf(node) !== undefined));
  const rows = nodes.map((node) => filled.map(([, cellOf]) => cellOf(node) ?? '-'));
  return [
    ...formatTable(
      filled.map(([title]) => title),
      rows,
    ),
    '',
    summary,
    ...(moves === 0 ? [] : [`Moves and splits left: ${moves}. To see the progress: kvorum rebalance`]),
    ...(warnings.length === 0 ? [] : ['', ...warnings.map((warning) => `- ${warning}`)]),
    ...(codes.length === 0 ? [] : ['', `Codes: ${codes.join(', ')}`]),
    ...(suggestions.length === 0 ? [] : ['', ...suggestions.map((suggestion) => `suggestion: ${suggestion}`)]),
  ];
}

function inMs(value: number | undefined): string | undefined {
  return value === undefined ? undefined : `${value} ms`;
}
