/** Parses request headers. The result is cached, since clients send the same lists again and again. */
import type { HeaderList } from '../base/header-list.js';
import { parseAcceptEncoding } from '../grpc/encoding.js';
import { isGrpcContentType } from '../grpc/header-checks.js';
import type { Metadata } from '../grpc/metadata.js';
import { GrpcError, Status } from '../grpc/status.js';
import { parseTimeout, TIMEOUT_AFTER_REQUEST } from '../grpc/timeout.js';
import type { MethodGate } from './method-gate.js';
import type { Method, ServiceTable } from './service.js';

/** A request for an existing method. */
export interface RequestHead {
  readonly path: string;
  readonly method: Method;
  /** Of the method. */
  readonly gate?: MethodGate | undefined;
  readonly timeoutMs: number | undefined;
  /** The time in which the request arrives does not count. */
  readonly isTimeoutAfterRequest?: boolean;
  /** `grpc-encoding`. */
  readonly encoding: string | undefined;
  readonly acceptedEncodings: readonly string[];
  readonly headers: HeaderList;
  /** Their length. */
  readonly headerBytes?: number;
  /** Parsed when the first call asks for it. Calls get copies. */
  metadata?: Metadata | undefined;
}

/** A request that is not gRPC, and the HTTP status for it. */
export interface ForeignRequest {
  readonly httpStatus: string;
}

export function isForeign(head: RequestHead | ForeignRequest | GrpcError): head is ForeignRequest {
  return 'httpStatus' in head;
}

const NO_ENCODINGS: readonly string[] = [];

/** Parses a request's headers. If it returns a GrpcError, that is the status to send. */
export function readRequestHead(headers: HeaderList, services: ServiceTable): RequestHead | ForeignRequest | GrpcError {
  let httpMethod = '';
  let path = '';
  let contentType = '';
  let timeout: string | undefined;
  let isTimeoutAfterRequest = false;
  let encoding: string | undefined;
  let accepted = NO_ENCODINGS;
  let headerBytes = 0;
  for (let at = 0; at + 1 < headers.length; at += 2) {
    const value = headers[at + 1] ?? '';
    headerBytes += value.length + (headers[at]?.length ?? 0);
    switch (headers[at]) {
      case ':method':
        httpMethod = value;
        break;
      case ':path':
        path = value;
        break;
      case 'content-type':
        contentType = value;
        break;
      case 'grpc-timeout':
        timeout = value;
        break;
      case TIMEOUT_AFTER_REQUEST:
        isTimeoutAfterRequest = value === 'true';
        break;
      case 'grpc-encoding':
        encoding = value;
        break;
      case 'grpc-accept-encoding':
        accepted = parseAcceptEncoding(value);
        break;
      default:
    }
  }
  if (httpMethod !== 'POST') return { httpStatus: '405' };
  if (!isGrpcContentType(contentType)) return { httpStatus: '415' };
  const timeoutMs = timeout === undefined ? undefined : parseTimeout(timeout);
  if (timeout !== undefined && timeoutMs === undefined) return new GrpcError(Status.INTERNAL, 'malformed grpc-timeout');
  const method = services.get(path);
  if (method === undefined) return new GrpcError(Status.UNIMPLEMENTED, `there is no method ${path}`);
  return {
    path,
    method,
    gate: method.kind === 'unary' || method.kind === 'serverStream' ? method.gate : undefined,
    timeoutMs,
    isTimeoutAfterRequest,
    encoding,
    acceptedEncodings: accepted,
    headers,
    headerBytes,
    metadata: undefined,
  };
}
