/**
 * Spans of calls, by OpenTelemetry's conventions for servers. It wraps handlers when they are created, so a node
 * without tracing has no overhead. Spans go to the provider that the application registered; without one they do
 * nothing.
 *
 * Only a node with tracing loads this file, and with it OpenTelemetry: others may import nothing but its types.
 */
import {
  type Context,
  context,
  ROOT_CONTEXT,
  type Span,
  type SpanAttributes,
  SpanKind,
  SpanStatusCode,
  trace,
  type Tracer,
} from '@opentelemetry/api';
import { errorTable, KvorumError } from '@kvorum/protocol';
import { readTraceParent } from './trace-parent.js';

/** The caller's trace, from a request. */
export interface Origin {
  readonly traceparent: string | undefined;
  readonly tracestate: string | undefined;
}

/** A span that is active while `run` runs. */
export interface CallSpan {
  readonly span: Span;
  readonly run: <T>(run: () => T) => T;
  /** Gives the span the status of an error. */
  readonly markFailed: (message?: string) => void;
}

const LIBRARY = '@kvorum/server';

/** One per node. */
export class CallTracer {
  readonly #tracer: Tracer;

  constructor(version: string) {
    this.#tracer = trace.getTracer(LIBRARY, version);
  }

  /** Starts the span of a call, below the caller's span if there is one. */
  startCall(name: string, origin: Origin, attributes: SpanAttributes): CallSpan {
    const parent = readTraceParent(origin.traceparent, origin.tracestate);
    const above = parent === undefined ? ROOT_CONTEXT : trace.setSpanContext(ROOT_CONTEXT, parent);
    const span = this.#tracer.startSpan(name, { kind: SpanKind.SERVER, attributes }, above);
    return spanOf(span, above);
  }

  /** Runs `work` in a span below the active one; without an active span, only runs it. */
  inside<T>(name: string, work: () => Promise<T>): Promise<T> {
    const above = context.active();
    if (trace.getSpan(above) === undefined) return work();
    const span = this.#tracer.startSpan(name, { kind: SpanKind.INTERNAL }, above);
    return spanOf(span, above)
      .run(work)
      .then(
        (result) => {
          span.end();
          return result;
        },
        (error: unknown) => {
          fail(span, error);
          span.end();
          throw error;
        },
      );
  }
}

function spanOf(span: Span, above: Context): CallSpan {
  const inner = trace.setSpan(above, span);
  return {
    span,
    run: (run) => context.with(inner, run),
    markFailed: (message) =>
      span.setStatus({ code: SpanStatusCode.ERROR, ...(message === undefined ? {} : { message }) }),
  };
}

/** A refusal, such as a false condition, is no error of the node, and its message can contain a stored value. */
function fail(span: Span, error: unknown): void {
  const type = error instanceof KvorumError ? error.code : error instanceof Error ? error.name : '_OTHER';
  span.setAttribute('error.type', type);
  if (!(error instanceof KvorumError)) span.setStatus({ code: SpanStatusCode.ERROR });
  else if (errorTable[error.code].http >= 500) span.setStatus({ code: SpanStatusCode.ERROR, message: error.message });
}
