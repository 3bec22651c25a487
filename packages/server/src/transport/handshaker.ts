/**
 * Runs a handshake on a link: carries out the state machine's output, and passes the link on once both sides are
 * established.
 */
import { encodeFrame } from './frame.js';
import type { FrameLink, FrameLinkHandler } from './frame-link.js';
import { Handshake, type HandshakeDeps, type HandshakeOutput, type HandshakeRole } from './handshake.js';
import type { Hello, Refusal } from './handshake-codec.js';

/** The result: exactly one of these is called. */
export interface HandshakeResult {
  /** The caller now owns the link, and must `open` it before it returns. */
  onEstablished(link: FrameLink, peer: Hello): void;
  /** `refusal` was sent (by us) or received (by the peer); the link is closing. */
  onRefusal(refusal: Refusal, by: 'us' | 'peer', nodeId: number | undefined): void;
  /** The connection was lost, damaged or too slow. */
  onFailed(reason: string): void;
}

/** What the driver needs besides the checks. */
export interface HandshakerDeps extends HandshakeDeps {
  /** Registers a peer's incarnation durably, unless it refuses the peer's process. */
  register(peer: Hello): Promise<Refusal | undefined>;
}

/** One per connection; has one result. */
export class Handshaker implements FrameLinkHandler {
  readonly #link: FrameLink;
  readonly #deps: HandshakerDeps;
  readonly #handshake: Handshake;
  readonly #result: HandshakeResult;
  #isOver = false;

  constructor(link: FrameLink, deps: HandshakerDeps, role: HandshakeRole, result: HandshakeResult) {
    this.#link = link;
    this.#deps = deps;
    this.#result = result;
    this.#handshake = new Handshake(deps, role);
  }

  /** Call it once; from then on it uses the link. */
  start(): void {
    this.#link.setHandler(this);
    this.#do(this.#handshake.start());
  }

  onFrame(type: number, body: Uint8Array): void {
    this.#do(this.#handshake.onFrame(type, body));
  }

  onDrain(): void {
    // A handshake is a few hundred bytes, so it never waits for a socket.
  }

  onClosed(reason: string): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#result.onFailed(reason);
  }

  #do(outputs: readonly HandshakeOutput[]): void {
    for (const output of outputs) this.#doOne(output);
  }

  #doOne(output: HandshakeOutput): void {
    switch (output.kind) {
      case 'send':
        this.#link.write(encodeFrame(output.type, output.body));
        return;
      case 'register':
        this.#register(output.peer);
        return;
      case 'established':
        this.#isOver = true;
        this.#result.onEstablished(this.#link, output.peer);
        return;
      case 'refuse':
        this.#isOver = true;
        this.#link.end('refused');
        this.#result.onRefusal(output.refusal, 'us', output.nodeId);
        return;
      case 'refused':
        this.#isOver = true;
        this.#link.end('refused by the peer');
        this.#result.onRefusal(output.refusal, 'peer', output.nodeId);
        return;
    }
  }

  #register(peer: Hello): void {
    const { nodeId } = peer;
    this.#deps.register(peer).then(
      (refusal) => {
        if (this.#link.isClosing) return;
        this.#do(refusal === undefined ? this.#handshake.onRegistered() : this.#handshake.refuse(refusal));
      },
      (error: unknown) => this.#link.destroy(`cannot save the identity of node ${nodeId} to disk: ${String(error)}`),
    );
  }
}
