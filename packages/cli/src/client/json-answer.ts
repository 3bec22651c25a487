/** Reads JSON answers of nodes. */
import type { z } from 'zod';
import { CommandError } from '../command-error.js';
import { parseJson } from '../parse-json.js';
import { type HttpAnswer, readBody } from './request.js';

/** The largest body to read, far above what nodes send. */
const ANSWER_BYTES_MAX = 4 * 1024 * 1024;

/** The whole answer, and the part that the command shows. */
export interface ShownAnswer<T> {
  readonly shown: T;
  readonly raw: unknown;
}

/** Throws a {@link CommandError} with the message `stranger` if the answer has another format. */
export async function readShown<T>(
  answer: HttpAnswer,
  schema: z.ZodType<T>,
  stranger: string,
): Promise<ShownAnswer<T>> {
  const raw = parseJson(await readBody(answer, ANSWER_BYTES_MAX));
  const parsed = schema.safeParse(raw);
  if (parsed.success) return { shown: parsed.data, raw };
  throw new CommandError('failed', stranger);
}
