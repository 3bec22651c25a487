/** What an operation knows about its caller: enough to decide about leases and sessions, whose ids anybody can name. */
import { type CommandCaller, NO_OWNER } from '@kvorum/core/kv/owners.js';
import type { KeyRange } from '@kvorum/core/kv/read-types.js';
import { ANONYMOUS, type Rights } from '../rights/rights.js';

/** A caller in one keyspace, while rights are on. */
export interface Owner extends CommandCaller {
  /** The keyspace that the grants are for, as grants name it; undefined if the request needs none. */
  readonly keyspaceId?: number | undefined;
  /** The caller's range that has `key`; undefined if they lack the right. Not asked of root. */
  granted(access: 'read' | 'write', key: Uint8Array): KeyRange | undefined;
}

/** The program that embeds a node. No user has its id. */
export const LOCAL_OWNER: Owner = { id: Number.MAX_SAFE_INTEGER, isRoot: true, granted: () => undefined };

/** The names of those that are no user are reserved (`rights/names.ts`). */
export function ownerName({ usersById }: Rights, id: number): string {
  if (id === NO_OWNER) return ANONYMOUS;
  return id === LOCAL_OWNER.id ? 'node:embedded' : (usersById.get(id)?.name ?? `deleted:${id}`);
}
