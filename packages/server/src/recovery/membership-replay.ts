/** Replays the membership changes in a shard's log, without a running Raft core. */
import { changeMembership } from '@kvorum/core/raft/confchange/changer.js';
import { decodeConfChange } from '@kvorum/core/raft/confchange/codec.js';
import { asV2 } from '@kvorum/core/raft/confchange/conf-change.js';
import { restoreMembership } from '@kvorum/core/raft/confchange/restore.js';
import type { Entry } from '@kvorum/core/raft/entry.js';
import type { ConfState } from '@kvorum/core/raft/snapshot.js';
import { Tracker } from '@kvorum/core/raft/tracker/tracker.js';
import { decodeConfState, encodeConfState } from '../shard/configuration/conf-state-codec.js';

/** One per replay. */
export class MembershipReplay {
  /** Only the members matter here, not their progress. */
  readonly #tracker = new Tracker(1, 1);

  /** @param confState encoded; where the replay starts */
  constructor(confState: Uint8Array) {
    const { config, progress } = restoreMembership(1, 1, 0, decodeConfState(confState));
    this.#tracker.replace(config, progress);
  }

  get confState(): ConfState {
    return this.#tracker.confState();
  }

  /** Applies the change in an entry, and returns the new ConfState, encoded. An invalid change has no effect. */
  change(entry: Pick<Entry, 'data'>): Uint8Array {
    const result = changeMembership(this.#tracker, 0, asV2(decodeConfChange(entry.data)));
    if (result.error === null) this.#tracker.replace(result.config, result.progress);
    return encodeConfState(this.confState);
  }
}
