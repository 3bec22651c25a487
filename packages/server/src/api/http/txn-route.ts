/** `POST /txn`: reads and writes that happen together, chosen by comparisons. */
import { KvorumError } from '@kvorum/protocol';
import type { Txn, TxnOperation, TxnOperationResult, TxnResult } from '../../service/kv-service.js';
import { operations } from '../../service/operations/operations.js';
import { jsonBytesMax, readBody } from './body.js';
import { revisionFields, rowJson } from './ndjson.js';
import { parseTimeout } from './query.js';
import { conditionRefused } from './request-headers.js';
import { route } from './route.js';
import { readTxn } from './txn-json.js';

export const txnRoute = route(
  {
    name: 'txn',
    methods: ['POST'],
    path: '/txn',
    parameters: { timeout: parseTimeout },
    access: 'write',
    ports: 'client',
    hint: '/txn',
    conditions: (header) =>
      conditionRefused(header, 'put the condition into "if", as in {"if": [{"key": "a", "modRevision": 3}]}'),
  },
  async (exchange, { timeout }) => {
    const txn = readTxn(await readBody(exchange, jsonBytesMax(exchange), tooLarge));
    const result = await exchange.execute(operations.txn, { txn, options: {} }, timeout);
    exchange.sendJsonText(200, answerOf(txn, result));
  },
);

function answerOf(txn: Txn, { succeeded, revision, results, isCompacted }: TxnResult): string {
  if (isCompacted) throw lostReads('COMPACTED', revision, 'compaction has deleted this revision in the meantime');
  const operations = succeeded ? txn.success : txn.failure;
  const shown = results.map((result, at) => resultOf(operations[at], result, revision));
  return `{"succeeded":${succeeded},"revision":${revision},"results":[${shown.join()}]}`;
}

function resultOf(operation: TxnOperation | undefined, result: TxnOperationResult, revision: number): string {
  if (result.kind === 'put') return `{${revisionFields({ modRevision: revision, ...result })}}`;
  if (result.kind === 'delete') return `{"deleted":${result.deleted}}`;
  if (result.kind === 'increment') return `{"value":${result.value}}`;
  if (result.kind !== 'get' || operation?.kind !== 'get') throw new Error('the results do not match the transaction');
  const rows = result.rows.map((row) => rowJson(row, operation.keysOnly));
  if (operation.rangeEnd !== undefined) return `{"rows":[${rows.join()}],"more":${result.isMore}}`;
  // Fails instead of returning null, which would mean that the key does not exist.
  if (result.isMore) throw lostReads('REQUEST_TOO_LARGE', revision, 'the result is too large');
  return rows[0] ?? 'null';
}

function lostReads(code: 'COMPACTED' | 'REQUEST_TOO_LARGE', currentRevision: number, why: string): KvorumError {
  const message = `the transaction was committed at revision ${currentRevision}, but its reads failed: ${why}. Do not send it again; read the keys separately`;
  return new KvorumError(code, message, { currentRevision, mayHaveHappened: true });
}

function tooLarge(bytesMax: number): KvorumError {
  const allowed = `${bytesMax} bytes`;
  return new KvorumError('REQUEST_TOO_LARGE', `transaction too large; allowed: ${allowed}`, {
    field: 'body',
    allowed,
    mayHaveHappened: false,
  });
}
