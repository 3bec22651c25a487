/**
 * The handshake of two nodes as a state machine: frames in, outputs out, no I/O.
 *
 * ```
 * dialer                          acceptor
 * hello ────────────────────────► checks
 * checks ◄──────────────────────── hello
 * syncs the acceptor's            syncs the dialer's
 * incarnation                     incarnation
 * welcome ──────────────────────► ◄────────── welcome
 * ```
 * A side is established when it has synced the peer's incarnation *and* the peer has confirmed (welcome) that it synced
 * this node's. A node of a new cluster needs both from every other node before it votes or acknowledges: otherwise a
 * wiped node could return unnoticed and vote twice.
 *
 * A node that fails a check gets only a refusal. Whether it is a second process (admitted-runs.ts) is asked after the
 * hellos, so that both sides can ask at once.
 */
import { assert } from '@kvorum/core/base/assert.js';
import { FrameType } from './frame.js';
import {
  decodeHello,
  decodeRefusal,
  decodeWelcome,
  encodeHello,
  encodeRefusal,
  encodeWelcome,
  type Hello,
  protocolOf,
  type Purpose,
  type Refusal,
} from './handshake-codec.js';
import { judgeHello } from './handshake-rules.js';
import type { Identity } from './transport.js';
import { ProtocolError } from './wire.js';

/** What a handshake needs to know about this node. */
export interface HandshakeDeps {
  readonly identity: Identity;
  /** The peer's incarnation, registered or being registered; undefined: not met yet; or why there is none. */
  lookup(nodeId: number): string | undefined | 'unknownNode' | 'removed';
  /** The acceptor's last check of a valid peer: a refusal, or undefined to accept it. */
  admit(hello: Hello): Refusal | undefined;
}

/** This end of the connection; the dialer knows which node it expects. */
export type HandshakeRole =
  | { readonly kind: 'dialer'; readonly expectedNodeId: number; readonly purpose: Purpose }
  | { readonly kind: 'acceptor' };

/** What the driver has to do, in order. */
export type HandshakeOutput =
  | { readonly kind: 'send'; readonly type: number; readonly body: Uint8Array }
  /** Check the peer's process and register it durably, then call `onRegistered`; or call `refuse`. */
  | { readonly kind: 'register'; readonly peer: Hello }
  /** Done. The peer has synced this node's incarnation: confirm it. */
  | { readonly kind: 'established'; readonly peer: Hello; readonly protocol: number }
  /** This node refuses; the refusal frame was sent. End the connection. */
  | { readonly kind: 'refuse'; readonly nodeId: number; readonly refusal: Refusal }
  /** The peer refuses this node. Close the connection. */
  | { readonly kind: 'refused'; readonly nodeId: number | undefined; readonly refusal: Refusal };

/** One end of one handshake. Ends with exactly one of established, refuse and refused, or with the connection. */
export class Handshake {
  readonly #deps: HandshakeDeps;
  readonly #role: HandshakeRole;
  #peer: Hello | undefined;
  #isRegistered = false;
  #isWelcome = false;
  #isOver = false;

  constructor(deps: HandshakeDeps, role: HandshakeRole) {
    this.#deps = deps;
    this.#role = role;
  }

  /** Call it once, first. */
  start(): readonly HandshakeOutput[] {
    return this.#role.kind === 'dialer' ? [this.#hello(this.#role.purpose)] : [];
  }

  /** Throws ProtocolError on an invalid frame. */
  onFrame(type: number, body: Uint8Array): readonly HandshakeOutput[] {
    if (this.#isOver) throw new ProtocolError('a frame after the end of the handshake');
    switch (type) {
      case FrameType.hello:
        return this.#onHello(decodeHello(body));
      case FrameType.welcome:
        return this.#onWelcome(decodeWelcome(body));
      case FrameType.refusal:
        return this.#onRefusal(decodeRefusal(body));
      default:
        throw new ProtocolError(`frame type ${type} before the end of the handshake`);
    }
  }

  /** The peer's incarnation is synced. */
  onRegistered(): readonly HandshakeOutput[] {
    assert(this.#peer !== undefined && !this.#isRegistered, 'a handshake registers once');
    this.#isRegistered = true;
    const body = encodeWelcome(this.#protocolWith(this.#peer));
    return [{ kind: 'send', type: FrameType.welcome, body }, ...this.#finish()];
  }

  /** Ends the handshake after the peer's hello. */
  refuse(refusal: Refusal): readonly HandshakeOutput[] {
    assert(this.#peer !== undefined, 'a refusal follows a hello');
    this.#isOver = true;
    return [
      { kind: 'send', type: FrameType.refusal, body: encodeRefusal(refusal) },
      { kind: 'refuse', nodeId: this.#peer.nodeId, refusal },
    ];
  }

  #onHello(hello: Hello): readonly HandshakeOutput[] {
    if (this.#peer !== undefined) throw new ProtocolError('a second hello');
    this.#peer = hello;
    const registered = this.#deps.lookup(hello.nodeId);
    const expected = this.#role.kind === 'dialer' ? this.#role.expectedNodeId : undefined;
    let refusal = judgeHello(this.#deps.identity, hello, expected, registered);
    if (this.#role.kind === 'dialer' && hello.purpose !== this.#role.purpose) {
      throw new ProtocolError('the handshake reply is for a different connection type');
    }
    if (this.#role.kind === 'acceptor') refusal ??= this.#deps.admit(hello);
    if (refusal !== undefined) return this.refuse(refusal);
    const register: HandshakeOutput = { kind: 'register', peer: hello };
    return this.#role.kind === 'acceptor' ? [this.#hello(hello.purpose), register] : [register];
  }

  #onWelcome(protocol: number): readonly HandshakeOutput[] {
    if (this.#peer === undefined) throw new ProtocolError('a welcome before the hello');
    if (this.#isWelcome) throw new ProtocolError('a second welcome');
    if (protocol !== this.#protocolWith(this.#peer))
      throw new ProtocolError('the handshake reply has the wrong protocol version');
    this.#isWelcome = true;
    return this.#finish();
  }

  #onRefusal(refusal: Refusal): readonly HandshakeOutput[] {
    this.#isOver = true;
    const expected = this.#role.kind === 'dialer' ? this.#role.expectedNodeId : undefined;
    return [{ kind: 'refused', nodeId: this.#peer?.nodeId ?? expected, refusal }];
  }

  #finish(): readonly HandshakeOutput[] {
    const peer = this.#peer;
    if (peer === undefined || !this.#isRegistered || !this.#isWelcome) return [];
    this.#isOver = true;
    return [{ kind: 'established', peer, protocol: this.#protocolWith(peer) }];
  }

  #protocolWith(peer: Hello): number {
    return protocolOf(this.#deps.identity, peer);
  }

  #hello(purpose: Purpose): HandshakeOutput {
    const hello: Hello = { ...this.#deps.identity, purpose };
    return { kind: 'send', type: FrameType.hello, body: encodeHello(hello) };
  }
}
