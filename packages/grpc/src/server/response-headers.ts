/** Header lists of responses. Typical ones are constants, so that the encoder can use its cached block. */
import type { HeaderList } from '../base/header-list.js';
import { encodeBinary, type Metadata } from '../grpc/metadata.js';
import { type GrpcError, Status } from '../grpc/status.js';
import { encodeStatusMessage } from '../grpc/status-message.js';
import { type ForeignRequest, isForeign } from './request-head.js';

const RESPONSE: HeaderList = [':status', '200', 'content-type', 'application/grpc'];
const OK_TRAILERS: HeaderList = ['grpc-status', '0'];

/** The optional parts of a response's headers. */
export interface ResponseHead {
  readonly metadata: Metadata | undefined;
  readonly encoding: string | undefined;
  /** The `grpc-accept-encoding` header, for clients that have sent an encoding. */
  readonly accepted: string | undefined;
}

/** The headers before the first message. */
export function responseHeaders(head: ResponseHead): HeaderList {
  if (head.metadata === undefined && head.encoding === undefined && head.accepted === undefined) return RESPONSE;
  const headers = [...RESPONSE];
  if (head.encoding !== undefined) headers.push('grpc-encoding', head.encoding);
  if (head.accepted !== undefined) headers.push('grpc-accept-encoding', head.accepted);
  head.metadata?.appendTo(headers);
  return headers;
}

/** The trailers of a call: its status and the handler's metadata. */
export function trailers(error: GrpcError | undefined, metadata: Metadata | undefined): HeaderList {
  if (error === undefined && metadata === undefined) return OK_TRAILERS;
  const list = ['grpc-status', String(error?.code ?? Status.OK)];
  if (error !== undefined && error.message !== '') list.push('grpc-message', encodeStatusMessage(error.message));
  if (error?.details !== undefined) list.push('grpc-status-details-bin', encodeBinary(error.details));
  metadata?.appendTo(list);
  error?.metadata?.appendTo(list);
  return list;
}

/** One error can end thousands of calls. */
const refusals = new WeakMap<GrpcError, HeaderList>();

/** The complete response to a request that no handler has seen. */
export function refusalHeaders(reason: GrpcError | ForeignRequest): HeaderList {
  if (isForeign(reason)) return [':status', reason.httpStatus];
  let headers = refusals.get(reason);
  if (headers === undefined) {
    headers = [...RESPONSE, ...trailers(reason, undefined)];
    refusals.set(reason, headers);
  }
  return headers;
}
