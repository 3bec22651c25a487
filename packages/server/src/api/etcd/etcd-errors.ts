/** The errors of etcd's API. Its clients match the status code and the exact text. */
import { GrpcError, type ServerCall, Status } from '@kvorum/grpc';
import { type ErrorCode, errorTable, type KvorumError } from '@kvorum/protocol';
import { RightsError, type RightsRefusal } from '../../rights/rights-error.js';
import { type ErrorReason, reasonOf } from '../../service/refused.js';

const errors = {
  emptyKey: [Status.INVALID_ARGUMENT, 'key is not provided'],
  keyNotFound: [Status.INVALID_ARGUMENT, 'key not found'],
  valueProvided: [Status.INVALID_ARGUMENT, 'value is provided'],
  leaseProvided: [Status.INVALID_ARGUMENT, 'lease is provided'],
  tooManyOperations: [Status.INVALID_ARGUMENT, 'too many operations in txn request'],
  duplicateKey: [Status.INVALID_ARGUMENT, 'duplicate key given in txn request'],
  invalidSort: [Status.INVALID_ARGUMENT, 'invalid sort option'],
  requestTooLarge: [Status.INVALID_ARGUMENT, 'request is too large'],
  compacted: [Status.OUT_OF_RANGE, 'mvcc: required revision has been compacted'],
  futureRevision: [Status.OUT_OF_RANGE, 'mvcc: required revision is a future revision'],
  noSpace: [Status.RESOURCE_EXHAUSTED, 'mvcc: database space exceeded'],

  leaseNotFound: [Status.NOT_FOUND, 'requested lease not found'],
  leaseExists: [Status.FAILED_PRECONDITION, 'lease already exists'],
  leaseTtlTooLarge: [Status.OUT_OF_RANGE, 'too large lease TTL'],

  memberNotFound: [Status.NOT_FOUND, 'member not found'],
  notLeader: [Status.FAILED_PRECONDITION, 'not leader'],
  badTransferee: [Status.FAILED_PRECONDITION, 'bad leader transferee'],
  notLearner: [Status.FAILED_PRECONDITION, 'can only promote a learner member'],

  userNameEmpty: [Status.INVALID_ARGUMENT, 'user name is empty'],
  roleNameEmpty: [Status.INVALID_ARGUMENT, 'role name is empty'],
  authFailed: [Status.INVALID_ARGUMENT, 'authentication failed, invalid user ID or password'],
  permissionNotGiven: [Status.INVALID_ARGUMENT, 'permission not given'],
  invalidAuthManagement: [Status.INVALID_ARGUMENT, 'invalid auth management'],
  rootUserMissing: [Status.FAILED_PRECONDITION, 'root user does not exist'],
  rootRoleMissing: [Status.FAILED_PRECONDITION, 'root user does not have root role'],
  userExists: [Status.FAILED_PRECONDITION, 'user name already exists'],
  userNotFound: [Status.FAILED_PRECONDITION, 'user name not found'],
  roleExists: [Status.FAILED_PRECONDITION, 'role name already exists'],
  roleNotFound: [Status.FAILED_PRECONDITION, 'role name not found'],
  roleNotGranted: [Status.FAILED_PRECONDITION, 'role is not granted to the user'],
  permissionNotGranted: [Status.FAILED_PRECONDITION, 'permission is not granted to the role'],
  authNotEnabled: [Status.FAILED_PRECONDITION, 'authentication is not enabled'],
  permissionDenied: [Status.PERMISSION_DENIED, 'permission denied'],
  invalidToken: [Status.UNAUTHENTICATED, 'invalid auth token'],

  tooManyRequests: [Status.RESOURCE_EXHAUSTED, 'too many requests'],
  corrupt: [Status.DATA_LOSS, 'corrupt cluster'],
  noLeader: [Status.UNAVAILABLE, 'no leader'],
  leaderChanged: [Status.UNAVAILABLE, 'leader changed'],
  stopped: [Status.UNAVAILABLE, 'server stopped'],
  timeout: [Status.UNAVAILABLE, 'request timed out'],
} as const;

export type EtcdErrorName = keyof typeof errors;

/** A write whose result is unknown is a timeout: after "no leader" and "leader changed", clients may repeat it. */
const byReason: Partial<Record<ErrorReason, EtcdErrorName>> = {
  noLeader: 'noLeader',
  superseded: 'leaderChanged',
  disconnected: 'timeout',
  snapshotInstalled: 'timeout',
  duplicateKey: 'duplicateKey',
  tooManyOperations: 'tooManyOperations',
};

const byCode: Partial<Record<ErrorCode, EtcdErrorName>> = {
  KEY_NOT_FOUND: 'keyNotFound',
  REQUEST_TOO_LARGE: 'requestTooLarge',
  COMPACTED: 'compacted',
  FUTURE_REVISION: 'futureRevision',
  NO_SPACE: 'noSpace',
  LEASE_NOT_FOUND: 'leaseNotFound',
  LEASE_EXISTS: 'leaseExists',
  NODE_NOT_FOUND: 'memberNotFound',
  TOO_MANY_REQUESTS: 'tooManyRequests',
  CORRUPT: 'corrupt',
  STOPPED: 'stopped',
  TIMEOUT: 'timeout',
  PERMISSION_DENIED: 'permissionDenied',
  UNAUTHENTICATED: 'invalidToken',
};

const byRefusal: Partial<Record<RightsRefusal, EtcdErrorName>> = {
  emptyUserName: 'userNameEmpty',
  emptyRoleName: 'roleNameEmpty',
  emptyRange: 'invalidAuthManagement',
  lastRoot: 'invalidAuthManagement',
  builtInRole: 'invalidAuthManagement',
  userExists: 'userExists',
  userNotFound: 'userNotFound',
  roleExists: 'roleExists',
  roleNotFound: 'roleNotFound',
  roleNotGranted: 'roleNotGranted',
  permissionNotGranted: 'permissionNotGranted',
  rootUserMissing: 'rootUserMissing',
  rootRoleMissing: 'rootRoleMissing',
};

/** By their cause: under load, thousands of calls fail with the same one. */
const statuses = new WeakMap<KvorumError, { readonly name: EtcdErrorName; readonly status: GrpcError }>();

/** For a method to throw. */
export function etcdError(name: EtcdErrorName, cause?: KvorumError): GrpcError {
  const known = cause && statuses.get(cause);
  if (known?.name === name) return known.status;
  const [code, text] = errors[name];
  const status = new GrpcError(code, `etcdserver: ${text}`, { cause });
  if (cause?.retryable === true) statuses.set(cause, { name, status });
  return status;
}

/** The answer of a method that kvorum does not have. */
export function unsupported(what: string, advice: string): () => never {
  return () => {
    throw new GrpcError(Status.UNIMPLEMENTED, `kvorum does not support ${what}: ${advice}`);
  };
}

/** The status of a failed call. An error that etcd does not have keeps kvorum's code and message. */
export function etcdStatus(error: KvorumError, server?: ServerCall): GrpcError {
  if (error.code === 'UNAUTHENTICATED' && !(server?.metadata.get('token') ?? server?.metadata.get('authorization')))
    return etcdError('userNameEmpty', error);
  const reason = reasonOf(error);
  // The reads of a transaction have failed after its writes. etcd's text would say that nothing was written.
  if (error.details.mayHaveHappened === true && (error.code === 'COMPACTED' || error.code === 'TOO_MANY_REQUESTS'))
    return etcdError('timeout', error);
  const name =
    error instanceof RightsError ? byRefusal[error.reason] : ((reason && byReason[reason]) ?? byCode[error.code]);
  if (name !== undefined) return etcdError(name, error);
  return new GrpcError(errorTable[error.code].grpc, error.message, { cause: error });
}
