/** `demote`, `remove` and `leave` in a cluster with keyspaces: they wait while the node's replicas move away. */
import { setTimeout as sleep } from 'node:timers/promises';
import { z } from 'zod';
import { CommandError } from '../command-error.js';
import { printLine } from '../output.js';
import { showBytes } from '../progress.js';
import type { Terminal } from '../terminal.js';
import { askCluster, CHANGE_MS, changeCluster, withQuery } from './cluster.js';
import type { ConnectionFlags } from './connection.js';
import type { ShownAnswer } from './json-answer.js';
import { askRebalance, fetchKeyspaces } from './keyspaces.js';

/** Time between two lines of progress. */
const PROGRESS_MS = 2_000;

const roomAnswer = z.object({ hasRoom: z.boolean(), summary: z.string(), notes: z.array(z.string()) });

/**
 * Whether the other nodes have room for the replicas of these, or else of the node that is asked. Prints the notes.
 * Undefined if the user may not ask. `--timeout` is meant for the change.
 */
export async function askRoom(
  terminal: Terminal,
  { timeout: _timeout, ...flags }: ConnectionFlags,
  nodes: readonly number[],
) {
  const target = withQuery('/cluster/room', { without: nodes.join() || undefined });
  try {
    const { shown } = await askCluster(terminal, flags, 'GET', target, roomAnswer);
    for (const note of shown.notes) printLine(terminal.stderr, `note: ${note}`);
    return shown;
  } catch (error) {
    if (error instanceof CommandError && error.code === 'PERMISSION_DENIED') return undefined;
    throw error;
  }
}

/** Whether there are keyspaces besides `default`. False also without an answer: the change will report that. */
export async function hasKeyspaces(terminal: Terminal, flags: ConnectionFlags): Promise<boolean> {
  const list = await readIfPossible(terminal, flags, fetchKeyspaces);
  return list?.keyspaces.some(({ name }) => name !== 'default') === true;
}

/**
 * Makes the change, and shows the moves that it waits for. Without `--timeout` it waits for as long as they take, in
 * requests of limited length. Resolves with the answer.
 * @param node undefined for the node that receives the request
 */
export async function drainNode(
  terminal: Terminal,
  flags: ConnectionFlags,
  verb: string,
  node: number | undefined,
  requestMs = CHANGE_MS,
): Promise<unknown> {
  const { timeout = requestMs } = flags;
  const done = new AbortController();
  const progress = showProgress(terminal, flags, node, done.signal);
  try {
    for (;;) {
      try {
        return await changeCluster(terminal, { ...flags, timeout }, verb, { node, timeout });
      } catch (error) {
        const isMoving = error instanceof CommandError && error.code === 'TIMEOUT' && 'field' in error.fields;
        if (!isMoving || flags.timeout !== undefined) throw error;
      }
    }
  } finally {
    done.abort();
    await progress;
  }
}

async function showProgress(
  terminal: Terminal,
  flags: ConnectionFlags,
  node: number | undefined,
  signal: AbortSignal,
): Promise<void> {
  let shown = '';
  while (await sleep(PROGRESS_MS, true, { signal }).catch(() => false)) {
    const { moves = [] } = (await readIfPossible(terminal, flags, askRebalance)) ?? {};
    const own = moves.filter(({ from }) => node === undefined || from === node);
    const bytes = own.reduce((sum, move) => sum + move.bytes - move.copiedBytes, 0);
    const what = own.length === 1 ? '1 replica' : `${own.length} replicas`;
    const line = `waiting for ${what} to move${node === undefined ? '' : ` from node ${node}`}: ${showBytes(bytes)} left`;
    if (own.length > 0 && line !== shown && !signal.aborted) printLine(terminal.stderr, line);
    shown = line;
  }
}

/** Undefined without an answer. `--timeout` is meant for the change. */
async function readIfPossible<T>(
  terminal: Terminal,
  { timeout: _timeout, ...connection }: ConnectionFlags,
  read: (terminal: Terminal, flags: ConnectionFlags) => Promise<ShownAnswer<T>>,
): Promise<T | undefined> {
  try {
    return (await read(terminal, connection)).shown;
  } catch (error) {
    if (error instanceof CommandError) return undefined;
    throw error;
  }
}
