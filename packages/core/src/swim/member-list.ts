/**
 * The members that this node knows: by name, and in a random order in which they are probed. Other files decide about
 * their states.
 */
import type { Member } from './io.js';
import type { GossipAddress, MemberState, ProtocolVersions } from './message.js';
import type { Suspicion } from './suspicion.js';

/** A source of random numbers. */
export interface SwimRandom {
  /** An integer in [0, 2^32). */
  uint32(): number;
  /** A number in [0, 1). */
  float(): number;
}

/** A member. Changed in place, so it is never given to the application. */
export interface MemberRecord {
  readonly node: string;
  address: GossipAddress;
  meta: Uint8Array;
  versions: ProtocolVersions;
  incarnation: number;
  state: MemberState;
  /** When `state` began. */
  sinceMs: number;
  /** The first incarnation seen, which bounds the plausible later ones; see `mayHaveReached`. */
  readonly firstIncarnation: number;
  firstSeenMs: number;
  /** The member has answered this node, so it is not forged. */
  hasAnswered: boolean;
  /** Only while `state` is suspect. */
  suspicion: Suspicion | undefined;
}

/** Up to this size, a random selection considers every member: in a small cluster, each must get the broadcasts. */
const SHUFFLED_MAX = 32;
/** In a larger cluster, the number of draws per requested member before giving up. */
const DRAWS_PER_MEMBER = 3;
/**
 * Milliseconds between two searches for dead members in a full list. With a search for each new name, an attacker who
 * invents names could block the node for seconds.
 */
const ROOM_MS = 1_000;
/** Attempts per requested member during which only members that have answered are accepted. */
const DRAWS_FOR_KNOWN = 10;

export class MemberList {
  readonly #random: SwimRandom;
  readonly #byName = new Map<string, MemberRecord>();
  readonly #order: MemberRecord[] = [];
  #nextProbe = 0;
  #madeRoomMs = Number.NEGATIVE_INFINITY;

  constructor(random: SwimRandom) {
    this.#random = random;
  }

  /** Number of members, including this node and dead ones. */
  get size(): number {
    return this.#order.length;
  }

  get all(): readonly MemberRecord[] {
    return this.#order;
  }

  get(node: string): MemberRecord | undefined {
    return this.#byName.get(node);
  }

  /** Adds a member, whose name must be new, at a random position, so that not all nodes probe it at once. */
  add(member: MemberRecord): void {
    this.#byName.set(member.node, member);
    this.#order.push(member);
    swap(this.#order, this.#below(this.#order.length), this.#order.length - 1);
  }

  /** Removes a member, if it is in the list. */
  remove(member: MemberRecord): void {
    if (this.#byName.get(member.node) !== member) return;
    this.#byName.delete(member.node);
    const at = this.#order.indexOf(member);
    this.#order.splice(at, 1);
    if (at < this.#nextProbe) this.#nextProbe -= 1;
  }

  /** Removes all members that are dead or have left by `nowMs`, at most once per {@link ROOM_MS}. */
  makeRoom(nowMs: number): void {
    if (nowMs - this.#madeRoomMs < ROOM_MS) return;
    this.#madeRoomMs = nowMs;
    this.dropGone(nowMs);
  }

  /** Removes members that have been dead or left since `sinceMs` or longer. */
  dropGone(sinceMs: number): void {
    let kept = 0;
    const nextProbe = this.#nextProbe;
    for (const [at, member] of this.#order.entries()) {
      if (isGone(member) && member.sinceMs <= sinceMs) {
        this.#byName.delete(member.node);
        if (at < nextProbe) this.#nextProbe -= 1;
        continue;
      }
      this.#order[kept] = member;
      kept += 1;
    }
    this.#order.length = kept;
  }

  /**
   * The next member in order for which `isWanted` is true; undefined if there is none. After each round the order is
   * shuffled and `onLap` called.
   */
  nextInTurn(isWanted: (member: MemberRecord) => boolean, onLap: () => void): MemberRecord | undefined {
    for (let looked = 0; looked < this.#order.length; looked += 1) {
      if (this.#nextProbe >= this.#order.length) {
        onLap();
        this.#shuffle();
        this.#nextProbe = 0;
      }
      const member = this.#order[this.#nextProbe];
      this.#nextProbe += 1;
      if (member !== undefined && isWanted(member)) return member;
    }
    return undefined;
  }

  /**
   * Up to `count` different random members for which `isWanted` is true. In a long list with few of them, some may be
   * missed. Prefers members that have answered before, apart from up to `unknownPeers` others, so that a list full of
   * forged members does not partition the real ones.
   */
  draw(count: number, unknownPeers: number, isWanted: (member: MemberRecord) => boolean): MemberRecord[] {
    const drawn: MemberRecord[] = [];
    const spare: MemberRecord[] = [];
    let room = unknownPeers;
    const size = this.#order.length;
    const each = size <= SHUFFLED_MAX ? this.#shuffled() : undefined;
    const drawsMax = each === undefined ? DRAWS_PER_MEMBER * size : size;
    const drawsForKnown = unknownPeers === 0 ? drawsMax : DRAWS_FOR_KNOWN * count;
    for (let draws = 0; draws < drawsMax && drawn.length < count; draws += 1) {
      if (draws >= drawsForKnown && drawn.length + spare.length >= count) break;
      const member = each === undefined ? this.#order[this.#below(size)] : each[draws];
      if (member === undefined || !isWanted(member) || drawn.includes(member) || spare.includes(member)) continue;
      if (!member.hasAnswered && room <= 0) {
        spare.push(member);
        continue;
      }
      if (!member.hasAnswered) room -= 1;
      drawn.push(member);
    }
    return [...drawn, ...spare.slice(0, count - drawn.length)];
  }

  #below(bound: number): number {
    return Math.floor(this.#random.float() * bound);
  }

  #shuffled(): MemberRecord[] {
    const members = [...this.#order];
    for (let left = members.length; left > 1; left -= 1) swap(members, this.#below(left), left - 1);
    return members;
  }

  #shuffle(): void {
    for (const [at, member] of this.#shuffled().entries()) this.#order[at] = member;
  }
}

function swap(members: MemberRecord[], one: number, other: number): void {
  const [a, b] = [members[one], members[other]];
  if (a === undefined || b === undefined) return;
  members[one] = b;
  members[other] = a;
}

/** Whether a member is dead or has left. */
export function isGone({ state }: MemberRecord): boolean {
  return state === 'dead' || state === 'left';
}

/** Whether both addresses are equal. */
export function isSameAddress(a: GossipAddress, b: GossipAddress): boolean {
  return a.port === b.port && a.host === b.host;
}

/** A copy of a member's current state, which the application can keep. */
export function snapshotOf({ node, address, incarnation, meta, versions, state, sinceMs }: MemberRecord): Member {
  return { node, address, incarnation, meta, versions, state, sinceMs };
}
