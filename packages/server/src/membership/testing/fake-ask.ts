/** Calls between nodes without a network. */
import type { AskPeer } from '../calls/peer-calls.js';

/** Encodes and checks like a real call; `send` gets the request's bytes and returns those of the answer. */
export function fakeAsk(send: (to: string, name: string, body: Uint8Array) => Promise<Uint8Array>): AskPeer {
  return async (to, call, request) => call.answer.decode(await send(to, call.name, call.request.encode(request)));
}
