/** `POST /txn`: reads and writes that happen together, chosen by comparisons. */
import { KvorumError } from '@kvorum/protocol';
import type { TxnOperationResult } from '../../service/kv-service.js';
import { refused } from '../../service/refused.js';
import { SMALL_BODY_BYTES } from '../../shard/transfer-pool.js';
import { jsonBytesMax, readBody } from './body.js';
import { revisionFields, rowJson, withValues } from './ndjson.js';
import { sendJsonPieces } from './paced-writer.js';
import { parseTimeout } from './query.js';
import { conditionRefused } from './request-headers.js';
import { route } from './route.js';
import { commitTxn, type JsonResult } from './txn-jobs.js';
import { readTxn, type Step } from './txn-json.js';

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
  async (exchange, { timeout }, node) => {
    const txn = readTxn(await readBody(exchange, jsonBytesMax(exchange), tooLarge));
    const result: JsonResult = await commitTxn(exchange, node, txn, timeout);
    const branch = result.succeeded ? txn.success : txn.failure;
    checkReads(branch, result);
    const rows = result.results.flatMap((each) => (each.kind === 'get' ? each.rows : []));
    const bytes = rows.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
    if (bytes <= SMALL_BODY_BYTES) return exchange.sendJsonText(200, [...answerOf(branch, result)].join(''));
    exchange.countAnswer(bytes);
    await sendJsonPieces(exchange, answerOf(branch, result));
  },
);

function checkReads(branch: readonly Step[], { revision, results, isCompacted }: JsonResult): void {
  if (isCompacted) throw lostReads('COMPACTED', revision, 'compaction has deleted this revision in the meantime');
  const isOfKey = (operation?: Step) => operation?.kind === 'get' && operation.rangeEnd === undefined;
  // Fails instead of returning null, which would mean that the key does not exist.
  if (results.some((result, at) => result.kind === 'get' && result.isMore && isOfKey(branch[at])))
    throw lostReads('REQUEST_TOO_LARGE', revision, 'the result is too large');
}

function* answerOf(branch: readonly Step[], { succeeded, revision, results }: JsonResult): Generator<string> {
  yield `{"succeeded":${succeeded},"revision":${revision},"results":[`;
  for (const [at, result] of results.entries()) {
    if (at > 0) yield ',';
    if (result.kind === 'put') yield `{${revisionFields({ modRevision: revision, ...result })}}`;
    else if (result.kind === 'delete') yield `{"deleted":${result.deleted}}`;
    else if (result.kind === 'increment') yield `{"value":${result.value}}`;
    else if (result.kind === 'add') yield JSON.stringify(result, ['id', 'added']);
    else yield* rowsOf(branch[at], result);
  }
  yield ']}';
}

function* rowsOf(operation: Step | undefined, result: TxnOperationResult): Generator<string> {
  if (result.kind !== 'get' || operation?.kind !== 'get') throw new Error('the results do not match the transaction');
  const isRange = operation.rangeEnd !== undefined;
  yield isRange ? '{"rows":[' : result.rows.length === 0 ? 'null' : '';
  const end = result.ttlMs === undefined ? '}' : `,"ttlMs":${result.ttlMs}}`;
  for (const [at, row] of result.rows.entries())
    yield* withValues(`${at === 0 ? '' : ','}${rowJson(row, operation.keysOnly).slice(0, -1)}${end}`, row.value);
  if (isRange) yield `],"more":${result.isMore}}`;
}

function lostReads(code: 'COMPACTED' | 'REQUEST_TOO_LARGE', currentRevision: number, why: string): KvorumError {
  const message = `the transaction was committed at revision ${currentRevision}, but its reads failed: ${why}. Do not send it again; read the keys separately`;
  return new KvorumError(code, message, { currentRevision, mayHaveHappened: true });
}

function tooLarge(bytesMax: number): KvorumError {
  return refused('body', 'transaction too large', `${bytesMax} bytes`, 'REQUEST_TOO_LARGE');
}
