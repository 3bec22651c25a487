/**
 * One node's gossip: owns the port, the streams and the timer, passes input to the engine, and carries out its output,
 * in order. The engine decides about members.
 */
import { crc32 } from 'node:zlib';
import type { Member, Notify, SendPacket, SendStream, SwimOutput } from '@kvorum/core/swim/io.js';
import type { GossipAddress, StreamMessage } from '@kvorum/core/swim/message.js';
import { shortestIp } from '@kvorum/core/swim/wire/ip-address.js';
import { decodePacket } from '@kvorum/core/swim/wire/packet.js';
import type { Timer } from '../../env/env.js';
import { type Address, NetworkError } from '../../env/network.js';
import { bindSockets, type GossipSockets } from './bind-sockets.js';
import type { GossipCounters, GossipEngine, GossipNodeDeps, GossipNodeOptions } from './gossip-options.js';
import { failureOf, GossipStreams } from './gossip-streams.js';
import { KeyRing } from './key-ring.js';
import { SealError } from './refusal.js';
import { CHECK_SENDER, GossipRefusals } from './refusals.js';
import { Seal } from './seal.js';
import { SourceLimits } from './source-limits.js';

/** An address that others cannot use. */
export class GossipAddressError extends Error {
  override readonly name = 'GossipAddressError';
  readonly code = 'GOSSIP_ADDRESS';
}

const UNSPECIFIED: ReadonlySet<string | undefined> = new Set([undefined, '0.0.0.0', '::']);

/**
 * @example
 * const createEngine = (address, packetBytesMax) => new Swim({ random, codec }, { ...who, address, packetBytesMax, timings: timingPresets.lan });
 * const gossip = new GossipNode({ env, createEngine, onEvent }, { ...GOSSIP_NODE_DEFAULTS, address: { host: '10.0.0.1', port: 7946 } });
 * await gossip.start();
 * gossip.join([{ host: '10.0.0.2', port: 7946 }]);
 */
export class GossipNode {
  /** Keys can be installed, used and removed while the node runs. */
  readonly keyRing: KeyRing;
  readonly #deps: GossipNodeDeps;
  readonly #options: GossipNodeOptions;
  readonly #seal: Seal;
  readonly #refusals: GossipRefusals;
  readonly #sources: SourceLimits;
  readonly #streams: GossipStreams;
  readonly #packets = { sent: 0, sentBytes: 0, received: 0, receivedBytes: 0 };
  #running: { readonly engine: GossipEngine; readonly sockets: GossipSockets } | undefined;
  #timer: Timer | undefined;
  #isCarryingOut = false;
  #leaving: { readonly done: Promise<void>; readonly resolve: () => void } | undefined;
  #closing: Promise<void> | undefined;

  constructor(deps: GossipNodeDeps, options: GossipNodeOptions) {
    const { env } = deps;
    this.#deps = deps;
    this.#options = options;
    this.keyRing = new KeyRing(options.keys);
    this.#seal = new Seal({ random: env.random, keyRing: this.keyRing }, options);
    this.#refusals = new GossipRefusals(env);
    this.#sources = new SourceLimits(env.clock);
    this.#streams = new GossipStreams({
      clock: env.clock,
      network: env.network,
      seal: this.#seal,
      refusals: this.#refusals,
      answer: (message) => this.#step((engine, nowMs) => engine.answerStream(nowMs, message)),
    });
  }

  /**
   * Opens the port and starts; resolves with the address that others are told. Fails with a `NetworkError` or a {@link
   * GossipAddressError}.
   */
  async start(): Promise<GossipAddress> {
    const { address, advertisedAddress, datagramBytesMax } = this.#options;
    const given = (advertisedAddress ?? address).host;
    const host = shortestIp(given);
    if (host === undefined || UNSPECIFIED.has(host)) {
      throw new GossipAddressError(
        `other nodes cannot connect to the gossip address "${given}": set advertiseGossipAddress to an IP address of this machine`,
      );
    }
    const sockets = await bindSockets(this.#deps.env.network, address, {
      onConnection: (connection) => void this.#streams.accept(connection),
      onDatagram: (bytes, from) => this.#receive(bytes, from),
    });
    if (this.#closing !== undefined) {
      await closeSockets(sockets);
      throw new NetworkError('the start was cancelled: the node was stopped before gossip had started', 'ECANCELED');
    }
    const own = { host, port: advertisedAddress?.port ?? sockets.listener.address.port };
    const engine = this.#deps.createEngine(own, datagramBytesMax - this.#seal.packetOverheadBytes);
    this.#running = { engine, sockets };
    this.#step((_engine, nowMs) => engine.start(nowMs));
    return own;
  }

  /** All known members, including this node and those that died recently. */
  members(): readonly Member[] {
    return this.#running?.engine.members() ?? [];
  }

  /** 0 (well) to 7: how unreliable this node's own judgement is. */
  get healthScore(): number {
    return this.#running?.engine.healthScore ?? 0;
  }

  get counters(): GossipCounters {
    return {
      sentPackets: this.#packets.sent,
      sentPacketBytes: this.#packets.sentBytes,
      unsentPackets: this.#running?.sockets.datagrams.unsent ?? 0,
      receivedPackets: this.#packets.received,
      receivedPacketBytes: this.#packets.receivedBytes,
      sentStreamBytes: this.#streams.sentBytes,
      receivedStreamBytes: this.#streams.receivedBytes,
      refused: this.#refusals.counts,
    };
  }

  /** Contacts these addresses to join their cluster; reports each as `joinAnswered` or `joinFailed`. */
  join(addresses: readonly GossipAddress[]): void {
    this.#step((engine, nowMs) => engine.join(nowMs, addresses));
  }

  /** Changes this node's metadata, at most 512 bytes. */
  setMeta(meta: Uint8Array): void {
    this.#step((engine, nowMs) => engine.setMeta(nowMs, meta));
  }

  /** Sends bytes to nearby members; false if they do not fit into a packet, or gossip is not running. */
  broadcastUser(payload: Uint8Array): boolean {
    return this.#step((engine, nowMs) => engine.broadcastUser(nowMs, payload)) ?? false;
  }

  /** Announces that this node leaves for good, and resolves when others know. To stop without leaving, only close. */
  leave(): Promise<void> {
    if (this.#running === undefined) return Promise.resolve();
    if (this.#leaving === undefined) {
      let resolve = (): void => undefined;
      const done = new Promise<void>((settle) => (resolve = settle));
      this.#leaving = { done, resolve };
      this.#step((engine, nowMs) => engine.leave(nowMs));
    }
    return this.#leaving.done;
  }

  /** Frees the port. Others will suspect this node, unless it has left. Idempotent. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    const running = this.#running;
    this.#running = undefined;
    this.#timer?.cancel();
    this.#streams.close();
    this.#leaving?.resolve();
    if (running !== undefined) await closeSockets(running.sockets);
  }

  #receive(bytes: Uint8Array, from: Address): void {
    this.#packets.received += 1;
    this.#packets.receivedBytes += bytes.length;
    if (!this.#sources.take(from.host)) {
      this.#refusals.add('flood', from.host, `too many UDP packets; ${CHECK_SENDER}`);
      return;
    }
    let inner: Uint8Array;
    try {
      inner = this.#seal.openPacket(bytes);
    } catch (error) {
      if (!(error instanceof SealError)) throw error;
      this.#refusals.add(error.reason, from.host, error.message);
      return;
    }
    const { messages, refused } = decodePacket(inner, crc32);
    for (const { reason, message } of refused) this.#refusals.add(reason, from.host, message);
    if (messages.length > 0) this.#step((engine, nowMs) => engine.receivePacket(nowMs, from, messages));
  }

  /** Calls the engine, if it runs, and carries out its output. */
  #step<T>(call: (engine: GossipEngine, nowMs: number) => T): T | undefined {
    const engine = this.#running?.engine;
    if (engine === undefined) return undefined;
    const result = call(engine, this.#deps.env.clock.nowMs());
    this.#executeAll(engine);
    return result;
  }

  /** Output caused by a listener is carried out after the present one, not within it. */
  #executeAll(engine: GossipEngine): void {
    if (this.#isCarryingOut) return;
    this.#isCarryingOut = true;
    try {
      for (let outputs = engine.takeOutputs(); outputs.length > 0; outputs = engine.takeOutputs()) {
        for (const output of outputs) this.#execute(output);
      }
    } finally {
      this.#isCarryingOut = false;
    }
  }

  #execute(output: SwimOutput): void {
    if (this.#running === undefined) return;
    switch (output.kind) {
      case 'sendPacket':
        this.#sendPacket(output, this.#running.sockets);
        return;
      case 'sendStream':
        void this.#ask(output);
        return;
      case 'schedule':
        this.#schedule(output.atMs);
        return;
      case 'notify':
        this.#notify(output.event);
    }
  }

  #sendPacket({ to, bytes, usesCrc }: SendPacket, { datagrams }: GossipSockets): void {
    const closed = this.#seal.closePacket(bytes, usesCrc);
    this.#packets.sent += 1;
    this.#packets.sentBytes += closed.length;
    datagrams.send(closed, to);
  }

  async #ask({ id, message, timeoutMs, to }: SendStream): Promise<void> {
    let answer: StreamMessage;
    try {
      answer = await this.#streams.ask(to, message, timeoutMs);
    } catch (error) {
      const reason = failureOf(error);
      this.#step((engine, nowMs) => engine.streamFailed(nowMs, id, reason));
      return;
    }
    this.#step((engine, nowMs) => engine.streamAnswered(nowMs, id, answer));
  }

  #schedule(atMs: number): void {
    const { clock } = this.#deps.env;
    this.#timer?.cancel();
    this.#timer = clock.setTimer(Math.max(0, atMs - clock.nowMs()), () => {
      this.#step((engine, nowMs) => engine.wake(nowMs));
    });
  }

  #notify(event: Notify['event']): void {
    if (event.type === 'refused') {
      const { address, detail, node, reason } = event;
      this.#refusals.add(reason, node, detail, `about the node at ${address.host}:${address.port}`);
    }
    if (event.type === 'leaveDone') this.#leaving?.resolve();
    this.#deps.onEvent(event);
  }
}

async function closeSockets({ datagrams, listener }: GossipSockets): Promise<void> {
  await Promise.all([datagrams.close(), listener.close()]);
}
