/** The JSON of jobs, results and progress, in requests and answers. It stays as it is, with all digits of its numbers. Other stored text becomes a string. */
import { Buffer } from 'node:buffer';
import { exactText } from '@kvorum/client/internal/base/bytes.js';
import { jsonOrText } from '@kvorum/client/internal/recipes/queue/formats/stored-values.js';
import { KvorumError } from '@kvorum/protocol';
import { refused, refusedWith } from '../../service/refused.js';
import type { Exchange } from './exchange.js';
import { escaped, textPieces } from './ndjson.js';
import { sendJsonPieces } from './paced-writer.js';

/** A string is sent as it is, and a buffer is a stored text. */
export type JsonPart = string | Buffer;

/** Windows programs put it before the JSON in a file. As UTF-8, it has three bytes. */
const BYTE_ORDER_MARK = '\uFEFF';

/** The JSON stays as it was sent, because parsing rounds numbers above 2^53. @param what such as `job` */
export function checkedJson(body: Uint8Array, what: string): Uint8Array {
  const text = exactText(body);
  if (text === undefined) throw refused('body', `the ${what} is not UTF-8`, 'JSON in UTF-8');
  const hasMark = text.startsWith(BYTE_ORDER_MARK);
  try {
    JSON.parse(hasMark ? text.slice(1) : text);
  } catch {
    const message = `the body is not valid JSON; send the ${what} as an object like {"to":"ann"}, or as text like "hello"`;
    throw refusedWith('body', message, 'any JSON value');
  }
  return hasMark ? body.subarray(3) : body;
}

export function tooLarge(what: string): (bytesMax: number) => KvorumError {
  return (bytesMax) => {
    const allowed = `${bytesMax} bytes${what === 'job' ? ', including its keys' : ''}`;
    const message = `${what} too large; allowed: ${allowed}. Store the data elsewhere, and refer to it`;
    return new KvorumError('REQUEST_TOO_LARGE', message, { field: 'body', allowed, mayHaveHappened: false });
  };
}

/** @param stored the object's last fields, as their stored texts. Those that are undefined are left out */
export function objectParts(fields: object, stored: Record<string, unknown>): JsonPart[] {
  const last = Object.entries(stored).flatMap(([name, text]) =>
    typeof text === 'string' ? [`,"${name}":`, Buffer.from(text)] : [],
  );
  return [JSON.stringify(fields).slice(0, -1), ...last, '}'];
}

export function sendParts(exchange: Exchange, parts: readonly JsonPart[]): Promise<void> {
  exchange.countAnswer(parts.reduce((sum, { length }) => sum + length, 0));
  return sendJsonPieces(exchange, piecesOf(parts));
}

function* piecesOf(parts: readonly JsonPart[]): Generator<string> {
  for (const part of parts) {
    if (typeof part === 'string') yield part;
    else if (isJson(part.toString())) yield* textPieces(part, 'utf8');
    else {
      yield '"';
      for (const piece of textPieces(part, 'utf8')) yield escaped(piece);
      yield '"';
    }
  }
}

/** The parsed value is dropped at once: it can take twenty times the memory that the answer has waited for. */
function isJson(text: string): boolean {
  return jsonOrText(text) !== text;
}
