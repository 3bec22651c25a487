/**
 * Finds out which endpoints answer, with a request that changes nothing. A frozen node accepts connections and
 * requests, but never answers.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { EndpointFailure } from './answer-error.js';
import type { Endpoint } from './endpoint.js';
import { ask, NoAnswerError } from './request.js';

/** After this time without an answer, the next endpoint is asked as well. */
const NEXT_ENDPOINT_MS = 250;
/** After this time without an answer, from the end of its DNS lookup, an endpoint counts as failed. */
const FIRST_WORD_MS = 5000;

interface Heard {
  readonly endpoint: Endpoint;
  /** Undefined: it answers. */
  readonly failure: EndpointFailure | undefined;
}

/**
 * Yields endpoints in the order in which they answer. Asks the next one when the caller wants another, or when the
 * earlier ones have failed or are silent for {@link NEXT_ENDPOINT_MS}. Adds those that don't answer to `failures`.
 * Waits at most `waitMs` for each.
 */
export async function* answering(
  endpoints: readonly Endpoint[],
  waitMs: number,
  failures: EndpointFailure[],
): AsyncGenerator<Endpoint> {
  const over = new AbortController();
  const unasked = [...endpoints];
  const asked = new Map<Endpoint, Promise<Heard>>();
  try {
    while (unasked.length + asked.size > 0) {
      const next = unasked.shift();
      if (next !== undefined) asked.set(next, listenTo(next, waitMs, over.signal));
      // This timer must not keep the process alive; the requests do.
      const patience = unasked.length === 0 ? [] : [sleep(NEXT_ENDPOINT_MS, undefined, { ref: false })];
      const heard = await Promise.race([...asked.values(), ...patience]);
      if (heard === undefined) continue;
      asked.delete(heard.endpoint);
      if (heard.failure === undefined) yield heard.endpoint;
      else failures.push(heard.failure);
    }
  } finally {
    over.abort();
  }
}

async function listenTo(endpoint: Endpoint, waitMs: number, signal: AbortSignal): Promise<Heard> {
  try {
    const { body } = await ask({ ...endpoint, credentials: undefined }, 'GET', '/livez', waitMs, {
      signal,
      answerMs: FIRST_WORD_MS,
    });
    body.destroy();
    return { endpoint, failure: undefined };
  } catch (error) {
    if (!(error instanceof NoAnswerError)) throw error;
    return { endpoint, failure: { url: endpoint.url, reason: error.message, tls: error.tls } };
  }
}
