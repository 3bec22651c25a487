/**
 * Sends an HTTP request to the first endpoint that accepts it. Only endpoints that have just answered are tried, so a
 * change never waits for a frozen node.
 */
import { CommandError } from '../command-error.js';
import { type EndpointFailure, noEndpoint, readAnswerError } from './answer-error.js';
import { answering } from './answering.js';
import type { Endpoint } from './endpoint.js';
import {
  ask,
  type HttpAnswer,
  type HttpMethod,
  IncompleteAnswerError,
  NoAnswerError,
  type RequestBody,
} from './request.js';

export interface AnyRequest {
  /** Everything except GET changes something. */
  readonly method: HttpMethod;
  /** Path and query, percent-encoded. */
  readonly target: string;
  /** The time limit for each answer, until its headers, in milliseconds. */
  readonly waitMs: number;
  readonly body?: RequestBody | undefined;
  /** What to do if it is unknown whether a change was made. */
  readonly unknownHint?: string;
}

const MEMBERS_HINT = 'The change may or may not have been made. It is safe to run the command again.';

/** Another endpoint may accept the request after these. */
const retryStatuses = [429, 503];

/**
 * Returns the first successful answer. Throws a {@link CommandError}. A change that may have happened is not repeated:
 * the user decides.
 */
export async function askAny(endpoints: readonly Endpoint[], request: AnyRequest): Promise<HttpAnswer> {
  const { method, target, waitMs, body, unknownHint = MEMBERS_HINT } = request;
  const failures: EndpointFailure[] = [];
  for await (const endpoint of answering(endpoints, waitMs, failures)) {
    const { url } = endpoint;
    try {
      const answer = await ask(endpoint, method, target, waitMs, { body });
      if (answer.status >= 200 && answer.status < 300) return answer;
      const error = await readAnswerError(answer);
      if (!retryStatuses.includes(answer.status) || error.exit === 'outcomeUnknown') throw error;
      failures.push({ url, reason: error.message, error });
    } catch (error) {
      if (!(error instanceof NoAnswerError)) throw error;
      if (method !== 'GET' && error.wasSent) throw unknownOutcome(url, error, unknownHint);
      failures.push({
        url,
        reason: error.message,
        isIncomplete: error instanceof IncompleteAnswerError,
        tls: error.tls,
      });
    }
  }
  throw noEndpoint(failures, method !== 'GET' ? '; nothing was changed' : '');
}

function unknownOutcome(url: string, cause: NoAnswerError, hint: string): CommandError {
  return new CommandError('outcomeUnknown', `no answer from ${url} (${cause.message})`, {
    code: 'UNAVAILABLE',
    cause,
    fields: { mayHaveHappened: true },
    hint,
  });
}
