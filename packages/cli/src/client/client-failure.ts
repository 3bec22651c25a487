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
  UNAUTHENTICATED: 'denied',
  PERMISSION_DENIED: 'denied',
};

/** What to do if it is unknown whether a write happened. */
export const UNKNOWN_OUTCOME_HINT = 'The write may or may not have happened: read the key before you try again.';
/** What to do if no node answers. */
export const NOBODY_THERE_HINT =
  'Check that the node is running, and that --endpoint is its client address (with https:// if it uses TLS). kvorum dev uses 127.0.0.1:2379; kvorum demo uses 127.0.0.1:30080.';

const HEALTH = 'kvorum health';

/** The exit code for an error code. */
export function exitOf(code: string): ExitName {
  return exits[code] ?? 'failed';
}

/** For `catch`: nodes give advice in the terms of their API, and this adds how to follow it with commands. */
export function hintAtCrossSlot(field: string, hint: string): (error: unknown) => never {
  return (error) => {
    const explained = explainFailure(error);
    if (!(explained instanceof CommandError) || explained.code !== 'CROSS_SLOT') throw error;
    const { exit, message, code, fields } = explained;
    throw fields['field'] === field ? new CommandError(exit, message, { code, fields, hint, cause: error }) : error;
  };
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
    // Without a cause from the system or from TLS, the client's own message is the whole explanation.
    const message = error.cause === undefined ? error.message : `${what} ${tried} (${wordsOf(error.cause)})`;
    const hint = tls === undefined ? NOBODY_THERE_HINT : tlsHints[tls];
    return new CommandError('unavailable', message, { ...details, code: 'NO_ENDPOINT', hint });
  }
  // The request was refused before it was sent.
  const exit = server === undefined && wrongRequestCodes.has(code) ? 'usage' : exitOf(code);
  // A timeout of the client may quote a node's advice, which arrives only as text.
  const isUnexplained = exit === 'unavailable' && server === undefined && !error.message.includes(HEALTH);
  const hint = isUnexplained ? `To see the state of the cluster: ${HEALTH}` : undefined;
  return new CommandError(exit, error.message, { ...details, hint });
}
