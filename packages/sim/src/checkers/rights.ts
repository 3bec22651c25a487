/**
 * Rights: a request that begins after a revocation was acknowledged does not succeed, and one is not denied while its
 * right lasts. Nobody uses another user's lease or session.
 */
import type { Report } from './violation.js';

/** A right that is given once and revoked once, so that no late change can bring it back. Times are simulated ms. */
export interface RightNotes {
  /** For reports, with how it is revoked. */
  readonly name: string;
  /** When giving it was acknowledged. */
  givenMs: number;
  /** When its revocation was called. */
  revokingMs: number;
  /** When that was acknowledged. */
  revokedMs: number;
  readonly uses: Use[];
}

/** A request with its answer. For an event of a watch, `begunMs` is that of the write which it reports. */
export interface Use {
  readonly what: string;
  readonly begunMs: number;
  readonly answeredMs: number;
  /** `ok`, or the code of the error. */
  readonly code: string;
}

export interface RightsNotes {
  readonly rights: RightNotes[];
  /** Requests with the lease or session of another user. */
  readonly foreignUses: Use[];
}

const denials: ReadonlySet<string> = new Set(['PERMISSION_DENIED', 'UNAUTHENTICATED']);

/**
 * Returns how many requests were denied as they had to be.
 * @param lateMs how much later a change may apply, because a clock was slower than the nodes are configured for
 */
export function checkRevocations({ rights }: RightsNotes, lateMs: number, report: Report): number {
  let denied = 0;
  for (const { name, revokedMs, uses } of rights) {
    for (const { what, begunMs, code } of uses) {
      if (begunMs < revokedMs + lateMs) continue;
      if (denials.has(code)) denied += 1;
      if (code === 'ok')
        report(`${what} began ${Math.round(begunMs - revokedMs)} ms after ${name} was acknowledged, and succeeded`);
    }
  }
  return denied;
}

export function checkGrants({ rights }: RightsNotes, lateMs: number, report: Report): void {
  for (const { name, givenMs, revokingMs, uses } of rights) {
    for (const { what, begunMs, answeredMs, code } of uses)
      if (denials.has(code) && begunMs >= givenMs + lateMs && answeredMs < revokingMs)
        report(`${what} got ${code} before ${name}`);
  }
}

/** Returns how many requests were refused because of the owner. */
export function checkOwners({ foreignUses }: RightsNotes, report: Report): number {
  for (const { what, code } of foreignUses) if (code === 'ok') report(`${what} succeeded for another user`);
  return foreignUses.filter(({ code }) => code === 'PERMISSION_DENIED' || code === 'SESSION_EXPIRED').length;
}
