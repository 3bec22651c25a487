/** Runs a node in this process until it is stopped or fails. */
import type { Log, NodeRunner } from '@kvorum/server';
import { toNodeOptions } from '@kvorum/server/options/resolve-options.js';
import { wordsOf } from '../command-error.js';
import type { Settings } from '../config/settings.js';
import { exitCodes } from '../exit-codes.js';
import type { ProcessControl } from '../terminal.js';
import { explainNodeFailure, explainStartError } from './failures.js';
import type { NodeHandle, StartNode } from './node-handle.js';
import type { StopRequests } from './stop-requests.js';
import { type FromNode, hasType } from './supervised.js';

export interface RunNodeDeps {
  readonly startNode: StartNode;
  readonly log: Log;
  readonly control: ProcessControl;
  readonly requests: StopRequests;
  /** Called when the node has started. */
  readonly onReady: (node: NodeHandle) => void;
}

export interface RunNodeOptions {
  readonly settings: Settings;
  readonly warnings: readonly string[];
  /** Whether `kvorum demo` runs the node. */
  readonly isSupervised: boolean;
  /** Starts and stops other nodes. Undefined if that is not possible. */
  readonly runner?: NodeRunner | undefined;
}

/** Resolves with the exit code after a clean stop. Rejects with a `CommandError` if the node can't start or fails. */
export async function runNode(deps: RunNodeDeps, options: RunNodeOptions): Promise<number> {
  const notifyParent = (message: FromNode): void => {
    if (options.isSupervised) deps.control.sendParent(message);
  };
  let running: NodeHandle | undefined;
  const onReady = (node: NodeHandle): void => {
    running = node;
    deps.onReady(node);
  };
  const answer = (message: unknown): void => {
    if (hasType(message, 'status')) notifyParent({ type: 'status', status: running?.status() });
  };
  const stopAnswering = options.isSupervised ? deps.control.onParent(answer) : undefined;
  try {
    return await untilStopped({ ...deps, onReady }, options, notifyParent);
  } catch (error) {
    const failure = explainStartError(error, options.settings);
    notifyParent({ type: 'failed', exitCode: failure.exitCode, code: failure.code, message: failure.message });
    throw failure;
  } finally {
    stopAnswering?.();
  }
}

/** Restarts the node if it has to join its cluster as a new one. */
async function untilStopped(
  deps: RunNodeDeps,
  { settings, warnings, runner }: RunNodeOptions,
  notifyParent: (message: FromNode) => void,
): Promise<number> {
  for (const warning of warnings) deps.log.warn(warning);
  for (;;) {
    const end = await runOnce(deps, { settings, runner }, notifyParent);
    if (end !== 'again') return end;
  }
}

async function runOnce(
  { startNode, log, requests, onReady }: RunNodeDeps,
  { settings, runner }: Pick<RunNodeOptions, 'settings' | 'runner'>,
  notifyParent: (message: FromNode) => void,
): Promise<number | 'again'> {
  const interrupted = requests.second.then((): 'interrupted' => 'interrupted');
  // A node may search for its cluster forever, so a stop must abort that.
  const search = new AbortController();
  void requests.first.then(() => search.abort(givenUp));
  const starting = startNode({ ...toNodeOptions(settings.node), log, signal: search.signal, runner });
  const node = await Promise.race([starting.catch(toGivenUp), interrupted]);
  if (node === 'interrupted') return abandon(starting);
  if (node === 'givenUp') {
    log.info('stopped before the node had found a cluster');
    return exitCodes.ok.code;
  }
  notifyParent({ type: 'ready', nodeId: node.status().nodeId, clientAddress: node.clientAddress });
  onReady(node);
  const ending = ended(node, log);
  const reason = await Promise.race([requests.first, ending]);
  if (typeof reason !== 'string') {
    if (reason.next !== 'again') notifyParent({ type: 'removed' });
    return reason.next;
  }
  log.info('stopping: waiting for open requests to finish', { reason, drainTimeoutMs: settings.node.drainTimeoutMs });
  const closing = node.close().then((): 'closed' => 'closed');
  const outcome = await Promise.race([closing, ending.then((): 'closed' => 'closed'), interrupted]);
  if (outcome === 'closed') {
    await closing;
    log.info('stopped');
    return exitCodes.ok.code;
  }
  return abandon(closing);
}

/** The reason why an aborted start rejects. */
const givenUp = new Error('stopped before the node had joined its cluster');

function toGivenUp(error: unknown): 'givenUp' {
  if (error === givenUp) return 'givenUp';
  throw error;
}

/** Resolves when the node has stopped or left its cluster. Rejects with an explanation if it failed. */
async function ended(node: NodeHandle, log: Log): Promise<string | { readonly next: number | 'again' }> {
  try {
    await node.closed;
  } catch (error) {
    const next = afterEnd(error);
    if (next === undefined) throw explainNodeFailure(error);
    const reason = wordsOf(error);
    if (next === 'again') log.warn('this node now joins the cluster as a new node', { reason });
    else log.info('this node stops', { reason });
    return { next };
  }
  return 'the node was closed';
}

/** What to do after an error of the node; undefined if it is a failure. */
function afterEnd(error: unknown): number | 'again' | undefined {
  if (typeof error !== 'object' || error === null) return undefined;
  if ('isToJoinAnew' in error && error.isToJoinAnew === true) return 'again';
  const wasWanted = 'removal' in error && (error.removal === 'left' || error.removal === 'operator');
  return wasWanted ? exitCodes.ok.code : undefined;
}

/** The process ends at once. Later errors must not become unhandled rejections. */
function abandon(work: Promise<unknown>): number {
  work.catch(() => undefined);
  return exitCodes.interrupted.code;
}
