/** Which commands the leader of a full shard still takes. `core/kv/room.ts` says what each command needs. */
import type { RoomNeeded } from '@kvorum/core/kv/room.js';
import type { Replica } from '../replica.js';

export interface GatedReplica extends Pick<Replica, 'isOutOfSpace' | 'hasReserve'> {
  readonly machine: { readonly leaseCount: number } | undefined;
}

/** By this many leases that no worker has marked, a full shard may grow. They take about as much as an empty replica. */
export const UNMARKED_LEASES_MAX = 1_000;

/** One per replica. */
export class SpaceCheck {
  /** The fewest leases that the shard has had since it became full. */
  #leasesMin = Number.POSITIVE_INFINITY;

  /** Undefined if everything passes. */
  passing(replica: GatedReplica): Record<RoomNeeded, boolean> | undefined {
    const { isOutOfSpace, machine } = replica;
    const leases = machine?.leaseCount ?? 0;
    this.#leasesMin = isOutOfSpace ? Math.min(leases, this.#leasesMin) : Number.POSITIVE_INFINITY;
    if (!isOutOfSpace) return undefined;
    const reserve = replica.hasReserve;
    const lease = reserve && leases < this.#leasesMin + UNMARKED_LEASES_MAX;
    return { none: true, reserve, lease, room: false };
  }
}
