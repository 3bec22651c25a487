/**
 * A network of gossiping nodes in virtual time: packets with latency and loss, streams, and an attacker who can send
 * any packet from any address.
 */
import type { SendPacket, SendStream } from '@kvorum/core/swim/io.js';
import type { GossipAddress, PacketMessage, PushPullMessage, StreamMessage } from '@kvorum/core/swim/message.js';
import { type SwimTimings, timingPresets } from '@kvorum/core/swim/options.js';
import { MEMBERLIST_VERSIONS } from '@kvorum/core/swim/versions.js';
import { Swim } from '@kvorum/core/swim/swim.js';
import type { LifeClaim } from '@kvorum/core/swim/swim-state.js';
import { messagesOf, rememberingCodec } from '@kvorum/core/swim/testing/remembering-codec.js';
import type { Random } from '@kvorum/server/internal/env/env.js';
import { stream } from '../world/chance.js';
import { EventQueue } from '../world/event-queue.js';
import { type GossipNews, GossipNode, type GossipWires } from './gossip-node.js';

/** One-way latency: from this value to twice as much. */
const LATENCY_MS = 0.3;
/** Share of all packets. */
const LOSS = 0.01;
/** Packet size that fits into an Ethernet frame of 1,500 bytes, as in memberlist. */
const PACKET_BYTES_MAX = 1_400;
/** About the size of our nodes' metadata. */
export const META_BYTES = 120;
/** The metadata of this cluster's members starts with this byte; others are refused. */
const CLUSTER = 1;

/** A Unix time in seconds, as on a real node. */
export const FIRST_INCARNATION = 1_800_000_000;
/** Time for the initial broadcasts to spread. */
const SETTLE_MS = 10_000;

export type Listener = (node: GossipNode, news: GossipNews) => void;

export class GossipWorld implements GossipWires {
  readonly queue = new EventQueue();
  readonly nodes: GossipNode[] = [];
  readonly timings: SwimTimings = timingPresets.lan;
  /** Gets all events of all nodes. */
  listener: Listener | undefined;
  /** Lists sent over streams, in both directions. */
  listsSent = 0;
  readonly #byHost = new Map<string, GossipNode>();
  readonly #seed: number;
  /** Randomness of the network and the experiments. */
  readonly random: Random;
  /** The answer to each join while the cluster is being set up. */
  #introduction: PushPullMessage | undefined;

  constructor(seed: number) {
    this.#seed = seed;
    this.random = stream(seed, 'gossip weather');
  }

  /** A cluster whose members have all known each other for a while. */
  static settled(seed: number, size: number): GossipWorld {
    const world = new GossipWorld(seed);
    for (let at = 0; at < size; at += 1) world.add();
    const members = world.nodes.flatMap(({ swim }) => swim.members());
    world.#introduction = { type: 'pushPull', isJoin: true, members, userState: new Uint8Array(0) };
    for (const node of world.nodes) world.join(node, node);
    world.#introduction = undefined;
    world.run(SETTLE_MS);
    return world;
  }

  get nowMs(): number {
    return this.queue.nowMs;
  }

  /** Another node, which knows nobody yet. */
  add(): GossipNode {
    const at = this.nodes.length;
    const address = { host: `10.${at >> 16}.${(at >> 8) & 255}.${at & 255}`, port: 7946 };
    const name = `node-${at}`;
    const swim = new Swim(
      { random: stream(this.#seed, name), codec: rememberingCodec, accepts },
      {
        node: name,
        address,
        meta: new Uint8Array(META_BYTES).fill(CLUSTER),
        versions: MEMBERLIST_VERSIONS,
        incarnation: FIRST_INCARNATION,
        timings: this.timings,
        packetBytesMax: PACKET_BYTES_MAX,
      },
    );
    const node = new GossipNode({ swim, queue: this.queue, wires: this }, name, address);
    this.nodes.push(node);
    this.#byHost.set(address.host, node);
    node.do((nowMs) => swim.start(nowMs));
    return node;
  }

  join(node: GossipNode, seed: GossipNode): void {
    node.do((nowMs) => node.swim.join(nowMs, [seed.address]));
  }

  /** Advances the time. */
  run(ms: number): void {
    let isOver = false;
    this.queue.after(ms, () => {
      isOver = true;
    });
    while (!isOver) this.queue.step();
  }

  /** Sends any packet, with any sender address. */
  forge(to: GossipNode, from: GossipAddress, messages: readonly PacketMessage[]): void {
    this.queue.after(this.#latencyMs(), () => to.do((nowMs) => to.swim.receivePacket(nowMs, from, messages)));
  }

  sendPacket(from: GossipNode, { bytes, to }: SendPacket): void {
    const receiver = this.#byHost.get(to.host);
    if (receiver === undefined || this.random.float() < LOSS) return;
    this.forge(receiver, from.address, messagesOf(bytes));
  }

  sendStream(from: GossipNode, { id, message, timeoutMs, to }: SendStream): void {
    const { queue } = this;
    if (this.#introduction !== undefined) {
      const answer = this.#introduction;
      from.do((nowMs) => from.swim.streamAnswered(nowMs, id, answer));
      return;
    }
    const timeout = queue.after(timeoutMs, () => from.do((nowMs) => from.swim.streamFailed(nowMs, id, 'timeout')));
    const peer = this.#byHost.get(to.host);
    const answer = (said: StreamMessage | undefined): void => {
      if (said === undefined) return;
      this.#countList(said);
      queue.after(this.#latencyMs(), () => {
        if (queue.nowMs >= sentMs + timeoutMs) return;
        timeout.cancel();
        from.do((nowMs) => from.swim.streamAnswered(nowMs, id, said));
      });
    };
    const sentMs = queue.nowMs;
    this.#countList(message);
    // A handshake comes before the message.
    const underWayMs = this.#latencyMs() + this.#latencyMs() + this.#latencyMs();
    if (peer !== undefined)
      queue.after(underWayMs, () => peer.do((nowMs) => answer(peer.swim.answerStream(nowMs, message))));
  }

  hear(node: GossipNode, news: GossipNews): void {
    this.listener?.(node, news);
  }

  #countList({ type }: StreamMessage): void {
    if (type === 'pushPull') this.listsSent += 1;
  }

  #latencyMs(): number {
    return LATENCY_MS * (1 + this.random.float());
  }
}

/** Refuses members of other clusters by their metadata, as a real node does. */
function accepts({ meta }: LifeClaim): true | string {
  return meta[0] === CLUSTER || `cluster ${meta[0]}`;
}
