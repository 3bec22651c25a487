/**
 * How kvorum.v1.KV and api.KV report errors: a `KvorumError` becomes a gRPC status, with the error in its details.
 *
 * For example, an invalid `ttlMs` is reported as `ttl_ms`, which is its name in the request. And UNAVAILABLE gets the
 * address of the leader, so that the client asks that node next.
 */
import { GrpcError } from '@kvorum/grpc';
import { grpcStatus, KvorumError } from '@kvorum/protocol';
import type { ServedInfo } from './method-row.js';

/** With these errors, the client should ask the leader next. */
const leaderCodes: ReadonlySet<string> = new Set(['UNAVAILABLE', 'STOPPED', 'CORRUPT', 'TIMEOUT']);

/** One error can end thousands of streams at once. */
const statuses = new WeakMap<KvorumError, GrpcError>();

/** The last form of an error that was sent with a leader, and the node and term that it is for. */
const withLeaders = new WeakMap<KvorumError, { info: ServedInfo; position: string; sent: KvorumError }>();

/** The status of a failed call, with the error in its details. */
export function kvStatus(error: KvorumError, info: ServedInfo): GrpcError {
  const sent = kvError(error, info);
  const known = statuses.get(sent);
  if (known !== undefined) return known;
  const { code, message, details } = grpcStatus(sent);
  const status = new GrpcError(code, message, { details, cause: error });
  if (sent.retryable) statuses.set(sent, status);
  return status;
}

/** Names fields as in the .proto files, and adds the leader if another node may be able to help. */
export function kvError(error: KvorumError, info: ServedInfo): KvorumError {
  // An error of another keyspace than `default` comes with its own leader, even if that is unknown.
  if (!leaderCodes.has(error.code) || 'leader' in error.details) return changed(error, error.details.leader);
  // The node's status is too costly for each operation of a batch.
  const { term, leader } = info.position();
  const position = `${term} ${leader}`;
  const known = withLeaders.get(error);
  if (known?.info === info && known.position === position) return known.sent;
  const sent = changed(error, info.status().members.find(({ isLeader }) => isLeader)?.clientAddress);
  // The address of a leader may become known later.
  if (leader === undefined || sent !== error) withLeaders.set(error, { info, position, sent });
  return sent;
}

function changed(error: KvorumError, leader: string | undefined): KvorumError {
  const { field } = error.details;
  const named = field === undefined ? undefined : protoField(field);
  if (named === field && leader === error.details.leader) return error;
  const message = field === undefined ? error.message : error.message.replaceAll(field, named ?? field);
  return new KvorumError(error.code, message, { ...error.details, field: named, leader }, error.cause);
}

/** `session.firstUnacknowledged` of the service is `first_unacknowledged` in a message. */
function protoField(field: string): string {
  if (field === 'session.id') return 'session';
  return field.replace(/^.*\./, '').replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
}
