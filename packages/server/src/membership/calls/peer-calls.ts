/**
 * Small calls between nodes: how they are defined (for call-table.ts), sent and answered, and their JSON bodies. The
 * caller may not be a member of any cluster, so every field of a body is checked where it comes in.
 */
import type { Env } from '../../env/env.js';
import { parseAddress } from '../../options/address.js';
import { isObject, type JsonObject } from '../../storage/checksummed-file.js';
import type { CallHandler } from '../../transport/calls/call-host.js';
import { callPeer } from '../../transport/calls/call-peer.js';
import { PeerCallError } from '../../transport/calls/peer-call-error.js';
import { type Fields, Invalid, type Message, object } from '../../registry/json-fields.js';

/** A kind of call. */
export interface CallDefinition<Request, Answer> {
  readonly name: string;
  readonly request: BodyCodec<Request>;
  readonly answer: BodyCodec<Answer>;
}

interface BodyCodec<T> {
  /** Writes only the defined fields, so `message` can be a larger object. */
  encode(message: T): Uint8Array;
  /** @throws PeerCallError */
  readonly decode: (bytes: Uint8Array) => T;
}

/** Calls the node at a peer address. Rejects with a {@link PeerCallError}, also on a timeout or an invalid answer. */
export type AskPeer = <Request, Answer>(
  to: string,
  call: CallDefinition<Request, Answer>,
  request: NoInfer<Request>,
) => Promise<Answer>;

/** Answers the calls of one name. Rejects with a {@link PeerCallError} for errors that the caller should see. */
export type AnswerCall = (body: Uint8Array) => Promise<Uint8Array>;

export function defineCall<Request extends Fields, Answer extends Fields>(
  name: string,
  request: Request,
  answer: Answer,
): CallDefinition<Message<Request>, Message<Answer>> {
  return { name, request: codecOf(request), answer: codecOf(answer) };
}

/** Calls with fixed time limits, as in {@link callPeer}. */
export function askPeer(
  env: Pick<Env, 'clock' | 'network' | 'plainNetwork'>,
  timeoutMs: number,
  connectMs?: number,
): AskPeer {
  return async (to, call, request) => {
    const address = parseAddress(to, 1);
    if (address === undefined)
      throw new PeerCallError('UNREACHABLE', `${JSON.stringify(to)} is not a full address: it must be host:port`, true);
    const body = call.request.encode(request);
    return call.answer.decode(await callPeer(env, address, { name: call.name, body }, timeoutMs, connectMs));
  };
}

/** The name of a call with its handler, which gets only valid requests: an entry for {@link routeCalls}. */
export function answerCall<Request, Answer>(
  call: CallDefinition<Request, Answer>,
  handle: (request: Request) => NoInfer<Answer> | Promise<NoInfer<Answer>>,
): [string, AnswerCall] {
  return [call.name, async (body) => call.answer.encode(await handle(call.request.decode(body)))];
}

/** Routes each call to the handler of its name. */
export function routeCalls(answers: ReadonlyMap<string, AnswerCall>): CallHandler {
  return async (name, body) => {
    const answer = answers.get(name);
    if (answer === undefined) throw stillStarting();
    return answer(body);
  };
}

export function stillStarting(): PeerCallError {
  return new PeerCallError('UNKNOWN_CALL', 'the other node is still starting, and cannot answer yet', true);
}

/** Leaves out undefined fields. */
export function encodeBody(content: object): Uint8Array {
  return new TextEncoder().encode(JSON.stringify(content));
}

/** @throws PeerCallError */
export function decodeBody(bytes: Uint8Array): JsonObject {
  let content: unknown;
  try {
    content = JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(bytes));
  } catch {
    // The exact parse error would not help the caller.
    throw badBody('invalid JSON');
  }
  if (!isObject(content)) throw badBody('not an object');
  return content;
}

/** A field of a body is missing or invalid. */
export function badBody(what: string): PeerCallError {
  return new PeerCallError(
    'INVALID',
    `invalid message between nodes (${what}): run the same version of kvorum on all nodes`,
    false,
  );
}

function codecOf<F extends Fields>(fields: F): BodyCodec<Message<F>> {
  const read = object(fields);
  return {
    encode: (message: JsonObject) =>
      encodeBody(Object.fromEntries(Object.keys(fields).map((name) => [name, message[name]]))),
    decode(bytes) {
      const message = read(decodeBody(bytes), 'body');
      if (message instanceof Invalid) throw badBody(message.field);
      return message;
    },
  };
}
