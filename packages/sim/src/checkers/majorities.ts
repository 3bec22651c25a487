/** A majority of each shard's voters always runs. In a joint change, that holds for the old and the new voters. */
import type { ConfState } from '@kvorum/core/raft/snapshot.js';

type Voters = Pick<ConfState, 'voters' | 'votersOutgoing'>;

export class Majorities {
  readonly #newest = new Map<number, Voters & { readonly index: number }>();

  /** A replica has applied the entries up to `index`. */
  applied(shard: number, index: number, { voters, votersOutgoing }: Voters): void {
    if (index > (this.#newest.get(shard)?.index ?? 0)) this.#newest.set(shard, { index, voters, votersOutgoing });
  }

  /** Undefined if these nodes are a majority of every shard that is not sealed. */
  lost(running: readonly number[], isSealed?: (shard: number) => boolean): string | undefined {
    for (const [shard, { voters, votersOutgoing }] of this.#newest) {
      if (isSealed?.(shard) === true) continue;
      for (const half of [voters, votersOutgoing]) {
        const left = half.filter((node) => running.includes(node));
        if (half.length > 0 && 2 * left.length <= half.length)
          return `shard ${shard} has the voters ${half.join(' ')}, but the running nodes are ${running.join(' ')}`;
      }
    }
    return undefined;
  }
}
