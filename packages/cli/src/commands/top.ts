/** `kvorum top`: the dashboard's first page in a terminal, or with `--by` who causes the load. */
import { setTimeout as sleep } from 'node:timers/promises';
import { ReadStream } from 'node:tty';
import { showQuantity } from '@kvorum/client/internal/base/quantity.js';
import { clusterEvents } from '@kvorum/server/internal/cluster/charts/events.js';
import { isPlaced } from '@kvorum/server/internal/registry/placement.js';
import { loadTables, type LoadTable } from '@kvorum/server/internal/membership/load-report.js';
import { Command, Option } from 'commander';
import { showJson, showOnOneLine } from '../bytes-text.js';
import { fetchHealth, fetchHistory, type SeenHealth, type SeenHistory, type SeenKeyspace } from '../client/cluster.js';
import { CommandError, wordsOf } from '../command-error.js';
import { listenForStop } from '../node/stop-requests.js';
import { keyspaceTable, stateOf } from '../keyspace-text.js';
import { formatTable, printLines } from '../output.js';
import type { Terminal } from '../terminal.js';
import { addClientFlags, type ClientFlags } from './client-flags.js';
import { describeHealth } from './health.js';
import { describeLoad, fetchLoad } from './top-by.js';

const EVERY_MS = 1_000;
const LINES_MAX = 10;
const KEYSPACES_MAX = 5;
/** Moves the cursor to the top left and clears the screen. */
const CLEAR = '\u001b[H\u001b[J';

export function topCommand(terminal: Terminal): Command {
  const command = new Command('top')
    .summary('show the cluster live, or who causes its load')
    .description(
      'Prints the health, load, keyspaces and latest events of all nodes each second until you press q or Ctrl-C. If the output is not a terminal, prints them once.',
    )
    .addOption(
      new Option('--by <what>', 'show the ten busiest of the last minute instead; --json prints them once').choices(
        loadTables,
      ),
    );
  return addClientFlags(
    command,
    'how long to wait for the answers of the nodes (default: 2s, or 6s for a connected node)',
  )
    .addHelpText(
      'after',
      '\nExamples:\n  kvorum top\n  kvorum top --by caller\n  kvorum top --by key --json\n  kvorum top > report.txt',
    )
    .action(({ by, ...flags }: ClientFlags & { readonly by?: LoadTable }) =>
      by === undefined ? top(terminal, flags) : topBy(terminal, flags, by),
    );
}

async function topBy(terminal: Terminal, flags: ClientFlags, by: LoadTable): Promise<void> {
  if (flags.json === true) printLines(terminal.stdout, [showJson((await fetchLoad(terminal, flags, by)).raw)]);
  else await showLive(terminal, async () => describeLoad(by, (await fetchLoad(terminal, flags, by)).shown));
}

function top(terminal: Terminal, flags: ClientFlags): Promise<void> {
  let history: SeenHistory | undefined;
  return showLive(terminal, async (round) => {
    // The history changes only every ten seconds.
    if (history === undefined || round % 10 === 0) history = await fetchHistory(terminal, flags);
    return look(terminal, flags, history, terminal.isTty ? widthOf(terminal.stdout) : Infinity);
  });
}

/** Only once if the output is not a terminal. */
async function showLive(terminal: Terminal, read: (round: number) => Promise<readonly string[]>): Promise<void> {
  const { stdout, isTty, control } = terminal;
  if (!isTty) {
    printLines(stdout, await read(0));
    return;
  }
  const stop = listenForStop(control, false);
  const keys = listenForQuit(terminal);
  const signal = AbortSignal.any([stop.signal, keys.signal]);
  let shown = '';
  try {
    for (let round = 0; !signal.aborted; round += 1) {
      // If no node answers, show the error in place of the report and keep trying.
      const lines = await read(round).catch((error: unknown) => {
        const hint = error instanceof CommandError && error.hint !== undefined ? [error.hint] : [];
        return [...wordsOf(error).split('\n'), ...hint, 'trying again …'];
      });
      const text = `${fitted(lines, stdout).join('\n')}\n`;
      // Redraw only after a change, which matters on slow connections.
      if (text !== shown) stdout.write(CLEAR + text);
      shown = text;
      await sleep(EVERY_MS, undefined, { signal }).catch(() => undefined);
    }
  } finally {
    keys.close();
    stop.close();
  }
}

/** Reads single keys. In raw mode, Ctrl-C is a key too, and no signal. */
function listenForQuit({ stdin }: Terminal): { readonly signal: AbortSignal; readonly close: () => void } {
  const quit = new AbortController();
  const setRaw = (isRaw: boolean): void => void (stdin instanceof ReadStream && stdin.setRawMode(isRaw));
  const close = (): void => {
    stdin.off('data', onKeys).pause();
    setRaw(false);
  };
  const onKeys = (typed: Buffer): void => {
    if (!['q', 'Q', '\u0003'].some((key) => typed.includes(key))) return;
    close();
    quit.abort();
  };
  setRaw(true);
  stdin.on('data', onKeys);
  return { signal: quit.signal, close };
}

/** @param width event lines are truncated to this width; advice about problems never is */
async function look(
  terminal: Terminal,
  flags: ClientFlags,
  history: SeenHistory,
  width: number,
): Promise<readonly string[]> {
  const { shown: health } = await fetchHealth(terminal, flags);
  const events = eventsOf(history, health).map((line) => (line.length > width ? `${line.slice(0, width - 1)}…` : line));
  return [...describeHealth(health), '', ...loadOf(health, history), '', ...keyspacesOf(health), ...events];
}

/** Some terminals report 0 columns. */
function widthOf({ columns }: Terminal['stdout']): number {
  return columns || 80;
}

/** Keeps only the lines that fit in the terminal. More would scroll the first ones out of view. */
function fitted(lines: readonly string[], stdout: Terminal['stdout']): readonly string[] {
  // Leave one row for the cursor.
  let left = (stdout.rows || 24) - 1;
  return lines.filter((line) => {
    left -= Math.max(1, Math.ceil(line.length / widthOf(stdout)));
    return left >= 0;
  });
}

/** A table of each node's load over the last ten seconds. */
function loadOf({ nodes }: SeenHealth, history: SeenHistory): readonly string[] {
  const rows = nodes.map(({ nodeId }) => {
    const recent = history.nodes.find((node) => node.nodeId === nodeId);
    const last = recent?.samples.at(-1);
    if (recent === undefined || last === undefined) return [String(nodeId), '-', '-', '-', '-'];
    const { requestsPerS, writesPerS, requestP99Ms, memoryBytes } = last;
    const figures = [requestsPerS.toFixed(0), writesPerS.toFixed(0), requestsPerS > 0 ? `${requestP99Ms} ms` : '-'];
    return [String(nodeId), ...figures, showQuantity(Math.round(memoryBytes / 2 ** 20) * 2 ** 20, 'bytes')];
  });
  return formatTable(['NODE', 'REQUESTS/S', 'WRITES/S', 'P99', 'MEMORY'], rows);
}

/** Those that are not ok first, then the largest. Nothing if there is only `default`. */
function keyspacesOf({ keyspaces }: SeenHealth): readonly string[] {
  if (keyspaces.length < 2) return [];
  const rank = (keyspace: SeenKeyspace): number =>
    ['degraded', 'almost full', 'moving', 'ok'].indexOf(stateOf(keyspace));
  const first = [...keyspaces].sort((a, b) => rank(a) - rank(b) || b.bytes - a.bytes).slice(0, KEYSPACES_MAX);
  const others = keyspaces.length - first.length;
  return [...keyspaceTable(first), ...(others === 0 ? [] : [`and ${others} more: kvorum keyspace list`]), ''];
}

function eventsOf({ nodes }: SeenHistory, { keyspaces }: SeenHealth): readonly string[] {
  const names = new Map(keyspaces.flatMap(({ name, shards }) => shards.map(({ id }) => [String(id), name])));
  return clusterEvents(nodes, Date.now())
    .slice(0, LINES_MAX)
    .map(({ atMs, who, message, fields }) => {
      const { shard = '', ...others } = fields;
      const keyspace = names.get(shard) ?? others['keyspace'];
      const where = !isPlaced(Number(shard)) ? {} : keyspace === undefined ? { shard } : { keyspace };
      const details = Object.entries({ ...where, ...others }).map(([name, value]) => `${name}: ${value}`);
      const text = [message, ...details].join(', ');
      return `${new Date(atMs).toTimeString().slice(0, 8)}  ${who}  ${showOnOneLine(Buffer.from(text))}`;
    });
}
