/** Answers that contain the stored JSON of jobs. It stays as it is, with all digits of its numbers. Other text becomes a string. */
import { Buffer } from 'node:buffer';
import { jsonOrText } from '@kvorum/client/internal/recipes/queue/formats/stored-values.js';
import type { Exchange } from './exchange.js';
import { escaped, textPieces } from './ndjson.js';
import { sendJsonPieces } from './paced-writer.js';

/** A string is sent as it is, and a buffer is a stored text. */
export type JsonPart = string | Buffer;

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
