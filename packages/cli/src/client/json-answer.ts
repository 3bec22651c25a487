/** Reads JSON answers of nodes. */
import type { z } from 'zod';
import { CommandError, wordsOf } from '../command-error.js';
import { parseJson } from '../parse-json.js';
import { type HttpAnswer, readBody } from './request.js';

/** The largest body to read: twice what a transaction returns if each byte of it needs an escape. */
const ANSWER_BYTES_MAX = 32 * 1024 * 1024;

/** The whole answer, and the part that the command shows. */
export interface ShownAnswer<T> {
  readonly shown: T;
  readonly raw: unknown;
}

/** The message for an answer in another format. */
export function unexpectedAnswer(target: string): string {
  return `unexpected answer to ${target}; check that --endpoint is the address of a kvorum node`;
}

/** Throws a {@link CommandError}; with the message `foreignAnswer` if the answer has another format. */
export async function readShown<T>(
  answer: HttpAnswer,
  schema: z.ZodType<T>,
  foreignAnswer: string,
): Promise<ShownAnswer<T>> {
  const body = await readBody(answer, ANSWER_BYTES_MAX).catch((cause: unknown) => {
    throw incomplete(answer, cause);
  });
  const raw = parseJson(body);
  const parsed = schema.safeParse(raw);
  if (parsed.success) return { shown: parsed.data, raw };
  throw new CommandError('failed', foreignAnswer);
}

/** Only the answers of changes that succeeded are read here. */
function incomplete({ method }: HttpAnswer, cause: unknown): CommandError {
  const why = `(${wordsOf(cause)})`;
  if (method === 'GET') {
    const hint = "Try again. If it keeps failing, check the network and the node's log.";
    return new CommandError('unavailable', `the answer is incomplete ${why}`, { code: 'UNAVAILABLE', hint, cause });
  }
  return new CommandError('outcomeUnknown', `the request was carried out, but its answer is incomplete ${why}`, {
    code: 'UNAVAILABLE',
    fields: { mayHaveHappened: true },
    hint: 'Do not send it again: read what it has changed.',
    cause,
  });
}
