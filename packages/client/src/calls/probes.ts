/**
 * Ends an attempt of lists or counts that gets no answer. Such a read can take long on a server that works well: after
 * many deletes, with little CPU, or on a slow line. A new attempt would begin the same work again. So the attempt gets
 * all the time of its calls, and after half of its usual limit the server gets a *probe*, the same read for a single
 * key. If the server answers the probe, the limit begins anew.
 */
import { keyAfter } from '@kvorum/protocol';
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';
import { attemptTimes } from '../base/attempt-times.js';
import type { AttemptOptions, ClientClock, Scheduled } from '../base/deps.js';
import type { Endpoint } from '../servers/endpoint.js';
import { failureOf, isOfServer } from '../servers/failure.js';
import type { Servers } from '../servers/servers.js';
import { listRequest, type Message } from './messages.js';
import type { ListOperation, Operation } from './operation.js';

interface ListAttempt {
  readonly clock: ClientClock;
  readonly servers: Pick<Servers, 'list'>;
  readonly endpoint: Endpoint;
  readonly operations: readonly Operation[];
  readonly message: Message;
  /** The usual times of the attempt. */
  readonly attempt: AttemptOptions;
}

/** Resolves with the answer to the message. */
export function sendWithProbes(sent: ListAttempt): Promise<Uint8Array> {
  const { clock, endpoint, operations, message, attempt } = sent;
  const { timeoutMs: limitMs = 0, extraMs = 0 } = attempt;
  if (extraMs === 0 || !mayProbe(sent)) return endpoint.channel.unary(message.path, message.bytes, attempt);
  const stop = new AbortController();
  const options = { ...attempt, ...attemptTimes(limitMs + extraMs, undefined), signal: stop.signal };
  const answer = endpoint.channel.unary(message.path, message.bytes, options);
  return new Promise((resolve, reject) => {
    let timer: Scheduled | undefined;
    const giveUp = (): void => {
      for (const operation of operations) operation.shortAttempts += 1;
      // A node in this process does not end a read when its signal aborts.
      reject(new Error(`${endpoint.address} did not answer in time`));
      stop.abort();
    };
    const check = async (): Promise<void> => {
      const open = operations.find(({ isSettled }) => !isSettled);
      const sinceMs = clock.nowMs();
      const isWorking = open?.kind === 'list' && (await answersProbe(sent, open, limitMs / 2));
      if (timer === undefined) return;
      const leftMs = Math.max(0, sinceMs + limitMs / 2 - clock.nowMs());
      timer = isWorking ? clock.schedule(limitMs / 2, () => void check()) : clock.schedule(leftMs, giveUp);
    };
    const end = (): void => {
      timer?.cancel();
      timer = undefined;
    };
    timer = clock.schedule(limitMs / 2, () => void check());
    answer.then(end, end);
    answer.then(resolve, reject);
  });
}

/** Behind a load balancer, a probe may reach another node than the read. So the first attempt gets no probe there. */
function mayProbe({ servers: { list }, endpoint, operations }: ListAttempt): boolean {
  const isOneNode = list.length === 1 || list.filter(({ address }) => address === endpoint.address).length === 1;
  return isOneNode || operations.some(({ attempts }) => attempts > 1);
}

/** On a slow line, the answer can come after `timeoutMs`. Never rejects. */
async function answersProbe(
  { endpoint, attempt }: ListAttempt,
  read: ListOperation,
  timeoutMs: number,
): Promise<boolean> {
  const { path, request } = kvMethods.count;
  const { prefix, start } = read.list.request;
  const key = start.length > 0 ? start : prefix;
  const oneKey = request.encode({ ...listRequest(read), start: key, end: keyAfter(key), shallow: false });
  try {
    await endpoint.channel.unary(path, oneKey, { timeoutMs, extraMs: read.timeoutMs, historyId: attempt.historyId });
    return true;
  } catch (cause) {
    // A server that refuses the probe itself, as at a compacted revision, still works.
    const failure = failureOf(cause);
    return failure.isAnswer && !isOfServer(failure);
  }
}
