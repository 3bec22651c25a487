/**
 * Broadcasts that every member retransmits a limited number of times. Messages that were sent least often come first,
 * then the longest, then the newest. A newer message about the same subject replaces the older one. The queue does not
 * look into messages.
 */

interface Broadcast {
  readonly subject: string | undefined;
  readonly bytes: Uint8Array;
  readonly order: number;
  transmits: number;
}

/** Most messages in a queue. Above this, the one that was sent most often is dropped. */
const BROADCASTS_MAX = 1_024;
/** What each message needs in a packet besides its own bytes. */
export const PART_BYTES = 2;

export class BroadcastQueue {
  /** In the order in which they are sent. */
  readonly #waiting: Broadcast[] = [];
  readonly #bySubject = new Map<string, Broadcast>();
  #order = 0;

  get size(): number {
    return this.#waiting.length;
  }

  has(subject: string): boolean {
    return this.#bySubject.has(subject);
  }

  /** Without a `subject` the message replaces no other. */
  add(subject: string | undefined, bytes: Uint8Array): void {
    const broadcast: Broadcast = { subject, bytes, order: this.#order, transmits: 0 };
    this.#order += 1;
    if (subject !== undefined) {
      const older = this.#bySubject.get(subject);
      if (older !== undefined) this.#waiting.splice(this.#placeOf(older), 1);
      this.#bySubject.set(subject, broadcast);
    }
    this.#insert(broadcast);
    if (this.#waiting.length > BROADCASTS_MAX) this.#forget(this.#waiting.pop());
  }

  /**
   * The messages that fit into `roomBytes`, including {@link PART_BYTES} for each. They count as sent, and are removed
   * after `transmitLimit` times.
   */
  take(roomBytes: number, partsMax: number, transmitLimit: number): Uint8Array[] {
    const taken: Broadcast[] = [];
    let room = roomBytes;
    for (let at = 0; at < this.#waiting.length && taken.length < partsMax;) {
      const broadcast = this.#waiting[at];
      if (broadcast === undefined || broadcast.bytes.length + PART_BYTES > room) {
        at += 1;
        continue;
      }
      room -= broadcast.bytes.length + PART_BYTES;
      taken.push(broadcast);
      this.#waiting.splice(at, 1);
    }
    for (const broadcast of taken) {
      broadcast.transmits += 1;
      if (broadcast.transmits < transmitLimit) this.#insert(broadcast);
      else this.#forget(broadcast);
    }
    return taken.map(({ bytes }) => bytes);
  }

  #insert(broadcast: Broadcast): void {
    this.#waiting.splice(this.#placeOf(broadcast), 0, broadcast);
  }

  #forget(broadcast: Broadcast | undefined): void {
    if (broadcast?.subject !== undefined) this.#bySubject.delete(broadcast.subject);
  }

  /** The position at which the message is, or should be inserted. */
  #placeOf(broadcast: Broadcast): number {
    let low = 0;
    let high = this.#waiting.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      const other = this.#waiting[middle];
      if (other !== undefined && compare(other, broadcast) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

function compare(a: Broadcast, b: Broadcast): number {
  return a.transmits - b.transmits || b.bytes.length - a.bytes.length || b.order - a.order;
}
