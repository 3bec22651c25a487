import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { readTraceParent } from './trace-parent.js';

const TRACE_ID = '4bf92f3577b34da6a3ce929d0e0e4736';
const SPAN_ID = '00f067aa0ba902b7';

test('a traceparent is read according to W3C Trace Context', () => {
  const read = (text: string) => readTraceParent(text, undefined);
  const context = { traceId: TRACE_ID, spanId: SPAN_ID, traceFlags: 1, isRemote: true };
  assert.deepEqual(read(`00-${TRACE_ID}-${SPAN_ID}-01`), context);
  assert.deepEqual(read(`00-${TRACE_ID}-${SPAN_ID}-00`), { ...context, traceFlags: 0 });
  assert.deepEqual(read(`00-${TRACE_ID}-${SPAN_ID}-ff`), context, 'flags that nobody knows are left out');
  assert.deepEqual(read(`cc-${TRACE_ID}-${SPAN_ID}-01-what-the-future-will-be-like`), context);
  assert.deepEqual(read(`cc-${TRACE_ID}-${SPAN_ID}-01`), context);
  const { traceState } = readTraceParent(`00-${TRACE_ID}-${SPAN_ID}-01`, 'rojo=00f067,congo=t61') ?? {};
  assert.equal(traceState?.serialize(), 'rojo=00f067,congo=t61');
});

test('an invalid traceparent is ignored', () => {
  for (const bad of [
    undefined,
    '',
    'x',
    `00-${TRACE_ID}-${SPAN_ID}`,
    `00-${TRACE_ID}-${SPAN_ID}-1`,
    `00-${TRACE_ID}-${SPAN_ID}-01-`,
    `00-${TRACE_ID}-${SPAN_ID}-01-more`,
    `cc-${TRACE_ID}-${SPAN_ID}-01.more`,
    `ff-${TRACE_ID}-${SPAN_ID}-01`,
    `00-${TRACE_ID.toUpperCase()}-${SPAN_ID}-01`,
    `00-${'0'.repeat(32)}-${SPAN_ID}-01`,
    `00-${TRACE_ID}-${'0'.repeat(16)}-01`,
    `00-${TRACE_ID}-${SPAN_ID}-01, 00-${TRACE_ID}-${SPAN_ID}-01`,
    ` 00-${TRACE_ID}-${SPAN_ID}-01`,
    `00_${TRACE_ID}-${SPAN_ID}-01`,
  ]) {
    assert.equal(readTraceParent(bad, 'a=1'), undefined, bad);
  }
});

test('any text is a valid parent or none', async () => {
  await fc.assert(
    fc.property(fc.string(), fc.option(fc.string(), { nil: undefined }), (parent, state) => {
      assert.equal(readTraceParent(parent, state), undefined);
      assert.equal(readTraceParent(`00-${TRACE_ID}-${SPAN_ID}-01`, state)?.traceId, TRACE_ID);
    }),
  );
});
