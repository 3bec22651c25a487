/**
 * Lends the memory that keys do not use to watches and connections, and takes it back when keys or the other kind need
 * their own part. Answers can borrow what is left after that.
 *
 * Keys never borrow, because a node cannot give them back. An ended watch of etcd's API ends its whole stream, so more
 * can end than is needed.
 */
import type { MemoryPlan } from './memory-plan.js';

/** Memory is lent up to this share, and taken back down to it. The rest is for the reserves of other users. */
const LENT_SHARE = 0.9;
/** Watches and connections count what they take of the heap. The process grows by more. */
const RESIDENT_PER_HEAP_BYTE = 1.25;
/** With more live objects than this, V8 does little else than collect garbage. */
const HEAP_SHARE_MAX = 0.8;

/** What is ended first. A watch of another keyspace goes before its parts on replicas, which would each end a whole one. */
const ranks = { idleConnection: 0, routedWatch: 1, watch: 2, connection: 3 } as const;

/** A watch or a connection. */
export interface Holding {
  readonly kind: keyof typeof ranks;
  readonly owner: number | undefined;
  /** In the units of its borrower. */
  readonly weight: number;
  /** Ends it at once, with an error that clients retry. */
  end(): void;
}

/** All watches, or all connections. */
export interface Borrower {
  readonly unitBytes: number;
  /** The units that it can count on. */
  readonly own: number;
  readonly used: number;
  /** With the borrowed units. */
  allowed: number;
  /** The oldest first. */
  holdings(): Iterable<Holding>;
}

/** Call it with every tick. Returns the memory that is still free, and how many holdings it has ended. */
export function lend(
  { rest, transfers, heap }: MemoryPlan,
  dataBytes: number,
  borrowers: readonly Borrower[],
): { readonly freeBytes: number; readonly ended: number } {
  const unused = rest - dataBytes - 2 * transfers;
  // Leases, sessions and the records of `storage: memory` are on the heap, too.
  const heapShare = HEAP_SHARE_MAX - dataBytes / rest;
  const room = heapShare > 0 ? Math.min(unused / RESIDENT_PER_HEAP_BYTE, heap * heapShare) : 0;
  const usedBytes = (): number => borrowers.reduce((sum, { used, unitBytes }) => sum + used * unitBytes, 0);
  const isShort = usedBytes() > room;
  const ended = isShort ? takeBack(borrowers, () => usedBytes() > LENT_SHARE * room) : 0;
  for (const borrower of borrowers) {
    const { own, used, allowed, unitBytes } = borrower;
    const fitting = Math.floor(used + (LENT_SHARE * room - usedBytes()) / unitBytes);
    // The reserves come on top of the limit, so it stays above what it has admitted until that is taken back.
    borrower.allowed = Math.max(own, fitting, isShort ? 0 : Math.min(allowed, Math.ceil(used)));
  }
  return { freeBytes: Math.max(0, unused - RESIDENT_PER_HEAP_BYTE * usedBytes()), ended };
}

interface User {
  bytes: number;
  /** The next to end comes last. */
  readonly held: { readonly holding: Holding; readonly borrower: Borrower }[];
}

/** From the user who holds most, the newest first. No kind falls below its own part. */
function takeBack(borrowers: readonly Borrower[], isShort: () => boolean): number {
  const hasBorrowed = ({ used, own }: Borrower): boolean => used > own;
  const byOwner = new Map<number | undefined, User>();
  for (const borrower of borrowers.filter(hasBorrowed)) {
    for (const holding of borrower.holdings()) {
      const user = byOwner.get(holding.owner) ?? { bytes: 0, held: [] };
      user.bytes += holding.weight * borrower.unitBytes;
      user.held.push({ holding, borrower });
      byOwner.set(holding.owner, user);
    }
  }
  const users = new Set(byOwner.values());
  for (const { held } of users) held.sort((a, b) => ranks[b.holding.kind] - ranks[a.holding.kind]);
  let ended = 0;
  while (users.size > 0 && isShort()) {
    const user = [...users].reduce((most, each) => (each.bytes > most.bytes ? each : most));
    const next = user.held.pop();
    if (next === undefined) users.delete(user);
    else if (hasBorrowed(next.borrower)) {
      const { used, unitBytes } = next.borrower;
      next.holding.end();
      user.bytes -= (used - next.borrower.used) * unitBytes;
      ended += 1;
    }
  }
  return ended;
}
