import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Metadata, type ServerCall } from '@kvorum/grpc';
import { CallTracer } from './call-tracer.js';
import { registerTracing } from './testing/test-tracing.js';
import { endSpan, startSpan } from './traced-methods.js';

/** A call with invalid metadata in its headers. */
const call: ServerCall = {
  path: '/a.B/C',
  peer: '127.0.0.1:7',
  authority: undefined,
  connection: {},
  get metadata() {
    return Metadata.fromHeaders(['traceparent', 'x', 'some-bin', '%']);
  },
  deadlineMs: undefined,
  isOver: false,
  signal: new AbortController().signal,
  sendMetadata: () => undefined,
  setTrailer: () => undefined,
};

test('invalid metadata causes no failure in the span of a call', async (t) => {
  const tracing = registerTracing(t);
  assert.throws(() => call.metadata, { code: 13 });
  endSpan(startSpan(new CallTracer('1'), call), undefined);
  const [span] = await tracing.until(1);
  assert.equal(span?.name, 'a.B/C');
  assert.equal(span.parent, undefined);
});
