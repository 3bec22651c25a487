/**
 * Counts refused gossip by reason, and logs each reason only once in a while, because anybody who reaches the port can
 * cause refusals.
 */
import type { RefusalReason } from '@kvorum/core/swim/io.js';
import type { WireErrorReason } from '@kvorum/core/swim/wire/wire-error.js';
import type { Clock, Log } from '../../env/env.js';
import { gossipLimits } from './gossip-limits.js';
import type { SealReason } from './refusal.js';

/**
 * `flood`: too many datagrams from one source. `streams`: too many streams, or bytes on them. `silence`: a stream that
 * did not end in time.
 */
export type GossipRefusal = WireErrorReason | SealReason | RefusalReason | 'flood' | 'streams' | 'silence';

/** All reasons. */
export const gossipRefusals: readonly string[] = Object.keys({
  truncated: 0,
  malformed: 0,
  checksum: 0,
  tooLarge: 0,
  unknownType: 0,
  label: 0,
  notEncrypted: 0,
  unexpectedlyEncrypted: 0,
  undecryptable: 0,
  versions: 0,
  incarnation: 0,
  full: 0,
  foreign: 0,
  flood: 0,
  streams: 0,
  silence: 0,
} satisfies Record<GossipRefusal, 0>);

/** Reasons that a working node does not cause. */
const malformed: ReadonlySet<GossipRefusal> = new Set([
  'truncated',
  'malformed',
  'checksum',
  'tooLarge',
  'unknownType',
  'incarnation',
]);

export const CHECK_SENDER = 'check which program on that host sends to the gossip port';

export class GossipRefusals {
  /** Counts since the start. */
  readonly counts = new Map<GossipRefusal, number>();
  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly #log: Pick<Log, 'warn'>;
  readonly #logged = new Map<GossipRefusal, { readonly atMs: number; readonly count: number }>();

  constructor({ clock, log }: { readonly clock: Pick<Clock, 'nowMs'>; readonly log: Pick<Log, 'warn'> }) {
    this.#clock = clock;
    this.#log = log;
  }

  /**
   * @param from the address of the sender, or the name of the node that the message is about
   * @param detail for people; for other reasons than malformed messages, with what to do
   * @param origin the same as `from`, in words
   */
  add(reason: GossipRefusal, from: string, detail: string, origin = `from ${from}`): void {
    const count = (this.counts.get(reason) ?? 0) + 1;
    this.counts.set(reason, count);
    const logged = this.#logged.get(reason);
    const nowMs = this.#clock.nowMs();
    if (logged !== undefined && nowMs - logged.atMs < gossipLimits.refusalLogMs) return;
    this.#logged.set(reason, { atMs: nowMs, count });
    const fields = { reason, from, detail, sinceLastLine: count - (logged?.count ?? 0) };
    if (malformed.has(reason)) {
      const advice =
        'this is harmless if it is rare. If it happens often, check which program on that host sends to the gossip port';
      this.#log.warn(`ignored malformed gossip ${origin}; ${advice}`, fields);
    } else this.#log.warn(`ignored gossip ${origin}: ${detail}`, fields);
  }
}
