/**
 * Answers calls: takes over connections that begin with one, reads the request, passes it to the handler, sends the
 * answer, and closes.
 *
 * Anybody who reaches the port can call. So the number of calls and their size are limited, a request must arrive
 * within the handshake timeout, and internal errors go to the log, not to the caller.
 */
import type { Log } from '../../env/env.js';
import { encodeFrame, FrameType, HANDSHAKE_FRAME_BYTES_MAX } from '../frame.js';
import { type FrameLink, type FrameLinkHandler, noBytes } from '../frame-link.js';
import { ProtocolError } from '../wire.js';
import { CALL_BODY_BYTES_MAX, CALL_FRAME_BYTES_MAX, decodeCall, encodeCallFailure } from './call-codec.js';
import { PeerCallError } from './peer-call-error.js';

/** Calls that a process answers at a time, including those whose callers have disconnected. */
export const CALLS_MAX = 32;

/**
 * Answers a call. A thrown {@link PeerCallError} is sent to the caller; other errors become `INTERNAL`. The handler
 * owns `body`. `remote` is only for messages. It must settle by itself, also if the caller disconnects.
 */
export type CallHandler = (name: string, body: Uint8Array, remote: string) => Promise<Uint8Array>;

/** For a node without calls. */
const answerNothing: CallHandler = (name) =>
  Promise.reject(
    new PeerCallError(
      'UNKNOWN_CALL',
      `the other node does not support the request ${name}; it may run an older version of kvorum`,
      false,
    ),
  );

/** One per owner of the port. */
export class CallHost {
  readonly #log: Log;
  readonly #onCall: CallHandler;
  #running = 0;

  constructor(log: Log, onCall: CallHandler = answerNothing) {
    this.#log = log;
    this.#onCall = onCall;
  }

  /** Takes over a link whose first frame was a `call` with this body. */
  take(link: FrameLink, body: Uint8Array): void {
    const name = decodeCall(body);
    if (this.#running >= CALLS_MAX) {
      link.write(
        encodeCallFailure(
          new PeerCallError('BUSY', `the node is busy with ${this.#running} requests from other nodes`, true),
        ),
      );
      link.end('too many calls');
      return;
    }
    this.#running += 1;
    const leave = () => {
      this.#running -= 1;
    };
    link.setHandler(new Request(link, (request) => this.#answer(name, request, link), leave), CALL_FRAME_BYTES_MAX);
  }

  async #answer(name: string, body: Uint8Array, link: FrameLink): Promise<void> {
    link.write(await this.#call(name, body, link.remote));
    link.end('the call is answered');
  }

  /** Returns the response frame. */
  async #call(name: string, body: Uint8Array, remote: string): Promise<Uint8Array> {
    try {
      const answer = await this.#onCall(name, body, remote);
      if (answer.length <= CALL_BODY_BYTES_MAX) return encodeFrame(FrameType.callAnswer, answer);
      const message = `the answer has ${answer.length} bytes, above the limit of ${CALL_BODY_BYTES_MAX}`;
      return encodeCallFailure(new PeerCallError('TOO_LARGE', message, false));
    } catch (error) {
      if (error instanceof PeerCallError) return encodeCallFailure(error);
      this.#log.error('bug in kvorum, please report it: unexpected error in a request from another node', {
        call: name,
        remote,
        error: String(error),
      });
      const message = 'unexpected error on the other node: see the log of that node';
      return encodeCallFailure(new PeerCallError('INTERNAL', message, true));
    }
  }
}

/** Waits for the request, then for its answer. */
class Request implements FrameLinkHandler {
  readonly #link: FrameLink;
  readonly #answer: (body: Uint8Array) => Promise<void>;
  readonly #onDone: () => void;
  #answering: Promise<void> | undefined;

  constructor(link: FrameLink, answer: (body: Uint8Array) => Promise<void>, onDone: () => void) {
    this.#link = link;
    this.#answer = answer;
    this.#onDone = onDone;
  }

  onFrame(type: number, body: Uint8Array): void {
    if (type !== FrameType.callBody || this.#answering !== undefined)
      throw new ProtocolError('a second request on a connection that takes only one');
    // From now on both sides send keep-alives, so that each notices when the other is gone.
    this.#link.open(this, HANDSHAKE_FRAME_BYTES_MAX, noBytes());
    this.#answering = this.#answer(body.slice());
  }

  onDrain(): void {}

  onClosed(): void {
    if (this.#answering === undefined) this.#onDone();
    else void this.#answering.finally(this.#onDone);
  }
}
