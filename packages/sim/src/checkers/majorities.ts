/** A majority of each shard's voters always runs. In a joint change, that holds for the old and the new voters. */
import type { ConfState } from '@kvorum/core/raft/snapshot.js';

type Voters = Pick<ConfState, 'voters' | 'votersOutgoing'>;

/** Whether the link between two nodes works. */
export type Reaches = (a: number, b: number) => boolean;

export class Majorities {
  readonly #newest = new Map<number, Voters & { readonly index: number }>();

  /** A replica has applied the entries up to `index`. */
  applied(shard: number, index: number, { voters, votersOutgoing }: Voters): void {
    if (index > (this.#newest.get(shard)?.index ?? 0)) this.#newest.set(shard, { index, voters, votersOutgoing });
  }

  /** Old and new ones. */
  votersOf(shard: number): readonly number[] {
    const { voters = [], votersOutgoing = [] } = this.#newest.get(shard) ?? {};
    return [...voters, ...votersOutgoing];
  }

  /** Undefined if these nodes are a majority of every shard that is not sealed, and one voter reaches that majority. */
  lost(
    running: readonly number[],
    isSealed?: (shard: number) => boolean,
    reaches: Reaches = () => true,
  ): string | undefined {
    for (const [shard, { voters, votersOutgoing }] of this.#newest) {
      if (isSealed?.(shard) === true) continue;
      for (const half of [voters, votersOutgoing]) {
        const left = half.filter((node) => running.includes(node));
        if (half.length > 0 && 2 * left.length <= half.length)
          return `shard ${shard} has the voters ${half.join(' ')}, but the running nodes are ${running.join(' ')}`;
        const canLead = (node: number): boolean =>
          2 * left.filter((other) => reaches(node, other)).length > half.length;
        if (half.length > 0 && !left.some(canLead))
          return `shard ${shard} has the running voters ${left.join(' ')}, but none of them reaches a majority`;
      }
    }
    return undefined;
  }
}
