/** Turns registry errors into public errors that say what to do. The only place that does so. */
import { type ErrorCode, KvorumError } from '@kvorum/protocol';
import type { ClusterMember } from '../membership/cluster-service.js';
import { RegistryError, type RegistryErrorCode } from '../registry/registry-error.js';

const codes: Readonly<Record<RegistryErrorCode, ErrorCode>> = {
  NOT_MANAGED: 'UNAVAILABLE',
  UNKNOWN_NODE: 'NODE_NOT_FOUND',
  REMOVED: 'NODE_NOT_FOUND',
  NODE_ID_TAKEN: 'MEMBERSHIP_REFUSED',
  OTHER_INCARNATION: 'MEMBERSHIP_REFUSED',
  NODE_ACTIVE: 'MEMBERSHIP_REFUSED',
  NODE_LOST: 'MEMBERSHIP_REFUSED',
  TOO_MANY_NODES: 'MEMBERSHIP_REFUSED',
  INVALID: 'INVALID_ARGUMENT',
  UNREADABLE: 'CORRUPT',
  UNAVAILABLE: 'UNAVAILABLE',
};

/** Returns other errors unchanged. */
export function explainRegistryError(error: unknown): unknown {
  if (!(error instanceof RegistryError)) return error;
  const { code, message, mayHaveHappened } = error;
  const advice = code === 'UNAVAILABLE' ? '; to see the reason: kvorum health' : '';
  return new KvorumError(codes[code], `${message}${advice}`, { mayHaveHappened }, error);
}

/** Nothing was changed; the message says what would help. */
export function refusedChange(message: string): KvorumError {
  return new KvorumError('MEMBERSHIP_REFUSED', message, { mayHaveHappened: false });
}

/** For a cluster in its first moment, and for a node that has just joined. */
export function membersUnwritten(): KvorumError {
  const message = 'this node is starting and has no list of the members yet; try again in a moment';
  return new KvorumError('UNAVAILABLE', message, { mayHaveHappened: false });
}

export function noSuchNode(nodeId: number, members: readonly ClusterMember[]): KvorumError {
  const list = members.map((member) => member.nodeId).join(', ');
  return new KvorumError('NODE_NOT_FOUND', `no node ${nodeId} in this cluster (node ids: ${list})`, {
    field: 'node',
    allowed: list,
    mayHaveHappened: false,
  });
}
