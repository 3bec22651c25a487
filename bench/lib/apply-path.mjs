// State machine, flusher and LMDB store of a shard, connected as in a node.
import { createStateMachine } from '../../packages/core/dist/kv/state-machine.js';
import { createRealEnv } from '../../packages/server/dist/env/real-env.js';
import { silentLog } from '../../packages/server/dist/env/silent-log.js';
import { FlushGate } from '../../packages/server/dist/storage/stores/flush-gate.js';
import { Flusher } from '../../packages/server/dist/storage/stores/flusher.js';
import { openLmdbStore } from '../../packages/server/dist/storage/stores/lmdb-revision-store.js';

/** Entries between two turns of the event loop, in which a flush can continue: typical for a busy leader. */
const ENTRIES_PER_TURN = 4;

/** Creates a state machine with a new store in `folder`, and its flusher. */
export async function openApplyPath(folder) {
  const store = await openLmdbStore(folder);
  const machine = createStateMachine({ store });
  const { clock } = createRealEnv({ log: silentLog });
  const onFailed = (error) => {
    throw error;
  };
  const flusher = new Flusher({ clock, gate: new FlushGate(), source: machine, store, onFlushed: () => {}, onFailed });
  return {
    /** Applies entries and flushes them. In the end everything is durable, so all costs are included. */
    async apply(entries) {
      let count = 0;
      for (const entry of entries) {
        if (machine.isFull) await flusher.flush();
        machine.apply(entry, machine.appliedIndex + 1, 1);
        flusher.noteApplied();
        count += 1;
        if (count % ENTRIES_PER_TURN === 0) await new Promise((resolve) => setImmediate(resolve));
      }
      await flusher.flush();
    },
    async close() {
      await flusher.stop();
      await store.close();
    },
  };
}
