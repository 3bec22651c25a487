/** A row of the table of HTTP routes: which requests it takes, who may send them, and what answers them. */
import type { Method } from '@kvorum/grpc';
import type { KvorumError } from '@kvorum/protocol';
import type { Env } from '../../env/env.js';
import type { BackupService } from '../../recovery/backup-service.js';
import type { ClusterService } from '../../membership/cluster-service.js';
import type { NodeRunner } from '../../membership/node-runner.js';
import type { Identify } from '../../rights/caller.js';
import type { Authenticator } from '../../rights/authenticator.js';
import type { Access } from '../../service/access.js';
import type { Audit } from '../../service/audit/audit.js';
import type { AuditRow, RequestLevel } from '../../service/audit/audited-request.js';
import type { Checks } from '../../service/authorizer.js';
import type { GatedRow } from '../../service/gate/ticket.js';
import type { NodeInfo } from '../../service/kv-service.js';
import type { ClusterLoad } from '../../service/load/cluster-load.js';
import type { RightsAdmin } from '../../service/rights-admin.js';
import type { CallTracer } from '../tracing/call-tracer.js';
import type { HostNames } from './cross-site.js';
import type { Exchange, ExchangeContext } from './exchange.js';
import type { LiveStreams } from './live-streams.js';
import { parseQuery, type QueryParameters } from './query.js';
import type { QueueChores } from './queue-chores.js';
import type { ReadyCheck } from './ready-check.js';
import type { Turns } from './turns.js';
import type { HttpWatches } from './watch-streams.js';

export interface RouteDeps extends ExchangeContext {
  readonly info: NodeInfo;
  readonly cluster: ClusterService;
  readonly backups: BackupService;
  readonly random: Env['random'];
  /** Undefined: every caller is anonymous. */
  readonly identify?: Identify | undefined;
  readonly authorizer: Checks;
  /** Both undefined on the ops port, and before the node has joined its cluster. */
  readonly auth?: Authenticator | undefined;
  readonly admin?: RightsAdmin | undefined;
  /** The ops port, which is open even while rights are on. */
  readonly isOpsPort: boolean;
  readonly strictHealth: boolean;
  /** Whether this node refuses puts for lack of disk space or memory. */
  readonly isDiskFull?: (() => boolean) | undefined;
  readonly hostNames: HostNames;
  /** Undefined: nodes cannot be started and stopped here. */
  readonly runner?: NodeRunner | undefined;
  /** Both undefined on the ops port, and before the node has joined its cluster. */
  readonly audit?: Audit | undefined;
  readonly load?: ClusterLoad | undefined;
  /** Undefined: no tracing. */
  readonly tracer?: CallTracer | undefined;
  /** The gRPC methods of the same port, by path. */
  readonly grpcMethod?: ((path: string) => Method | undefined) | undefined;
  readonly watches: HttpWatches;
  readonly chores: QueueChores;
  readonly turns: Turns;
  readonly live: LiveStreams;
  readonly ready: ReadyCheck;
}

export interface Row<Query> extends Pick<GatedRow, 'isGated'> {
  /** Any method but GET and HEAD is a write. */
  readonly methods: readonly ('GET' | 'HEAD' | 'PUT' | 'POST' | 'DELETE')[];
  /** Also the name in spans. `{id}` stands for one segment, any other placeholder for the rest of the path. */
  readonly path: string;
  readonly parameters: QueryParameters<Query>;
  readonly access: Access;
  /** An open route whose answer depends on the caller. Others do not look at credentials. */
  readonly identifies?: true;
  /** A change that is needed most without a quorum, so it does not wait for the newest rights. */
  readonly acceptsOldRights?: boolean;
  /** `allForGet`: on the ops port, the path does not exist for other methods. */
  readonly ports: 'client' | 'all' | 'allForGet';
  /** The label in metrics; default: the group, or `other`. */
  readonly name?: string;
  /** The label of a family of paths, also for requests with a wrong method. */
  readonly group?: 'lease' | 'queue' | 'auth' | 'cluster' | 'demo' | 'ops';
  /** The route takes only requests with this query parameter, such as `watch`. */
  readonly selector?: string;
  /** Further paths, without placeholders. */
  readonly aliases?: readonly string[];
  /** How the answer to an unknown path lists this route; default: not at all. */
  readonly hint?: string;
  /** `If-Match` and `If-None-Match` are refused unless they are supported; a function gives a better error. */
  readonly conditions?: 'supported' | ((header: string) => KvorumError);
  /** Spans and the audit log do not show the values of these parameters. */
  readonly secretParameters?: readonly string[];
  /** They do not show the query, or the path and the query, of any request that starts like this path. */
  readonly secretPart?: 'query' | 'path';
  /** Default: by its access and method; see `audited-routes.ts`. */
  readonly audit?: RequestLevel | ((exchange: Exchange) => AuditRow | undefined);
  /** Replaces the usual form of errors. */
  readonly sendError?: Exchange['sendError'];
  /** Replaces the usual answer to a wrong method. */
  readonly refuseMethod?: (exchange: Exchange, allow: string) => void;
}

/** What a handler throws or rejects with is sent as an error. */
export type Served = Promise<void> | void;

export interface Route extends Row<Record<string, unknown>> {
  readonly serve: (exchange: Exchange, deps: RouteDeps) => Served;
}

/** A route whose handler gets the parsed query. */
export function route<Query>(
  row: Row<Query>,
  handle: (exchange: Exchange, query: Partial<Query>, deps: RouteDeps) => Served,
): Route {
  return { ...row, serve: (exchange, deps) => handle(exchange, parseQuery(exchange.query, row.parameters), deps) };
}
