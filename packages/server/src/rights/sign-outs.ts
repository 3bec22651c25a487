/**
 * The sign-ins that their users have ended. Pure.
 *
 * An ended sign-in is never forgotten, because a connection that has accepted it can outlast its expiry. Instead, when
 * it has expired or its user has too many, it is replaced by a time: all sign-ins of that user up to it have ended.
 *
 * Backups need none of this. A restored cluster has a new signing key, so no earlier sign-in works there.
 */
import type { Rights, SignOuts } from './rights.js';
import { SIGN_IN_MS } from './tokens.js';

export const SIGN_OUTS_PER_USER_MAX = 200;

const NO_SIGN_OUTS: SignOuts = { beforeMs: 0, ids: new Set() };

export function hasEnded({ signOuts }: Rights, userId: number, id: string | undefined): boolean {
  const own = signOuts.get(userId);
  return id !== undefined && own !== undefined && (own.ids.has(id) || startOf(id) < own.beforeMs);
}

/** Those of a user after one more. */
export function withSignOut({ signOuts }: Rights, userId: number, id: string, wallMs: number): SignOuts {
  const own = signOuts.get(userId) ?? NO_SIGN_OUTS;
  const newestFirst = [...own.ids, id].sort((a, b) => startOf(b) - startOf(a));
  const dropped = newestFirst.find((one, at) => at === SIGN_OUTS_PER_USER_MAX || startOf(one) + SIGN_IN_MS < wallMs);
  const beforeMs = dropped === undefined ? own.beforeMs : startOf(dropped) + 1;
  return { beforeMs, ids: new Set(newestFirst.filter((one) => startOf(one) >= beforeMs)) };
}

function startOf(id: string): number {
  return Number.parseInt(id, 10);
}
