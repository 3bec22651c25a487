/** Reads a JSON answer with a long list piece by piece, so that its size does not matter. */
import type { z } from 'zod';
import { CommandError, wordsOf } from '../command-error.js';
import { parseJson } from '../parse-json.js';
import { type HttpAnswer, whileAlive } from './request.js';

/** How long the node may send nothing. */
const IDLE_MS = 60_000;
/** Far above the longest item: a key of 64 KiB, with an escape for each byte. */
const PENDING_CHARS_MAX = 4 * 1024 * 1024;

export interface ListPiece<T> {
  /** The answer with only the items of this piece in its list. */
  readonly shown: T;
  /** The text of all pieces together is the answer. */
  readonly text: string;
}

/**
 * Yields at least one piece. The answer must be an object whose last field is its only list, of objects without nested
 * ones. Throws a {@link CommandError}, with the message `unexpected` if the answer has another format.
 */
export async function* readList<T>(
  answer: HttpAnswer,
  schema: z.ZodType<T>,
  unexpected: string,
): AsyncGenerator<ListPiece<T>> {
  let head: string | undefined;
  let pending = '';
  const pieceOf = (text: string, close: string): ListPiece<T> => {
    const parsed = schema.safeParse(parseJson(`${head ?? ''}${text.replace(/^,/, '')}${close}`));
    if (!parsed.success) throw new CommandError('failed', unexpected);
    head ??= text.slice(0, text.indexOf('[') + 1);
    return { shown: parsed.data, text };
  };
  for await (const chunk of textOf(answer)) {
    pending += chunk;
    const end = endOfItems(pending, head !== undefined);
    if (end > 0) yield pieceOf(pending.slice(0, end), ']}');
    pending = pending.slice(end);
    if (pending.length > PENDING_CHARS_MAX) throw new CommandError('failed', unexpected);
  }
  yield pieceOf(pending, '');
}

async function* textOf({ body }: HttpAnswer): AsyncGenerator<string> {
  try {
    yield* whileAlive<string>(body.setEncoding('utf8'), body, IDLE_MS);
  } catch (cause) {
    throw new CommandError('failed', `the list is incomplete: ${wordsOf(cause)}`, {
      code: 'LIST_INCOMPLETE',
      hint: "Try again. If it keeps failing, check the network and the node's log.",
      cause,
    });
  }
}

/** The position after the last complete item; 0 if there is none. */
function endOfItems(text: string, startsInList: boolean): number {
  let end = 0;
  let isInList = startsInList;
  let isInString = false;
  for (let at = 0; at < text.length; at += 1) {
    const char = text[at];
    if (char === '"') isInString = !isInString;
    else if (isInString) at += char === '\\' ? 1 : 0;
    else if (char === '[' || char === ']') isInList = char === '[';
    else if (char === '}' && isInList) end = at + 1;
  }
  return end;
}
