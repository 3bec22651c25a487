/**
 * A transaction as JSON. Every text can be base64 instead, under its name with `Base64` appended. Unknown fields are
 * refused, because a misspelt comparison must not be ignored.
 */
import { exactText } from '@kvorum/client/internal/base/bytes.js';
import { PRIORITY_MAX } from '@kvorum/client/internal/recipes/queue/formats/job-keys.js';
import { type CompareResult, type CompareTarget, TRANSACTION_OPERATIONS_MAX } from '@kvorum/core/kv/transaction.js';
import { comparesAsNumber, digitsOf, isMiswrittenNumber, numbersAllowed, plainNumberAllowed } from '@kvorum/protocol';
import type { TxnCompare, TxnOperation } from '../../service/kv-service.js';
import { conflict, refused, refusedWith } from '../../service/refused.js';
import { txnRefused } from '../../service/request-checks.js';
import { type TxnRange, withPrefix } from '../txn-range.js';
import { Fields } from './json-fields.js';
import { LIST_LIMIT_MAX, revisionMax } from './limits.js';
import { parseLease } from './query.js';

/** The operation `add`. `txn-jobs.ts` checks its options, and the JSON of its job. */
export type Add = ReturnType<typeof readAdd>;
export type Step = Exclude<TxnOperation, { kind: 'claim' | 'transaction' }> | Add;
export type JsonTxn = Record<'success' | 'failure', readonly Step[]> & { readonly compares: readonly TxnCompare[] };

const operators: ReadonlyMap<unknown, CompareResult> = new Map([
  ['=', 'equal'],
  ['!=', 'notEqual'],
  ['<', 'less'],
  ['<=', 'lessOrEqual'],
  ['>', 'greater'],
  ['>=', 'greaterOrEqual'],
]);
const OPERATORS = [...operators.keys()].join(' ');
const numberTargets = ['version', 'createRevision', 'modRevision'] as const;

const [QUOTE, BACKSLASH, COMMA, COLON, OPEN_LIST, OPEN_OBJECT, CLOSE_LIST, CLOSE_OBJECT] = Buffer.from('"\\,:[{]}');
/** The fields of an operation are inside the body, a branch and the operation. */
const OPERATION_DEPTH = 3;
/** JSON can escape each letter. */
const JOB_NAME = /^\s*"(?:j|\\u006[aA])(?:o|\\u006[fF])(?:b|\\u0062)"\s*$/;
const utf8 = new TextDecoder();
/** Three full lists with 8 values for each entry. A valid one has at most 6; an `add` has 10, but is several operations. */
const VALUES_MAX = 3 * TRANSACTION_OPERATIONS_MAX * 8;

/** Fails with INVALID_ARGUMENT that names the place, such as `then[0].ttl`. */
export function readTxn(body: Uint8Array): JsonTxn {
  const jobs: Uint8Array[] = [];
  const parts = new Fields(parseJson(cutJobs(body, jobs)), '');
  // Programs in Go send an empty list as null. For a branch that is harmless, but here a condition may have been lost.
  if (parts.peek('if') === null) throw parts.refuse('if', null, 'a JSON array; for no comparisons, [] or no field');
  const txn = {
    compares: parts.list('if').map(readCompare),
    success: parts.list('then').map((fields) => readOperation(fields, jobs)),
    failure: parts.list('else').map((fields) => readOperation(fields, jobs)),
  };
  parts.end();
  return txn;
}

/**
 * Counts the values of the JSON before it is parsed: millions of them fit into a body, and parsing these would block
 * the node. The value of an operation's `job` does not count. It moves to `jobs`, and its index there takes its place.
 */
function cutJobs(body: Uint8Array, jobs: Uint8Array[]): Uint8Array {
  let [values, depth, nameAt, jobAt, restAt] = [0, 0, 0, 0, 0];
  let isInString = false;
  const rest: Uint8Array[] = [];
  for (let at = 0; at < body.length; at += 1) {
    const byte = body[at];
    if (byte === QUOTE) isInString = !isInString;
    else if (isInString) at += byte === BACKSLASH ? 1 : 0;
    else if (byte === COLON && depth === OPERATION_DEPTH && nameAt > 0) {
      if (JOB_NAME.test(utf8.decode(body.subarray(nameAt, at)))) jobAt = at + 1;
      nameAt = 0;
    } else {
      if (jobAt > 0 && depth === OPERATION_DEPTH && (byte === COMMA || byte === CLOSE_OBJECT)) {
        // The spaces keep the positions in the parser's errors.
        const index = String(jobs.push(body.subarray(jobAt, at)) - 1).padEnd(at - jobAt);
        rest.push(body.subarray(restAt, jobAt), Buffer.from(index));
        [jobAt, restAt] = [0, at];
      }
      const opens = byte === OPEN_LIST || byte === OPEN_OBJECT;
      depth += opens ? 1 : byte === CLOSE_LIST || byte === CLOSE_OBJECT ? -1 : 0;
      if (jobAt > 0 || !(opens || byte === COMMA)) continue;
      nameAt = at + 1;
      values += 1;
      if (values > VALUES_MAX) throw txnRefused('tooManyOperations');
    }
  }
  // A job without an end has not been counted, so the parser must not see it.
  return restAt + jobAt === 0 ? body : Buffer.concat([...rest, body.subarray(restAt, jobAt || undefined)]);
}

/** @param field the place of a job, which must not begin with a byte order mark */
export function parseJson(json: Uint8Array, field?: string): unknown {
  try {
    return JSON.parse(new TextDecoder('utf-8', { fatal: true, ignoreBOM: field !== undefined }).decode(json));
  } catch (cause) {
    const why = cause instanceof Error ? cause.message : String(cause);
    const allowed = field === undefined ? 'an object such as {"if":[…],"then":[…],"else":[…]}' : 'any JSON value';
    throw refused(field ?? 'body', `${field ?? 'the body'} is not valid JSON: ${why}`, `${allowed}, in UTF-8`);
  }
}

function readCompare(fields: Fields): TxnCompare {
  const key = fields.bytes('key');
  const prefix = fields.bytes('prefix');
  const operator = fields.text('operator', OPERATORS) ?? '=';
  const result = operators.get(operator);
  if (result === undefined) throw fields.refuse('operator', operator, OPERATORS);
  const value = readOperand(fields, operator);
  const numbers = numberTargets.flatMap((target) => {
    const operand = fields.integer(target, 0, revisionMax);
    return operand === undefined ? [] : [{ target, operand }];
  });
  const targets = [...(value === undefined ? [] : [value]), ...numbers];
  fields.end();
  const [target] = targets;
  if (target === undefined || targets.length > 1) {
    const message = `${fields.path} has ${target === undefined ? 'no field' : 'more than one field'} to compare`;
    throw refused(fields.path, message, `one of value, ${numberTargets.join(', ')}`);
  }
  if ((key === undefined) === (prefix === undefined))
    throw refusedWith(fields.path, `${fields.path} must have either key or prefix`, 'one of key and prefix');
  return { result, ...(key === undefined ? withPrefix(prefix ?? new Uint8Array(0)) : one(key)), ...target };
}

function readOperand(fields: Fields, operator: unknown): CompareTarget | undefined {
  const given = fields.peek('value');
  if (typeof given === 'number') {
    const digits = digitsOf(given);
    if (digits === undefined) throw fields.refuse('value', given, numbersAllowed);
    fields.take('value');
    return { target: 'number', operand: Buffer.from(digits) };
  }
  if (isMiswrittenNumber(operator, given))
    throw fields.refuse('value', given, `${plainNumberAllowed}; to compare bytes, use valueBase64`);
  const operand = fields.bytes('value');
  return operand && { target: comparesAsNumber(operator, given) ? 'number' : 'value', operand };
}

function readOperation(fields: Fields, jobs: Uint8Array[]): Step {
  const found = Object.entries(verbs).flatMap(([verb, read]) => {
    const operand = fields.bytes(verb);
    return operand === undefined ? [] : [() => read(operand, fields, jobs)];
  });
  const [read] = found;
  if (read === undefined || found.length > 1) {
    const message = `${fields.path} has ${found.length === 0 ? 'no operation' : 'more than one operation'}`;
    throw refused(fields.path, message, `one of ${Object.keys(verbs).join(', ')}`);
  }
  const operation = read();
  fields.end();
  return operation;
}

const verbs: Readonly<Record<string, (operand: Uint8Array, fields: Fields, jobs: Uint8Array[]) => Step>> = {
  get: (key) => ({ kind: 'get', ...one(key), limit: 0, keysOnly: false }),
  list: (prefix, fields) => {
    const keysOnly = fields.take('keysOnly') ?? false;
    if (typeof keysOnly !== 'boolean') throw fields.refuse('keysOnly', keysOnly, 'true or false');
    return { kind: 'get', ...withPrefix(prefix), limit: fields.integer('limit', 1, LIST_LIMIT_MAX) ?? 0, keysOnly };
  },
  set: (key, fields) => {
    const value = fields.bytes('value');
    if (value === undefined)
      throw refused(`${fields.path}.value`, `${fields.path} has no value`, 'a string; use "" for an empty value');
    const keeps = fields.peek('ttl') === 'keep';
    if (keeps) fields.take('ttl');
    const ttlMs = keeps ? 'keep' : fields.ttl('ttl');
    const lease = fields.text('lease');
    if (ttlMs !== undefined && lease !== undefined) throw conflict(`${fields.path}.lease`, 'ttl and lease');
    const id = lease === undefined ? 0n : parseLease(lease, `${fields.path}.lease`);
    return { kind: 'put', key, value, ttlMs, lease: id };
  },
  delete: (key) => ({ kind: 'delete', ...one(key) }),
  deletePrefix: (prefix) => ({ kind: 'delete', ...withPrefix(prefix) }),
  increment: (key, fields) => {
    const [least, most] = [Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER];
    const by = fields.integer('by', least, most) ?? 1;
    const min = fields.integer('min', least, most) ?? least;
    const max = fields.integer('max', least, most) ?? most;
    return { kind: 'increment', key, by, min, max, ttlMs: fields.ttl('ttl') };
  },
  add: readAdd,
};

function readAdd(queue: Uint8Array, fields: Fields, jobs: Uint8Array[]) {
  const [{ path }, name, job] = [fields, exactText(queue), jobs[Number(fields.take('job'))]];
  if (!name) throw refused(`${path}.add`, `${path}.add is empty or not UTF-8`, 'the name of a queue');
  if (job === undefined) throw refused(`${path}.job`, `${path} has no job`, 'any JSON value');
  const [id, group, priority] = [fields.text('id'), fields.text('group'), fields.integer('priority', 0, PRIORITY_MAX)];
  const [delay, backoff] = [fields.ttl('delay', true), fields.ttl('backoff', true)].map((ms) => ms && `${ms}ms`);
  const options = { id, group, delay, backoff, priority, attempts: fields.integer('attempts', 1, 2 ** 53 - 1) };
  return { kind: 'add', path, name, job, options, prefix: fields.bytes('prefix') ?? '' } as const;
}

function one(key: Uint8Array): TxnRange {
  return { key, rangeEnd: undefined };
}
