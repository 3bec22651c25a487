/** Does the handshake on every connection, in both directions, with identities, log and limits. */
import type { Log } from '../env/env.js';
import type { AdmittedRuns } from './admitted-runs.js';
import type { FrameLink } from './frame-link.js';
import type { HandshakeRole } from './handshake.js';
import { MARKS_PROTOCOL, protocolOf, type Hello, PASSING_REASONS, type Refusal } from './handshake-codec.js';
import { judgeHello } from './handshake-rules.js';
import { Handshaker } from './handshaker.js';
import type { Peer } from './peer.js';
import type { FirstFrame } from './peer-listener.js';
import type { Identity, PeerIdentities, TransportHandler } from './transport.js';

/** Log lines about refused unknown nodes per period, so that outsiders cannot fill the log. */
const REFUSAL_LINES_MAX = 10;
const REFUSAL_WINDOW_TICKS = 50;
/** Logged refusals that are remembered of each peer, and of all unknown nodes together. */
const LOGGED_REFUSALS_MAX = 32;

/** What the handshakes need from the transport. */
export interface PeerHandshakesDeps {
  readonly log: Log;
  readonly identities: PeerIdentities;
  readonly identity: Identity;
  readonly runs: Pick<AdmittedRuns, 'check' | 'lastRefusal'>;
  canTakeSnapshot(): boolean;
  isFormed(): boolean;
  onRefusedBy: TransportHandler['onRefusedBy'];
  /** A peer that has to wait for a connection from this node has made one itself. */
  onKnock(nodeId: number): void;
  /** The logged refusals of a peer, why it is not connected, and the line to it. */
  peerOf(id: number): Pick<Peer, 'loggedRefusals' | 'obstacle' | 'isTooOld' | 'line'> | undefined;
}

/** The result: exactly one of these is called. */
export interface Greeting {
  /** Must `open` the link before it returns. */
  onEstablished(link: FrameLink, peer: Hello): void;
  onFailed(reason: string): void;
}

/** One per transport. */
export class PeerHandshakes {
  readonly #deps: PeerHandshakesDeps;
  /** Incarnations that are being saved, so that a second one for the same node is refused meanwhile. */
  readonly #registering = new Map<number, { readonly incarnation: string; readonly done: Promise<void> }>();
  /** Those of unknown nodes, and of this node when it reaches itself. */
  readonly #loggedRefusals = new Set<string>();
  #ticks = 0;
  #refusalLines = 0;

  constructor(deps: PeerHandshakesDeps) {
    this.#deps = deps;
  }

  /** Call it at a steady interval. */
  tick(): void {
    this.#ticks += 1;
    if (this.#ticks % REFUSAL_WINDOW_TICKS === 0) this.#refusalLines = 0;
  }

  /** `first` is a frame that has arrived already. */
  greet(link: FrameLink, role: HandshakeRole, greeting: Greeting, first?: FirstFrame): void {
    const deps = {
      identity: this.#deps.identity,
      lookup: (nodeId: number) => this.#lookup(nodeId),
      admit: (hello: Hello) => this.#admit(hello),
      register: async (hello: Hello) => {
        const refusal =
          (await this.#deps.runs.check(hello, role.kind === 'dialer')) ??
          // During the check, the peer may have been removed, or another directory registered under its id.
          judgeHello(this.#deps.identity, hello, undefined, this.#lookup(hello.nodeId));
        // The node may have stopped during the check, and then must not write.
        if (refusal === undefined && !link.isClosing) await this.#register(hello.nodeId, hello.incarnation);
        return refusal;
      },
    };
    const result = {
      onEstablished: (_: FrameLink, peer: Hello) => {
        this.#confirm(link, peer.nodeId);
        const line = this.#deps.peerOf(peer.nodeId)?.line;
        if (line !== undefined && protocolOf(deps.identity, peer) >= MARKS_PROTOCOL) link.controlFlow(line);
        greeting.onEstablished(link, peer);
      },
      onRefusal: (refusal: Refusal, by: 'us' | 'peer', nodeId: number | undefined) => {
        this.#onRefusal(refusal, by, nodeId, role);
        greeting.onFailed(refusal.message);
      },
      onFailed: (reason: string) => greeting.onFailed(reason),
    };
    const handshaker = new Handshaker(link, deps, role, result);
    handshaker.start();
    if (first !== undefined) handshaker.onFrame(first.type, first.body);
  }

  #lookup(nodeId: number): string | undefined | 'unknownNode' | 'removed' {
    return this.#deps.identities.lookup(nodeId) ?? this.#registering.get(nodeId)?.incarnation;
  }

  #admit(hello: Hello): Refusal | undefined {
    const ownId = this.#deps.identity.nodeId;
    if (hello.purpose === 'peer') {
      if (hello.nodeId < ownId) return undefined;
      // A knock is answered at once, so a second process learns the reason at its next one.
      const { runs } = this.#deps;
      void runs.check(hello);
      const message = `node ${ownId} opens the connection to node ${hello.nodeId}, because node ${ownId} has the lower id`;
      return runs.lastRefusal(hello) ?? { reason: 'wrongDirection', message };
    }
    if (!this.#deps.isFormed())
      return { reason: 'notReady', message: `node ${ownId} has not connected to all its peers yet` };
    if (hello.purpose === 'forwarding' || this.#deps.canTakeSnapshot()) return undefined;
    return { reason: 'busy', message: `node ${ownId} is busy receiving other snapshots; this one is sent later` };
  }

  #register(nodeId: number, incarnation: string): Promise<void> {
    const { identities } = this.#deps;
    if (identities.lookup(nodeId) === incarnation) return Promise.resolve();
    const running = this.#registering.get(nodeId);
    if (running !== undefined) return running.done;
    const done = identities.register(nodeId, incarnation).finally(() => this.#registering.delete(nodeId));
    this.#registering.set(nodeId, { incarnation, done });
    return done;
  }

  #confirm(link: FrameLink, nodeId: number): void {
    const { identities, log } = this.#deps;
    if (identities.isConfirmed(nodeId)) return;
    identities.confirm(nodeId).catch((error: unknown) => {
      log.error(
        'cannot write to the data directory of this node, so a new connection to another node was closed; check the disk of this node',
        {
          peer: nodeId,
          error: String(error),
        },
      );
      link.destroy('cannot write to the data directory of this node; check its disk');
    });
  }

  #onRefusal(refusal: Refusal, by: 'us' | 'peer', nodeId: number | undefined, role: HandshakeRole): void {
    // The normal answer to a knock: the other node connects as soon as it can.
    if (refusal.reason === 'wrongDirection') {
      if (by === 'us' && nodeId !== undefined) this.#deps.onKnock(nodeId);
      return;
    }
    const text = `${by}: ${refusal.message}`;
    const peer = nodeId === undefined ? undefined : this.#deps.peerOf(nodeId);
    if (peer !== undefined && !PASSING_REASONS.has(refusal.reason)) peer.obstacle = refusal.message;
    if (peer !== undefined && refusal.isTooOld) peer.isTooOld = true;
    const logged = peer?.loggedRefusals ?? this.#loggedRefusals;
    const isSaid = logged.has(text) || (peer === undefined && this.#refusalLines >= REFUSAL_LINES_MAX);
    if (!isSaid) {
      if (peer === undefined) this.#refusalLines += 1;
      if (logged.size >= LOGGED_REFUSALS_MAX) logged.clear();
      logged.add(text);
      const title = by === 'us' ? 'refused a connection from another node' : 'another node refused the connection';
      // A node that has just joined is unknown for a moment. With a wrong list of peers, the refused node logs an error.
      const lasting = refusal.reason === 'unknownNode' ? 'info' : 'warn';
      const level = PASSING_REASONS.has(refusal.reason) ? 'debug' : lasting;
      this.#deps.log[level](title, { peer: nodeId, reason: refusal.reason, message: refusal.message });
    }
    // Recorded only for a known peer and the connection between the nodes; snapshots have their own response.
    const isPeering = role.kind === 'acceptor' || role.purpose === 'peer';
    if (by === 'peer' && nodeId !== undefined && isPeering) this.#deps.onRefusedBy(nodeId, refusal);
  }
}
