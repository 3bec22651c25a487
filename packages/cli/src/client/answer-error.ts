/** Converts HTTP errors and missing answers to command errors. */
import type { TlsErrorCode } from '@kvorum/client';
import { z } from 'zod';
import { CommandError } from '../command-error.js';
import { parseJson } from '../parse-json.js';
import { exitOf, NOBODY_THERE_HINT } from './client-failure.js';
import { type HttpAnswer, readBody } from './request.js';
import { tlsHints } from './tls-hints.js';

const errorBody = z.object({
  error: z.looseObject({ code: z.string(), message: z.string(), mayHaveHappened: z.boolean().optional() }),
});

/** The same from etcd's JSON API, whose code is a status of gRPC. */
const etcdErrorBody = z.object({ code: z.number(), message: z.string() }).transform(({ code, message }) => {
  const name = etcdCodes.get(code);
  return { error: { code: name ?? 'UNAVAILABLE', message, mayHaveHappened: name === undefined } };
});
/** Those that mean that nothing was written. */
const etcdCodes: ReadonlyMap<number, string> = new Map([
  ...[3, 5, 8, 9, 11].map((code) => [code, 'REFUSED'] as const),
  [7, 'PERMISSION_DENIED'],
  [16, 'UNAUTHENTICATED'],
]);

/** The largest error body to read. */
const ERROR_BYTES_MAX = 64 * 1024;

/** Reads the error that a node answered. */
export async function readAnswerError(answer: HttpAnswer): Promise<CommandError> {
  const body = await readBody(answer, ERROR_BYTES_MAX);
  const parsed = errorBody.or(etcdErrorBody).safeParse(parseJson(body)).data;
  const { code, message, ...fields } = parsed?.error ?? foreignError(answer.status);
  if (code === 'ROUTE_NOT_FOUND') return unknownRequest(fields);
  return new CommandError(fields['mayHaveHappened'] === true ? 'outcomeUnknown' : exitOf(code), message, {
    code,
    fields,
  });
}

/** A node of this version knows all requests of the command. */
function unknownRequest(fields: Readonly<Record<string, unknown>>): CommandError {
  return new CommandError('failed', 'the node does not support this request', {
    code: 'ROUTE_NOT_FOUND',
    fields,
    hint: 'Check that --endpoint is the client port (clientAddress), not the probe port (opsAddress). If the port is right, the node runs an older version of kvorum: upgrade it.',
  });
}

function foreignError(status: number): z.infer<typeof errorBody>['error'] {
  return {
    code: 'failed',
    message: `unexpected answer with status ${status}; check that --endpoint is the address of a kvorum node`,
  };
}

/** Why one endpoint failed. `error` is what it answered, if it did. */
export interface EndpointFailure {
  readonly url: string;
  readonly reason: string;
  readonly error?: CommandError;
  /** Something other than a kvorum node answered. */
  readonly isForeign?: boolean;
  /** The answer began, but did not end. */
  readonly isIncomplete?: boolean;
  /** Why the TLS connection failed, if that is the reason. */
  readonly tls?: TlsErrorCode | undefined;
}

/**
 * The error if all endpoints failed and none has changed anything.
 * @param outcome what this means for a change
 */
export function noEndpoint(failures: readonly EndpointFailure[], outcome = ''): CommandError {
  const reasons = failures.map(({ url, reason }) => `${url} (${reason})`);
  const answered = failures.find(({ error }) => error !== undefined)?.error;
  if (answered !== undefined) {
    if (failures.length === 1) return answered;
    const message = [`no endpoint accepted the request${outcome}:`, ...reasons].join('\n');
    return new CommandError('unavailable', message, { code: answered.code, fields: { mayHaveHappened: false } });
  }
  const tls = failures.find((failure) => failure.tls !== undefined)?.tls;
  if (failures.some(({ isIncomplete }) => isIncomplete === true)) {
    return new CommandError('unavailable', `no complete answer from ${reasons.join(', ')}${outcome}`, {
      code: 'NO_ENDPOINT',
      fields: { mayHaveHappened: false, tls },
      hint: "Try again. If it keeps failing, check the network and the node's log.",
    });
  }
  const [only] = reasons;
  const isForeign = failures.every((failure) => failure.isForeign === true);
  const what = isForeign ? 'no kvorum node at' : tls === undefined ? 'no answer from' : 'cannot connect to';
  const message =
    reasons.length === 1 ? `${what} ${only}${outcome}` : [`no endpoint answered${outcome}:`, ...reasons].join('\n');
  return new CommandError('unavailable', message, {
    code: 'NO_ENDPOINT',
    fields: { mayHaveHappened: false, tls },
    hint: tls === undefined ? NOBODY_THERE_HINT : tlsHints[tls],
  });
}
