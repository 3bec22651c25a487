/**
 * The one path of all requests to a keyspace. Every interface decodes a request and calls `execute` with a row of
 * `operations.ts`. What applies to all operations is a step here.
 */
import type { Duration } from '@kvorum/client/internal/base/quantity.js';
import type { KvorumError } from '@kvorum/protocol';
import type { Caller } from '../rights/caller.js';
import type { Receiver } from './answer-room.js';
import type { AuditedRequest } from './audit/audited-request.js';
import type { WriteOrder } from './batch.js';
import type { Checks, Start } from './authorizer.js';
import type { Ticket } from './gate/ticket.js';
import type { LoadMeter } from './load/load-meter.js';
import type { Operation } from './operation.js';
import { keyspaceNotFound } from './public-errors.js';
import { checkTimeout } from './request-checks.js';
import type { RequestLimits } from './request-limits.js';
import type { ShardKvService } from './shard-kv-service.js';

export const DEFAULT_KEYSPACE = 'default';

/** What every request has, whatever its operation. */
export interface Call {
  /** Its name; empty for the default keyspace. */
  readonly keyspace: string;
  readonly caller: Caller;
  /** Time until the caller's deadline; undefined: the node's request timeout. */
  readonly timeoutMs: Duration | undefined;
  /** The history id that the caller knows the keyspace by. For `default`, the interfaces check it themselves. */
  readonly historyId?: string | undefined;
  /** Sends the request as it is to the shard of this slot. Never from a client: its keys are not checked. */
  readonly slot?: number | undefined;
  /** With `slot`: only a shard with exactly these slots may answer. If that has split, it rejects with `ShardHasSplit`. */
  readonly slots?: readonly [number, number] | undefined;
  /** The same for all writes of a batch. `default` needs none, because its writes are never repeated. */
  readonly order?: WriteOrder | undefined;
  /** Undefined: a large result does not wait for memory. */
  readonly receiver?: Receiver | undefined;
  /** Undefined: it comes from this process. */
  readonly origin?: Origin | undefined;
  /** Undefined: the request does not count at the gate. */
  readonly place?: Ticket | undefined;
  /** For a list: the caller will delete its keys. */
  readonly isForDelete?: boolean | undefined;
}

/** The request that an operation belongs to, for the audit and the load meter. */
export interface Origin {
  readonly api: 'http' | 'grpc' | 'etcd';
  readonly connection: object;
  readonly audited: AuditedRequest | undefined;
}

export function isDefaultKeyspace(name: string): boolean {
  return name === '' || name === DEFAULT_KEYSPACE;
}

/** Never throws. Rejects with a `KvorumError`; only bugs cause other errors. */
export type Execute = <Request, Result>(
  operation: Operation<Request, Result>,
  request: Request,
  call: Call,
) => Promise<Result>;

export interface ExecuteDeps {
  /** The service of `default`; undefined for other names. */
  readonly findService: (keyspace: string) => ShardKvService | undefined;
  /** Checks and runs requests to other keyspaces, here or on another node. It may throw. Default: there are none. */
  readonly route?: Start | undefined;
  /** Decides who may send a request. */
  readonly authorizer: Checks;
  readonly limits: RequestLimits;
  /** Default: the load is not counted. */
  readonly meter?: LoadMeter | undefined;
  /** Why the node serves no request yet; undefined if it does. */
  readonly refusal?: (() => KvorumError | undefined) | undefined;
  /** Runs work in a span. Default: no tracing. */
  readonly tracer?: { inside<T>(name: string, work: () => Promise<T>): Promise<T> } | undefined;
}

/** One per node. Every put and get runs through it, so it adds no promise, and without a tracer no closure. */
export function createExecute(deps: ExecuteDeps): Execute {
  const { findService, route, authorizer, refusal, tracer, limits, meter } = deps;
  const run: Start = (operation, request, call, owner, sender) => {
    const { keyspace, timeoutMs, place } = call;
    if (place !== undefined && operation.access === 'write') place.hasWrite = true;
    const service = findService(keyspace === '' ? DEFAULT_KEYSPACE : keyspace);
    if (service === undefined) {
      if (route === undefined) throw keyspaceNotFound(keyspace, operation.access !== 'read');
      return route(operation, request, call, owner, sender);
    }
    if (place !== undefined && !service.shard.hasLeader()) place.leave(1);
    if (owner === undefined) operation.check?.(request, limits);
    return operation.run(service, request, checkTimeout(timeoutMs), owner, call.receiver, sender);
  };
  const start: Start = (operation, request, call, owner) => {
    const sender = meter?.senderOf(call);
    const running = run(operation, request, call, owner, sender);
    if (meter === undefined || sender === undefined) return running;
    return meter.count(sender, operation.name, call.keyspace, request, running);
  };
  const execute: Execute = (operation, request, call) => {
    try {
      const refused = refusal?.();
      if (refused !== undefined) throw refused;
      return authorizer.run(operation, request, call, start);
    } catch (error) {
      return Promise.reject(error instanceof Error ? error : new Error(String(error)));
    }
  };
  if (tracer === undefined) return execute;
  return (operation, request, call) => {
    const { name, access, hasSpan = access !== 'read' } = operation;
    if (!hasSpan || call.caller === 'local') return execute(operation, request, call);
    return tracer.inside(`kvorum.${name}`, () => execute(operation, request, call));
  };
}
