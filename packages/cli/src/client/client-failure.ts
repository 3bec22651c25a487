/** Converts errors of the client library to command errors. */
import { ClientError } from '@kvorum/client';
import { CommandError, wordsOf } from '../command-error.js';
import type { ExitName } from '../exit-codes.js';
import type { Endpoint } from './endpoint.js';
import { tlsHints } from './tls-hints.js';

const exits: Readonly<Record<string, ExitName>> = {
  TOO_MANY_REQUESTS: 'unavailable',
  UNAVAILABLE: 'unavailable',
  TIMEOUT: 'unavailable',
  STOPPED: 'unavailable',
};

/** What to do if it is unknown whether a write happened. */
export const UNKNOWN_OUTCOME_HINT = 'Read the key before trying again, to see whether the write happened.';
/** What to do if no node answers. */
export const NOBODY_THERE_HINT =
  'Set --endpoint to the port for clients (clientAddress) of a running node. kvorum dev uses 127.0.0.1:2379, and kvorum demo (npm start) uses 127.0.0.1:30080.';

/** The exit code for an error code. */
export function exitOf(code: string): ExitName {
  return exits[code] ?? 'failed';
}

/** Errors from the client's own checks, before it sends anything. */
const wrongRequestCodes: ReadonlySet<string> = new Set(['INVALID_ARGUMENT', 'KEY_TOO_LARGE', 'REQUEST_TOO_LARGE']);

/**
 * Other errors are returned unchanged.
 * @param endpoints set if none has answered yet
 */
export function explainFailure(error: unknown, endpoints?: readonly Endpoint[]): unknown {
  if (!(error instanceof ClientError)) return error;
  const { code, mayHaveHappened, revision, compactRevision, field, server, tls } = error;
  const fields = { mayHaveHappened, revision, compactRevision, field, server, tls };
  const details = { code, fields, cause: error };
  if (mayHaveHappened) {
    return new CommandError('outcomeUnknown', error.message, { ...details, hint: UNKNOWN_OUTCOME_HINT });
  }
  if (endpoints !== undefined && code === 'UNAVAILABLE' && server === undefined) {
    const tried = endpoints.map(({ url }) => url).join(', ');
    const what = tls === undefined ? 'no answer from' : 'cannot connect to';
    const message = `${what} ${tried} (${wordsOf(error.cause ?? error)})`;
    const hint = tls === undefined ? NOBODY_THERE_HINT : tlsHints[tls];
    return new CommandError('unavailable', message, { ...details, code: 'NO_ENDPOINT', hint });
  }
  // The request was refused before it was sent.
  const exit = server === undefined && wrongRequestCodes.has(code) ? 'usage' : exitOf(code);
  return new CommandError(exit, error.message, details);
}
