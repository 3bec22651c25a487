/**
 * The candidates of one client for a lock or an election with one owner. The entry of their lease stands for the first
 * candidate in line, which watches the one key before its own.
 */
import type { CallOptions } from '../kv/call-options.js';
import type { Candidate } from './candidate.js';
import { Candidates, STEP_KEYS_MAX } from './candidates.js';
import type { Entered, Look, OwnershipKeys } from './ownership-keys.js';
import type { UntilOptions } from './watch-until.js';

/**
 * An owner usually says when it leaves. So the owner's key is only watched after this time, in case somebody deletes
 * the key.
 */
const OWNER_WATCH_DELAY_MS = 250;

export class ExclusiveCandidates extends Candidates {
  /** Whether a write has shown that the lock is not free. */
  #isTaken = false;

  protected async step(keys: OwnershipKeys): Promise<void> {
    const { first } = this.arrived;
    if (this.entry === undefined && first !== undefined) {
      const look = await this.joinFirst(first, (call) => this.#writeFirst(keys, first, call));
      if (look !== undefined) this.#follow(keys, first, look);
      if (this.hasOwner) return;
    } else if (this.entry?.part === 'none' && first !== undefined) {
      // Without the entry, other programs would miss the later keys if somebody deleted the owner's key.
      this.entry = await keys.writeEntry(this.entry, this.call());
      return;
    } else if (this.#isHandOver()) {
      await Promise.all([this.join(keys), this.#advance(keys)]);
      return;
    } else await this.join(keys);
    // The key that the entry stands for is left to `#advance`, which deletes both at once.
    if (this.left.size > 0) await this.deleteKeys(keys, this.entry?.id);
    await this.#advance(keys);
  }

  protected needsLook(): boolean {
    const { first } = this.line;
    if (first === undefined) return false;
    if (this.late.size > 0 || this.entry?.id !== first.registration?.id) return true;
    return first === this.owner
      ? this.watch === undefined && this.line.size > 1
      : this.watch === undefined || this.entry?.part === 'new';
  }

  protected leaveLine(candidate: Candidate): boolean {
    if (candidate === this.line.first) this.stopWatching();
    return this.line.delete(candidate);
  }

  /**
   * A lone candidate for a lock tries to take it with one key. With a spare lease, the first write does nothing else,
   * and a second write takes the time that the grant has saved. The value of an election can be too large to be sent
   * twice.
   */
  async #writeFirst(
    keys: OwnershipKeys,
    { inherited, value }: Candidate,
    call: CallOptions,
  ): Promise<Entered | undefined> {
    if (inherited !== undefined) return keys.adopt(inherited, value, call);
    const mayBeFree = this.options.kind === 'lock' && this.added === 1 && !this.#isTaken;
    if (!mayBeFree || !this.isUntried) return keys.enter(value, call, mayBeFree);
    const taken = await keys.takeFree(value, call);
    this.#isTaken = taken === undefined;
    return taken;
  }

  /**
   * Whether only the entry's candidate has left, and another candidate is in line. Then the entry stays before all new
   * keys, so the new keys can be written while the entry moves, in the same sync.
   */
  #isHandOver(): boolean {
    return this.line.size > 0 && this.left.size === 1 && this.left.first?.registration?.id === this.entry?.id;
  }

  /** Moves the entry to the first candidate in line, and finds out whether that candidate is the owner. */
  async #advance(keys: OwnershipKeys): Promise<void> {
    const old = this.entry;
    const { first } = this.line;
    const registration = first?.registration;
    if (old === undefined || (first !== undefined && !this.needsLook())) return;
    const entry = registration && keys.entryAt(registration);
    const gone = this.left.toArray(STEP_KEYS_MAX).find((left) => left.registration?.id === old.id);
    const isMoved = entry?.key !== old.key;
    const deleted = isMoved ? [old.key, ...(old.id === registration?.id ? [] : [keys.keyOf(old.id)])] : [];
    let look: Look | undefined;
    if (registration === undefined) await keys.deleteEntry(old, this.call());
    else look = await keys.look(registration, isMoved ? { entry, deleted } : {}, this.call());
    this.throwIfClosed();
    if (isMoved) this.entry = entry;
    if (gone !== undefined) this.noteRemoved(gone);
    if (look !== undefined && first !== undefined && first === this.line.first) this.#follow(keys, first, look);
  }

  /** Acts on what the first candidate in line has seen. */
  #follow(keys: OwnershipKeys, first: Candidate, { own, before, revision }: Look): void {
    this.stopWatching();
    if (own === undefined) {
      this.dismiss(first, { kind: 'lost' });
      return;
    }
    const isEnough: UntilOptions['isEnough'] = (events) => events.some(({ type }) => type === 'delete');
    if (before === undefined) this.makeOwner(keys, first, own);
    if (before !== undefined) this.watchKeys({ key: before, isEnough }, revision, 0);
    else if (this.hasWaiter()) this.watchKeys({ key: keys.keyOf(own.id), isEnough }, revision, OWNER_WATCH_DELAY_MS);
    this.refuseLate();
  }
}
