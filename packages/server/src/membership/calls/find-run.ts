/** Asks whether a node runs at an address, and which of its processes that is. */
import type { Env } from '../../env/env.js';
import { PeerCallError } from '../../transport/calls/peer-call-error.js';
import { runCall } from './call-table.js';
import { askPeer } from './peer-calls.js';

/** A process that is silent for this long counts as ended, in milliseconds. */
export const RUN_ANSWER_MS = 1_000;

/** The limit for the connection in a routine question. The name of a pod can still lead to its former, silent address. */
const ROUTINE_CONNECT_MS = 100;

/** In place of the run id of a node that is still starting. It differs from that in any hello. */
export const STARTING_RUN = 'starting';

/**
 * The run id of the process at `address`, if its data directory has this incarnation.
 * Undefined for silence, another node, or an answer that does not say whose it is.
 *
 * @param isRoutine every start causes this question, so it must not wait long for a connection
 */
export async function findRun(
  env: Pick<Env, 'clock' | 'network' | 'plainNetwork'>,
  address: string,
  incarnation: string,
  isRoutine = false,
): Promise<string | undefined> {
  const ask = askPeer(env, RUN_ANSWER_MS, isRoutine ? ROUTINE_CONNECT_MS : undefined);
  try {
    const answer = await ask(address, runCall, {});
    return answer.incarnation === incarnation ? answer.runId : undefined;
  } catch (error) {
    if (error instanceof PeerCallError) return undefined;
    throw error;
  }
}
