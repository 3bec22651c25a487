/** HTTP requests for leases and transactions. */
import type { z } from 'zod';
import type { Terminal } from '../terminal.js';
import { type AnyRequest, askAny } from './ask-any.js';
import { UNKNOWN_OUTCOME_HINT } from './client-failure.js';
import type { ConnectionFlags } from './connection.js';
import { readEndpoints } from './endpoint.js';
import { readShown, type ShownAnswer } from './json-answer.js';

/** The same as the client's default. */
const REQUEST_MS = 10_000;
/** How much longer the command waits than the node, in milliseconds. */
const GRACE_MS = 2_000;

/** @param target the path and query, without the timeout parameter, which is added here */
export function askKeys<T>(
  terminal: Terminal,
  flags: ConnectionFlags,
  { method, target, body }: Pick<AnyRequest, 'method' | 'target' | 'body'>,
  schema: z.ZodType<T>,
): Promise<ShownAnswer<T>> {
  const timeoutMs = flags.timeout ?? REQUEST_MS;
  const timeout = method === 'GET' ? '' : `${target.includes('?') ? '&' : '?'}timeout=${timeoutMs}`;
  const request = { method, target: target + timeout, body, waitMs: timeoutMs + GRACE_MS };
  return askAny(readEndpoints(flags, terminal.env), { ...request, unknownHint: UNKNOWN_OUTCOME_HINT }).then((answer) =>
    readShown(answer, schema, `unexpected answer to ${target}; check that --endpoint is the address of a kvorum node`),
  );
}
