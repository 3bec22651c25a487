/**
 * Named tokens with a time to live. Each node ends them by its own wall clock, so that needs no quorum. Pure.
 *
 * A token that a wrong clock has ended works again after the correction. But creating a token deletes those of its user
 * that look expired on that node.
 */
import { type Warning, warn } from '../env/warnings.js';
import { shellWord } from '../options/shell-word.js';
import type { NamedToken, Rights } from './rights.js';

const WARNING_MS_MAX = 14 * 86_400_000;

export function hasExpired({ expiresAtMs }: NamedToken, wallMs: number): boolean {
  return expiresAtMs !== undefined && expiresAtMs <= wallMs;
}

/** The same object if no token has expired. */
export function withoutExpired(rights: Rights, wallMs: number): Rights {
  const valid = [...rights.tokens].filter(([, token]) => !hasExpired(token, wallMs));
  return valid.length === rights.tokens.size ? rights : { ...rights, tokens: new Map(valid) };
}

/** The times around `wallMs` at which the same tokens are valid: from the last expiry until the next. */
export function sameTokensSpan({ tokens }: Rights, wallMs: number): readonly [fromMs: number, untilMs: number] {
  let [fromMs, untilMs] = [Number.NEGATIVE_INFINITY, Number.POSITIVE_INFINITY];
  for (const { expiresAtMs = untilMs } of tokens.values()) {
    if (expiresAtMs <= wallMs) fromMs = Math.max(fromMs, expiresAtMs);
    else untilMs = Math.min(untilMs, expiresAtMs);
  }
  return [fromMs, untilMs];
}

/** For `health`: about tokens in the last third of their life, and at most 14 days before their end. */
export function expiryWarning({ tokens, usersById }: Rights, wallMs: number): readonly Warning[] {
  const isEnding = ({ createdMs, expiresAtMs = 0 }: NamedToken): boolean =>
    wallMs < expiresAtMs && expiresAtMs - wallMs <= Math.min(WARNING_MS_MAX, (expiresAtMs - createdMs) / 3);
  const ending = [...tokens.values()].filter(isEnding).sort((a, b) => (a.expiresAtMs ?? 0) - (b.expiresAtMs ?? 0));
  const [first] = ending;
  if (first === undefined) return [];
  const user = usersById.get(first.userId)?.name ?? '';
  const time = new Date(first.expiresAtMs ?? 0).toISOString().replace(/\.\d+Z$/, 'Z');
  const more = ending.length === 1 ? '' : `, and ${ending.length - 1} more soon (kvorum token list)`;
  const message = `the token ${first.name} of ${user} expires at ${time}${more}. Give its programs a new one (kvorum token create NAME --for ${shellWord(user)} --ttl TIME), then run: kvorum token revoke ${first.name} --for ${shellWord(user)}`;
  return warn('TOKEN_EXPIRES', message, { openMessage: 'a token expires soon; to see which: kvorum health' });
}
