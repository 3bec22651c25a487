/** HTTP requests for leases and transactions. */
import type { z } from 'zod';
import type { Terminal } from '../terminal.js';
import { type AnyRequest, askAny } from './ask-any.js';
import { UNKNOWN_OUTCOME_HINT } from './client-failure.js';
import type { ConnectionFlags } from './connection.js';
import { readEndpoints } from './endpoint.js';
import { readShown, type ShownAnswer, unexpectedAnswer } from './json-answer.js';
import { type ListPiece, readList } from './json-list.js';
import type { HttpAnswer } from './request.js';

/** The same as the client's default. */
const REQUEST_MS = 10_000;
/** How much longer the command waits than the node, in milliseconds. */
const GRACE_MS = 2_000;

type KeysRequest = Pick<AnyRequest, 'method' | 'target' | 'body'>;

/** @param request its target has no timeout parameter, which is added here */
export async function askKeys<T>(
  terminal: Terminal,
  flags: ConnectionFlags,
  request: KeysRequest,
  schema: z.ZodType<T>,
): Promise<ShownAnswer<T>> {
  return readShown(await send(terminal, flags, request), schema, unexpectedAnswer(request.target));
}

/** Reads a list of any length; see {@link readList}. */
export async function* askList<T>(
  terminal: Terminal,
  flags: ConnectionFlags,
  target: string,
  schema: z.ZodType<T>,
): AsyncGenerator<ListPiece<T>> {
  yield* readList(await send(terminal, flags, { method: 'GET', target }), schema, unexpectedAnswer(target));
}

/** What goes before the path of a data route. Empty for the default keyspace. */
export function keyspacePath({ keyspace = 'default' }: ConnectionFlags): string {
  return keyspace === 'default' ? '' : `/ks/${keyspace}`;
}

function send(terminal: Terminal, flags: ConnectionFlags, { method, target, body }: KeysRequest): Promise<HttpAnswer> {
  const timeoutMs = flags.timeout ?? REQUEST_MS;
  const timeout = method === 'GET' ? '' : `${target.includes('?') ? '&' : '?'}timeout=${timeoutMs}`;
  const request = { method, target: keyspacePath(flags) + target + timeout, body, waitMs: timeoutMs + GRACE_MS };
  return askAny(readEndpoints(flags, terminal.env), { ...request, unknownHint: UNKNOWN_OUTCOME_HINT });
}
