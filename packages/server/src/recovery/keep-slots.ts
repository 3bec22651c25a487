/** Makes the data of a shard from that of its ancestor, if no copy from after the split is left. */
import { encodeMeta, type ShardMeta } from '@kvorum/core/kv/meta.js';
import { removeStored } from '@kvorum/core/kv/record-checksums.js';
import { encodeRevisionKey } from '@kvorum/core/kv/revision.js';
import { ContentHash } from '@kvorum/core/kv/state-hash.js';
import type { RevisionStore } from '../storage/revision-store.js';
import type { Slots } from '../storage/slot-ranges.js';
import { slotOfRow } from '../storage/stores/row-slot.js';

/** Read between two commits, so that the node goes on serving. */
const SLICE_BYTES = 1024 * 1024;

/** Deletes the keys and leases of other slots from a store that nothing else uses. Resolves with its new meta row. */
export async function keepSlots(store: RevisionStore, meta: ShardMeta, [first, end]: Slots): Promise<ShardMeta> {
  const hash = new ContentHash(meta.contentHash);
  for (let next = { main: 0, sub: 0 }; ;) {
    const deletes: Uint8Array[] = [];
    let bytes = 0;
    store.scan(next.main, next.sub, (main, sub, row) => {
      const slot = slotOfRow(main, sub, row) ?? first;
      if (slot < first || slot >= end) {
        removeStored(hash, main, sub, row);
        deletes.push(encodeRevisionKey(main, sub));
      }
      next = { main, sub: sub + 1 };
      bytes += row.length;
      return bytes < SLICE_BYTES;
    });
    const kept = { ...meta, contentHash: hash.value };
    await store.commit({ puts: [], deletes, meta: encodeMeta(kept) });
    if (bytes < SLICE_BYTES) return kept;
  }
}
