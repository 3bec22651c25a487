/** What both protocols of the client port need to keep large bodies within the node's memory. */
import { KvorumError } from '@kvorum/protocol';
import type { NodeBudget } from '../shard/node-budget.js';

export interface Transfers extends Pick<NodeBudget, 'uploads' | 'answers'> {
  /** For whom a connection's bodies count. */
  userOf(connection: object): number;
}

export function noRoomForUpload(): KvorumError {
  const message = 'too many large requests are arriving for the memory of this node; try again in a moment';
  return new KvorumError('TOO_MANY_REQUESTS', message, { mayHaveHappened: false });
}

export function noRoomForAnswer(mayBeWrite: boolean): KvorumError {
  const message = 'too many large answers are unread for the memory of this node; read them, or ask for fewer at once';
  return new KvorumError('TOO_MANY_REQUESTS', message, mayBeWrite ? { mayHaveHappened: true } : {});
}
