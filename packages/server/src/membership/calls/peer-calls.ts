/**
 * Small calls between nodes: how they are sent and answered, and their JSON bodies. The caller may not be a member of
 * any cluster, so every field of a body is checked.
 */
import type { Env } from '../../env/env.js';
import { parseAddress } from '../../options/address.js';
import { isObject, type SealedContent } from '../../storage/sealed-file.js';
import type { CallHandler } from '../../transport/calls/call-host.js';
import { callPeer } from '../../transport/calls/call-peer.js';
import { PeerCallError } from '../../transport/calls/peer-call-error.js';

/** Calls the node at a peer address. Rejects with a {@link PeerCallError}, also on a timeout. */
export type AskPeer = (to: string, name: string, body: Uint8Array) => Promise<Uint8Array>;

/** Answers the calls of one name. Rejects with a {@link PeerCallError} for errors that the caller should see. */
export type AnswerCall = (body: Uint8Array) => Promise<Uint8Array>;

/** Calls with a fixed time limit. */
export function askPeer(env: Pick<Env, 'clock' | 'network' | 'plainNetwork'>, timeoutMs: number): AskPeer {
  return async (to, name, body) => {
    const address = parseAddress(to, 1);
    if (address === undefined)
      throw new PeerCallError('UNREACHABLE', `${JSON.stringify(to)} is not a full address: it must be host:port`, true);
    return callPeer(env, address, { name, body }, timeoutMs);
  };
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
export function decodeBody(bytes: Uint8Array): SealedContent {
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
