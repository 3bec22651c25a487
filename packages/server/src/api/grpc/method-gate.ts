/** Leads the calls of a gRPC method through the node's gate. Their requests are not decoded before they start. */
import { type MethodGate, type ServerCall, Status } from '@kvorum/grpc';
import type { GrpcMethodMetrics } from '../../env/node-metrics.js';
import type { Admission } from '../../service/gate/admission.js';
import { Ticket, refusal } from '../../service/gate/ticket.js';
import { BATCH_OPERATIONS_MAX } from '../../service/request-checks.js';
import type { MethodRow, ServedInfo } from './method-row.js';

/** The first bytes of `BatchRequest.operations` and of `BatchOperation.keep_alive_lease`. */
const TAG_OPERATION = 0x0a;
const TAG_KEEP_ALIVE = 0x2a;

export function methodGate(gate: Admission, row: MethodRow, counts: GrpcMethodMetrics, info: ServedInfo): MethodGate {
  const isBatch = row.hasItems === true;
  const { answers } = counts;
  return {
    refusal: row.mapError(refusal, info),
    // A batch may consist of keep-alives.
    refusesEarly: (connection, timeoutMs, behindMs) => !isBatch && gate.refusesNew(connection, timeoutMs, behindMs),
    holdsBack: (connection, timeoutMs, behindMs) => gate.holdsBack(connection, timeoutMs, behindMs),
    enter(connection, request, bytes, timeoutMs) {
      const operations = isBatch ? operationsOf(request) : 1;
      return operations === 0 ? undefined : gate.enter(connection, operations, bytes, timeoutMs);
    },
    onRefused() {
      answers[Status.RESOURCE_EXHAUSTED] = (answers[Status.RESOURCE_EXHAUSTED] ?? 0) + 1;
    },
  };
}

/** Undefined if the call has not entered the gate. */
export function placeOf(call: ServerCall): Ticket | undefined {
  return 'place' in call && call.place instanceof Ticket ? call.place : undefined;
}

/** The operations of an encoded batch, without keep-alives. One that cannot be read this quickly counts as full. */
export function operationsOf(batch: Uint8Array): number {
  let operations = 0;
  let at = 0;
  for (let items = 0; at < batch.length; items += 1) {
    if (batch[at] !== TAG_OPERATION || items === BATCH_OPERATIONS_MAX) return BATCH_OPERATIONS_MAX;
    const start = endOfVarint(batch, at + 1);
    const end = start + varintAt(batch, at + 1, start);
    if (end > batch.length) return BATCH_OPERATIONS_MAX;
    if (!isKeepAlive(batch, start, end)) operations += 1;
    at = end;
  }
  return operations;
}

/** Only if it has no other field, which could replace the keep-alive. */
function isKeepAlive(batch: Uint8Array, start: number, end: number): boolean {
  if (batch[start] !== TAG_KEEP_ALIVE) return false;
  const bodyStart = endOfVarint(batch, start + 1);
  return bodyStart + varintAt(batch, start + 1, bodyStart) === end;
}

/** A length has at most five bytes. */
function endOfVarint(bytes: Uint8Array, start: number): number {
  let at = start;
  while (at < start + 4 && (bytes[at] ?? 0) >= 0x80) at += 1;
  return at + 1;
}

function varintAt(bytes: Uint8Array, start: number, end: number): number {
  let value = 0;
  for (let at = end - 1; at >= start; at -= 1) value = value * 0x80 + ((bytes[at] ?? 0) & 0x7f);
  return value;
}
