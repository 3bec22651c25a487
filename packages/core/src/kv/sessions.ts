/**
 * The sessions of a shard. They make sure that a write happens once, even if a client sends it again (Raft thesis 6.3).
 *
 * Only applied entries change them, so all replicas have the same sessions at the same applied index. Each session is a
 * row of a side table. Changed rows are remembered until a flush writes them. An outcome is deleted only when the
 * client acknowledges it or the session ends. A write of a session that has ended is refused, so it never runs twice.
 */
import { assert } from '../base/assert.js';
import type { SessionStamp } from './command.js';
import type { Hash64 } from './meta.js';
import type { SessionRefusal, WriteOutcome } from './outcome.js';
import { type CommandCaller, mayUse, NO_OWNER } from './owners.js';
import { Session } from './session.js';
import { decodeSession, encodeSession, SESSION_WINDOW, type SessionState } from './session-codec.js';
import { Shares } from './shares.js';
import { LEASE_ROWS_START, SIDE_ROW_MAIN, type SideRow } from './side-row.js';
import type { ContentHash } from './state-hash.js';

/** The format's limit on session rows. The `sessionsMax` of an openSession command is far lower. */
const PLACES_MAX = LEASE_ROWS_START;

/** A session with more outcomes is packed when it was unused for this long, in shard time. */
const UNPACKED_OUTCOMES_MAX = 4;
const PACK_AFTER_MS = 500;
/** Memory of a session without packed outcomes. */
const SESSION_BYTES = 768;

/** What to do with a stamped write. */
export type WriteVerdict =
  | { readonly kind: 'execute' }
  | { readonly kind: 'repeat'; readonly outcome: WriteOutcome }
  | { readonly kind: 'refuse'; readonly reason: SessionRefusal };

const EXECUTE: WriteVerdict = { kind: 'execute' };

export class Sessions {
  readonly #content: ContentHash;
  readonly #byId = new Map<number, Session>();
  readonly #byPlace: (Session | undefined)[] = [];
  readonly #shares = new Shares(PLACES_MAX);
  /** Hashes of the rows, by place, as they are included in the content hash. */
  readonly #hashes = new Map<number, Hash64>();
  /** Places that changed since their row was hashed. */
  readonly #unhashed = new Set<number>();
  /** Rows that changed since the last flush batch. */
  #unflushed = new Map<number, Uint8Array | undefined>();
  /** Sessions to pack when they are idle. */
  readonly #unpacked = new Set<Session>();
  /** The size of sessions when they were last packed, and their sum. */
  readonly #packedSizes = new Map<Session, number>();
  #packedBytes = 0;

  constructor(content: ContentHash) {
    this.#content = content;
  }

  /** Number of open sessions. */
  get size(): number {
    return this.#byId.size;
  }

  /** Their memory once they are idle. */
  get bytesInUse(): number {
    return this.size * SESSION_BYTES + this.#packedBytes;
  }

  /** Changes only how they are kept in memory. */
  packIdle(nowMs: number): void {
    for (const session of this.#unpacked) if (session.usedAtMs + PACK_AFTER_MS <= nowMs) this.#pack(session);
  }

  /** Reads a row from a store or snapshot. False when it is invalid or contradicts earlier rows. */
  restore(place: number, row: Uint8Array): boolean {
    const state = decodeSession(row);
    if (state === undefined || place >= PLACES_MAX || this.#byId.has(state.id)) return false;
    const hash = this.#content.replace(SIDE_ROW_MAIN, place, undefined, row);
    if (hash !== undefined) this.#hashes.set(place, hash);
    this.#add({ ...state, place });
    return true;
  }

  /** Like {@link restore}, for a row that has changed or is gone. It is newer than a row with its id in another place. */
  restoreAgain(place: number, row: Uint8Array | undefined): boolean {
    for (const old of [this.#byPlace[place], row && decodeSession(row)]) if (old !== undefined) this.close(old.id);
    this.takeRows();
    return row === undefined || this.restore(place, row);
  }

  /** What the rows add to the content hash, as of the last {@link hash}. */
  get rowHashes(): Iterable<Hash64> {
    return this.#hashes.values();
  }

  isFull(sessionsMax: number): boolean {
    return this.#byId.size >= Math.min(sessionsMax, PLACES_MAX);
  }

  /**
   * Ends the session that was idle longest. Among equals it is the one in the lowest place, as on every replica.
   * @param isFair only among those of the owners who have the most
   */
  evict(isFair: boolean): void {
    const countMin = isFair ? this.#shares.largest().count : 0;
    let oldest: Session | undefined;
    for (const session of this.#byPlace) {
      if (session === undefined || (oldest !== undefined && session.usedAtMs >= oldest.usedAtMs)) continue;
      if (this.#shares.countOf(session.owner) >= countMin) oldest = session;
    }
    if (oldest !== undefined) this.close(oldest.id);
  }

  /** Opens a session and returns its id: `wanted`, or the next free one. */
  open(wanted: number, nowMs: number, owner: number): number {
    let id = wanted;
    while (this.#byId.has(id)) id = (id % Number.MAX_SAFE_INTEGER) + 1;
    const free = this.#byPlace.indexOf(undefined);
    const place = free < 0 ? this.#byPlace.length : free;
    this.#add({ id, place, owner, firstUnacknowledged: 1, usedAtMs: nowMs, outcomes: new Map() });
    this.#unhashed.add(place);
    return id;
  }

  /** False if the session exists, and `caller` may not use it. One without an owner becomes the caller's. */
  claim(id: number, caller: CommandCaller): boolean {
    const session = this.#byId.get(id);
    if (session === undefined) return true;
    if (session.owner !== NO_OWNER) return mayUse(caller, session.owner);
    session.owner = caller.id;
    this.#shares.add(NO_OWNER, -1);
    this.#shares.add(caller.id, 1);
    this.#unhashed.add(session.place);
    return true;
  }

  /** Marks a session as used; false when it doesn't exist. */
  keep(id: number, nowMs: number): boolean {
    const session = this.#byId.get(id);
    if (session === undefined) return false;
    session.usedAtMs = nowMs;
    this.#unhashed.add(session.place);
    return true;
  }

  /** Ends a session; false when it doesn't exist. */
  close(id: number): boolean {
    const session = this.#byId.get(id);
    if (session === undefined) return false;
    this.#byId.delete(id);
    this.#shares.add(session.owner, -1);
    this.#forgetPacking(session);
    this.#byPlace[session.place] = undefined;
    while (this.#byPlace.length > 0 && this.#byPlace.at(-1) === undefined) this.#byPlace.pop();
    this.#unhashed.add(session.place);
    return true;
  }

  /** Ends all sessions that were unused for `idleMs`; returns how many. */
  expire(idleMs: number, nowMs: number): number {
    const idle = [...this.#byId.values()].filter(({ usedAtMs }) => usedAtMs + idleMs <= nowMs);
    for (const { id } of idle) this.close(id);
    return idle.length;
  }

  /** Whether {@link expire} would end any. */
  hasIdle(idleMs: number, nowMs: number): boolean {
    for (const { usedAtMs } of this.#byId.values()) if (usedAtMs + idleMs <= nowMs) return true;
    return false;
  }

  /** Looks up a write by its stamp. Always deletes the outcomes that the client has acknowledged. */
  begin({ session: id, sequence, firstUnacknowledged, after }: SessionStamp, nowMs: number): WriteVerdict {
    const session = this.#byId.get(id);
    if (session === undefined) return { kind: 'refuse', reason: 'sessionExpired' };
    session.usedAtMs = nowMs;
    this.#unhashed.add(session.place);
    acknowledge(session, firstUnacknowledged);
    const known = session.outcomes.get(sequence);
    if (known !== undefined) return { kind: 'repeat', outcome: known };
    if (sequence < session.firstUnacknowledged) return { kind: 'refuse', reason: 'sequenceAcknowledged' };
    if (sequence >= session.firstUnacknowledged + SESSION_WINDOW)
      return { kind: 'refuse', reason: 'sequenceBeyondWindow' };
    if (after !== undefined && after.length > 0 && !after.every((earlier) => hasEnded(session, earlier)))
      return { kind: 'refuse', reason: 'earlierWriteMissing' };
    return EXECUTE;
  }

  /** Stores the outcome of a write that {@link begin} allowed. */
  end(id: number, sequence: number, outcome: WriteOutcome): void {
    const session = this.#byId.get(id);
    assert(session !== undefined, 'a session ends between commands only');
    session.outcomes.set(sequence, outcome);
    this.#unhashed.add(session.place);
  }

  /** Updates the content hash with all changed sessions. */
  hash(): void {
    for (const place of this.#unhashed) {
      const session = this.#byPlace[place];
      const row = session === undefined ? undefined : encodeSession(session);
      const hash = this.#content.replace(SIDE_ROW_MAIN, place, this.#hashes.get(place), row);
      if (hash === undefined) this.#hashes.delete(place);
      else this.#hashes.set(place, hash);
      this.#unflushed.set(place, row);
      if (session !== undefined && session.outcomes.size > UNPACKED_OUTCOMES_MAX) this.#unpacked.add(session);
    }
    this.#unhashed.clear();
  }

  /** The current content of all rows that changed since the last call, in order. */
  takeRows(): readonly SideRow[] {
    this.hash();
    const rows = [...this.#unflushed].map(([sub, row]) => ({ sub, row }));
    this.#unflushed = new Map();
    return rows.sort((a, b) => a.sub - b.sub);
  }

  #pack(session: Session): void {
    this.#forgetPacking(session);
    const bytes = session.pack();
    this.#packedSizes.set(session, bytes);
    this.#packedBytes += bytes;
  }

  #forgetPacking(session: Session): void {
    this.#packedBytes -= this.#packedSizes.get(session) ?? 0;
    this.#packedSizes.delete(session);
    this.#unpacked.delete(session);
  }

  #add(state: SessionState & { readonly place: number }): void {
    const session = new Session(state);
    if (state.outcomes.size > UNPACKED_OUTCOMES_MAX) this.#pack(session);
    this.#byId.set(session.id, session);
    this.#shares.add(session.owner, 1);
    while (this.#byPlace.length <= session.place) this.#byPlace.push(undefined);
    this.#byPlace[session.place] = session;
  }
}

/** Whether the write has happened, or never will. */
function hasEnded({ firstUnacknowledged, outcomes }: Session, sequence: number): boolean {
  return sequence < firstUnacknowledged || outcomes.has(sequence);
}

/**
 * Deletes the outcomes below `firstUnacknowledged`. A lower value than before comes from a delayed request and changes
 * nothing.
 */
function acknowledge(session: Session, firstUnacknowledged: number): void {
  const { firstUnacknowledged: first, outcomes } = session;
  if (firstUnacknowledged <= first) return;
  session.firstUnacknowledged = firstUnacknowledged;
  const end = Math.min(firstUnacknowledged, first + SESSION_WINDOW);
  for (let sequence = first; sequence < end; sequence += 1) outcomes.delete(sequence);
}
