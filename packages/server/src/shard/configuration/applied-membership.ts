/**
 * The membership of one shard as applied on this replica: takes over committed changes, and remembers since which index
 * each was in effect.
 */
import type { Entry } from '@kvorum/core/raft/entry.js';
import { decodeConfChange } from '@kvorum/core/raft/confchange/codec.js';
import type { RawNode } from '@kvorum/core/raft/raw-node.js';
import type { ConfState } from '@kvorum/core/raft/snapshot.js';
import { decodeConfState, encodeConfState } from './conf-state-codec.js';
import { memberKind } from './membership.js';
import type { MembershipChanges } from './membership-changes.js';

/** Parts of the replica that depend on the membership. */
export interface AppliedMembershipDeps {
  readonly raw: RawNode;
  readonly history: ConfHistory;
  readonly changes: MembershipChanges;
}

/** One per replica. */
export class AppliedMembership {
  #isMember = false;
  readonly #deps: AppliedMembershipDeps;

  /** @param confState in effect at the start, encoded */
  constructor(deps: AppliedMembershipDeps, confState: Uint8Array) {
    this.#deps = deps;
    this.#takeEffect(decodeConfState(confState));
  }

  /** Whether this replica is a member of its shard, as far as it knows: others can ask no leader. */
  get isMember(): boolean {
    return this.#isMember;
  }

  /** Applies a committed change in the core; returns the new ConfState, encoded. */
  change(entry: Entry): Uint8Array {
    const confState = this.#deps.raw.applyConfChange(decodeConfChange(entry.data));
    const encoded = encodeConfState(confState);
    this.#takeEffect(confState);
    this.#deps.history.note(entry.index, encoded);
    return encoded;
  }

  /** A snapshot at `index` was installed, with this ConfState, encoded. */
  restart(index: number, confState: Uint8Array): void {
    this.#deps.history.restart(index, confState);
    this.#takeEffect(decodeConfState(confState));
  }

  #takeEffect(confState: ConfState): void {
    const { raw, changes } = this.#deps;
    this.#isMember = memberKind(confState, raw.id) !== 'none';
    changes.inEffect(confState);
  }
}

/** A ConfState and the index since which it was in effect. */
export interface ConfStateSince {
  readonly index: number;
  /** Encoded. */
  readonly confState: Uint8Array;
}

/**
 * Which ConfState was in effect at which index of one shard's log, since the log's start. A log start must be stored
 * with the ConfState of its own index, not a later one. Pure. Grows by one item per configuration entry in the log.
 */
export class ConfHistory {
  /** In order of index. */
  #known: ConfStateSince[];

  /** @param applied the ConfState in effect at the applied index */
  constructor(applied: ConfStateSince) {
    this.#known = [applied];
  }

  /** A configuration entry was applied. */
  note(index: number, confState: Uint8Array): void {
    this.#known.push({ index, confState });
  }

  /** The index of the last change. */
  get lastIndex(): number {
    return this.#known.at(-1)?.index ?? 0;
  }

  /** All known changes, ascending by index; the first ConfState may have been in effect before. */
  get changes(): readonly ConfStateSince[] {
    return this.#known;
  }

  /** The ConfState in effect at `index`; undefined if unknown. */
  at(index: number): Uint8Array | undefined {
    return this.#known.findLast((since) => since.index <= index)?.confState;
  }

  /** The log now begins at `index`. */
  forgetBefore(index: number): void {
    const first = this.#known.findLastIndex((since) => since.index <= index);
    if (first > 0) this.#known = this.#known.slice(first);
  }

  /** A snapshot at `index` was installed. */
  restart(index: number, confState: Uint8Array): void {
    this.#known = [{ index, confState }];
  }
}
