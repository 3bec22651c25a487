/** The span of a gRPC call. */
import { GrpcError, type ServerCall, Status } from '@kvorum/grpc';
import { grpcStatusNames } from '../../env/node-metrics.js';
import type { CallSpan, CallTracer, Origin } from './call-tracer.js';
import { describeEnds, splitPeer } from './traced-ends.js';

/** The statuses that OpenTelemetry's conventions count as server errors; the client causes all others. */
const serverErrors: ReadonlySet<number> = new Set([
  Status.UNKNOWN,
  Status.DEADLINE_EXCEEDED,
  Status.UNIMPLEMENTED,
  Status.INTERNAL,
  Status.UNAVAILABLE,
  Status.DATA_LOSS,
]);

const nowhere: Origin = { traceparent: undefined, tracestate: undefined };

/** Named by the path of the method. */
export function startSpan(tracer: CallTracer, call: ServerCall): CallSpan {
  const method = call.path.slice(1);
  const header = (name: string): string | undefined => {
    const value = ifReadable(() => call.metadata.get(name));
    return typeof value === 'string' ? value : undefined;
  };
  return tracer.startCall(method, ifReadable(() => originOf(call)) ?? nowhere, {
    'rpc.system.name': 'grpc',
    'rpc.method': method,
    'network.protocol.name': 'http',
    'network.protocol.version': '2',
    ...describeEnds({ ...splitPeer(call.peer), authority: call.authority, header }),
  });
}

function originOf(call: ServerCall): Origin {
  const { metadata } = call;
  const parents = metadata.getAll('traceparent');
  const [traceparent] = parents;
  // More than one is invalid.
  const isOne = parents.length === 1 && typeof traceparent === 'string';
  const tracestate = metadata.getAll('tracestate').join(',');
  return { traceparent: isOne ? traceparent : undefined, tracestate: tracestate === '' ? undefined : tracestate };
}

/** Unreadable metadata counts as none here; the handler reports it if it matters. */
function ifReadable<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof GrpcError) return undefined;
    throw error;
  }
}

/** @param error undefined if the call succeeded */
export function endSpan({ span, markFailed }: CallSpan, error: unknown): void {
  const code = error === undefined ? Status.OK : error instanceof GrpcError ? error.code : Status.UNKNOWN;
  const name = grpcStatusNames[code] ?? 'UNKNOWN';
  span.setAttribute('rpc.response.status_code', name);
  if (serverErrors.has(code)) {
    span.setAttribute('error.type', name);
    markFailed(error instanceof Error ? error.message : undefined);
  }
  span.end();
}
