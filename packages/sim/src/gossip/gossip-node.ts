/**
 * One simulated member: the production gossip code, driven as on a real node. While it is paused, packets, answers and
 * timers wait. Then they arrive in the order of an event loop, timers before sockets.
 */
import type { SendPacket, SendStream, SwimOutput } from '@kvorum/core/swim/io.js';
import type { GossipAddress } from '@kvorum/core/swim/message.js';
import type { Swim } from '@kvorum/core/swim/swim.js';
import type { EventQueue, Scheduled } from '../world/event-queue.js';

export type GossipNews = Extract<SwimOutput, { readonly kind: 'notify' }>['event'];

/** Where a node sends its packets, probes and events. */
export interface GossipWires {
  sendPacket(from: GossipNode, packet: SendPacket): void;
  sendStream(from: GossipNode, stream: SendStream): void;
  hear(node: GossipNode, news: GossipNews): void;
}

export class GossipNode {
  readonly name: string;
  readonly address: GossipAddress;
  readonly swim: Swim;
  /** Size of all packets that it sent. */
  sentBytes = 0;
  readonly #queue: EventQueue;
  readonly #wires: GossipWires;
  #wake: Scheduled | undefined;
  #isStalled = false;
  #isWakeMissed = false;
  #waiting: ((nowMs: number) => void)[] = [];

  constructor(deps: { swim: Swim; queue: EventQueue; wires: GossipWires }, name: string, address: GossipAddress) {
    this.swim = deps.swim;
    this.#queue = deps.queue;
    this.#wires = deps.wires;
    this.name = name;
    this.address = address;
  }

  /** Calls the gossip code now, or after the pause, and executes its commands. */
  do(call: (nowMs: number) => void): void {
    if (this.#isStalled) {
      this.#waiting.push(call);
      return;
    }
    call(this.#queue.nowMs);
    for (const output of this.swim.takeOutputs()) this.#execute(output);
  }

  /** Pauses everything for some time. */
  stall(ms: number): void {
    this.#isStalled = true;
    this.#queue.after(ms, () => {
      this.#isStalled = false;
      const waiting = this.#waiting;
      this.#waiting = [];
      if (this.#isWakeMissed) this.#onWake();
      for (const call of waiting) this.do(call);
    });
  }

  #onWake(): void {
    this.#isWakeMissed = this.#isStalled;
    if (!this.#isStalled) this.do((nowMs) => this.swim.wake(nowMs));
  }

  #execute(output: SwimOutput): void {
    switch (output.kind) {
      case 'sendPacket':
        this.sentBytes += output.bytes.length;
        this.#wires.sendPacket(this, output);
        return;
      case 'sendStream':
        this.#wires.sendStream(this, output);
        return;
      case 'schedule':
        this.#wake?.cancel();
        this.#wake = this.#queue.at(output.atMs, () => this.#onWake());
        return;
      case 'notify':
        this.#wires.hear(this, output.event);
    }
  }
}
