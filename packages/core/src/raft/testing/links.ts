/**
 * The network of a random group: messages are delayed, lost, repeated and reordered, and each direction of a link can
 * break.
 */
import type { Message } from '../message.js';
import type { NodeId } from '../types.js';
import type { Dice } from './dice.js';
import { WAIT_STEPS_MAX, type Weather } from './weather.js';

export class Links {
  isFaulty = true;
  readonly #dice: Dice;
  readonly #weather: Weather;
  #waiting: Message[] = [];
  #late: { readonly message: Message; readonly until: number }[] = [];
  /** The step at which the first late message is due. */
  #nextDue = Number.POSITIVE_INFINITY;
  /** Broken directions, see `directionOf`. */
  readonly #broken = new Set<number>();

  constructor(dice: Dice, weather: Weather) {
    this.#dice = dice;
    this.#weather = weather;
  }

  /** Number of messages that can arrive now. */
  get length(): number {
    return this.#waiting.length;
  }

  send(message: Message, step: number): void {
    if (this.isFaulty && this.#dice.hits(this.#weather.hold)) {
      const until = step + this.#dice.below(WAIT_STEPS_MAX);
      this.#late.push({ message, until });
      this.#nextDue = Math.min(this.#nextDue, until);
    } else this.#waiting.push(message);
  }

  /** The next message, and whether it arrives. */
  take(): { readonly message: Message; readonly arrives: boolean } | undefined {
    const { reorder, lose, repeat } = this.#weather;
    if (this.#waiting.length === 0) return undefined;
    // Mostly the oldest message, so that the group makes progress; sometimes any.
    const isAny = this.isFaulty && this.#dice.below(100) < reorder;
    const [message] = this.#waiting.splice(isAny ? this.#dice.below(this.#waiting.length) : 0, 1);
    if (message === undefined) return undefined;
    if (!this.isFaulty) return { message, arrives: true };
    if (this.#broken.has(directionOf(message.from, message.to))) return { message, arrives: false };
    const luck = this.#dice.below(100);
    if (luck >= lose && luck < lose + repeat) this.#waiting.push(message);
    return { message, arrives: luck >= lose };
  }

  /** Messages whose delay is over. They arrive even if their link has broken since. */
  takeLate(step: number): Message[] {
    if (step < this.#nextDue) return [];
    const due = this.#late.filter(({ until }) => until <= step);
    this.#late = this.#late.filter(({ until }) => until > step);
    this.#nextDue = Math.min(...this.#late.map(({ until }) => until));
    return due.map(({ message }) => message);
  }

  /** Breaks all links from and to a node. */
  cutOff(node: NodeId, nodes: number): void {
    for (let other = 1; other <= nodes; other += 1) this.#break(node, other).#break(other, node);
  }

  /** Repairs all links, or breaks those from one node and some of those to it. */
  breakOrMend(nodes: number): void {
    if (this.#broken.size > 0 && this.#dice.below(100) < this.#weather.heal) return this.mend();
    const from = 1 + this.#dice.below(nodes);
    for (let to = 1; to <= nodes; to += 1) {
      this.#break(from, to);
      if (this.#dice.below(2) === 0) this.#break(to, from);
    }
  }

  mend(): void {
    this.#broken.clear();
  }

  /** Ends all faults and delays. */
  heal(): void {
    this.isFaulty = false;
    this.mend();
    this.#waiting.push(...this.#late.map(({ message }) => message));
    this.#late = [];
  }

  #break(from: NodeId, to: NodeId): this {
    this.#broken.add(directionOf(from, to));
    return this;
  }
}

function directionOf(from: NodeId, to: NodeId): number {
  return from * 1024 + to;
}
