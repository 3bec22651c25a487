/** What the table of gRPC methods says about each method, and what a method gets from its call. */
import type { GrpcError, ServerCall } from '@kvorum/grpc';
import type { Init, KvorumError, MethodShape } from '@kvorum/protocol';
import type { BackupService } from '../../recovery/backup-service.js';
import type { Clock } from '../../env/env.js';
import type { NodeMetrics } from '../../env/node-metrics.js';
import type { ClusterService } from '../../membership/cluster-service.js';
import type { Authenticator } from '../../rights/authenticator.js';
import type { Caller } from '../../rights/caller.js';
import type { Access } from '../../service/access.js';
import type { Receiver } from '../../service/answer-room.js';
import type { AuditedRequest, AuditRow, RequestLevel } from '../../service/audit/audited-request.js';
import type { GatedRow, Ticket } from '../../service/gate/ticket.js';
import type { NodeInfo } from '../../service/kv-service.js';
import type { Operation } from '../../service/operation.js';
import type { RequestLimits } from '../../service/request-limits.js';
import type { RightsAdmin } from '../../service/rights-admin.js';
import type { StreamReceiver } from '../paced-streams.js';
import type { OpenLists } from './open-lists.js';

export type ServedInfo = Pick<NodeInfo, 'status' | 'historyId' | 'position' | 'expectsLeader' | 'noteEtcdCall'>;

/** What methods for operators need beside `execute`. */
export interface PortServices {
  readonly info: NodeInfo;
  readonly cluster: ClusterService;
  readonly backups: BackupService;
  readonly metrics?: Pick<NodeMetrics, 'wal'>;
  /** Whether the client port uses TLS. */
  readonly isSecure: boolean;
  /** Whether this node's free space is below its reserve. */
  readonly isDiskFull?: (() => boolean) | undefined;
}

/** A running call, for the method that answers it. */
export interface MethodCall extends StreamReceiver, Receiver {
  readonly info: ServedInfo;
  readonly server: ServerCall;
  readonly clock: Clock;
  readonly limits: RequestLimits;
  /** How long the last sync of the log took; 0 if unknown. */
  readonly lastSyncMs: number;
  /** Whether the node runs so many other calls that reads should be spread over the replicas. */
  readonly isBusy: boolean;
  /** Both throw UNAVAILABLE before the node has joined its cluster. */
  readonly auth: Authenticator;
  readonly admin: RightsAdmin;
  readonly caller: Caller;
  /** Undefined if the call does not count at the gate. One that begins to wait for others must leave it. */
  readonly place: Ticket | undefined;
  /** Undefined if the call gets no line of its own in the audit log. */
  readonly audited: AuditedRequest | undefined;
  readonly openLists: OpenLists;
  /** Only on the client port. */
  readonly services: PortServices;
  /** Runs an operation for this caller, within the deadline of the call. */
  execute<Request, Result>(
    operation: Operation<Request, Result>,
    keyspace: string,
    request: Request,
    isForDelete?: boolean,
  ): Promise<Result>;
  /** Counts the call as a batch with this number of operations. */
  countItems(count: number): void;
  /** For an answer that says more to some callers. */
  has(access: Access): boolean;
  /** For the `ownerId` of a lease. */
  ownerName(id: number | undefined): string | undefined;
  /** Anything but a `KvorumError` is a bug: it is logged, and becomes INTERNAL. A missing right counts as a refusal. */
  publicError(cause: unknown): KvorumError;
  /**
   * For a call that does not end by itself. `close` must make it end, and runs at least once: when the call is over,
   * or when the node stops. In that case a stream's client gets STOPPED, and continues on another node.
   */
  onClose(close: () => void): void;
}

/** How a service reports an error to its clients. */
export type ErrorMapping = (error: KvorumError, info: ServedInfo, server?: ServerCall) => GrpcError;

/** A message, or its encoded bytes. A list of their parts is emptied, so that an idle stream does not keep them. */
type Reply<Response> = Init<Response> | Uint8Array | Uint8Array[];

/** Like `result.then(convert)`, for the most frequent methods: the next step converts, which saves a promise. */
export class Converted<Response> {
  readonly result: Promise<unknown>;
  readonly convert: (result: unknown) => Response;

  static of<Result, Response>(result: Promise<Result>, convert: (result: Result) => Response): Converted<Response> {
    return new Converted(result, convert as (result: unknown) => Response);
  }

  constructor(result: Promise<unknown>, convert: (result: unknown) => Response) {
    this.result = result;
    this.convert = convert;
  }

  map<Wrapped>(wrap: (response: Response) => Wrapped): Promise<Wrapped> {
    return this.result.then((result) => wrap(this.convert(result)));
  }
}

/** A method's function, by its kind. Streams are read only as fast as the other end takes their messages. */
interface Answers<Request, Response> {
  /** The request's byte fields are only valid until the first `await`. */
  unary: (
    request: Request,
    call: MethodCall,
  ) => Reply<Response> | Promise<Reply<Response>> | Converted<Reply<Response>>;
  serverStream: (request: Request, call: MethodCall) => AsyncIterable<Reply<Response>>;
  /** `requests` ends when the client has sent everything, or the node stops. */
  bidi: (requests: AsyncIterable<Request>, call: MethodCall) => AsyncIterable<Reply<Response>>;
}
type Kind = keyof Answers<unknown, unknown>;

interface Counted<Response> extends Pick<AuditRow, 'hasItems' | 'isDiscovery'>, Pick<GatedRow, 'isGated'> {
  /** True for an answer that metrics, spans and the audit log count as KEY_NOT_FOUND. */
  readonly isMiss?: (response: Response) => boolean;
  /** Default: `admin` if it needs an ability or root, `writes` if its access is `write`, else `all`. */
  readonly audit?: RequestLevel;
}

/** A row for each generated method of a service. */
export type ServiceRows<Methods> = {
  readonly [Name in keyof Methods]: Methods[Name] extends MethodShape<infer Request, infer Response> & {
    readonly kind: infer Own extends Kind;
  }
    ? Counted<Init<Response>> & { readonly access: Access; readonly answer: Answers<Request, Response>[Own] }
    : never;
};

/** A row together with its generated method, and the error mapping of its service. */
export type MethodRow = {
  [Own in Kind]: MethodShape<unknown, unknown> &
    Counted<unknown> & {
      readonly kind: Own;
      readonly service: string;
      /** The name in metrics. Methods of the same name are counted together. */
      readonly name: string;
      readonly access: Access;
      readonly answer: Answers<unknown, unknown>[Own];
      readonly mapError: ErrorMapping;
      /** With more time than this until its deadline, a call gets the node's request timeout, like one without a deadline. */
      readonly deadlineMsMax?: number;
    };
}[Kind];

export function auditRowOf({
  path,
  service,
  access,
  audit,
  hasItems = false,
  isDiscovery = false,
}: MethodRow): AuditRow {
  const isAdmin = access === 'operate' || access === 'backup' || access === 'root';
  return {
    operation: path.slice(service.lastIndexOf('.') + 2),
    level: audit ?? (isAdmin ? 'admin' : access === 'write' ? 'writes' : 'all'),
    api: service.startsWith('kvorum.') || service.startsWith('api.') ? 'grpc' : 'etcd',
    hasItems,
    isDiscovery,
    isAboutRights: service.endsWith('.Auth'),
    isSignIn: access === 'open',
  };
}

/** The rows of one service, in the order of `rows`. */
export function serviceRows<Methods extends Record<keyof Methods, MethodShape<unknown, unknown>>>(
  methods: Methods,
  mapError: ErrorMapping,
  rows: NoInfer<ServiceRows<Methods>>,
): MethodRow[] {
  return (Object.keys(rows) as (keyof Methods)[]).map((key) => {
    const [, service, name] = methods[key].path.split('/');
    // The type of `rows` has matched each function with the kind and the messages of its method.
    return { ...methods[key], ...rows[key], service, name, mapError } as MethodRow;
  });
}
