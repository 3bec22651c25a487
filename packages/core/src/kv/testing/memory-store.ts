/**
 * A revision store in plain maps, for tests. It commits flush batches, and its views become invalid with the next call,
 * as those of the real store may.
 */
import type { FlushBatch } from '../flush-batch.js';
import { decodeMeta, INITIAL_META, type ShardMeta } from '../meta.js';
import type { RecordStore, RecordVisitor } from '../ports.js';
import { Rebuild, type RebuildOptions } from '../rebuild.js';
import { encodeRevisionKey, revisionKeyMain, revisionKeySub } from '../revision.js';
import type { StateMachine } from '../state-machine.js';

export class MemoryStore implements RecordStore {
  meta: ShardMeta = INITIAL_META;
  readonly records = new Map<string, Uint8Array>();
  #view = new Uint8Array(0);

  /** A copy of the current state. */
  fork(): MemoryStore {
    const copy = new MemoryStore();
    copy.meta = this.meta;
    for (const [key, record] of this.records) copy.records.set(key, record);
    return copy;
  }

  commit(batch: FlushBatch): void {
    for (const { key, record } of batch.records()) this.records.set(hex(key), record.slice());
    for (const key of batch.deletes) this.records.delete(hex(key));
    this.meta = decodeMeta(batch.meta);
  }

  get(main: number, sub: number): Uint8Array | undefined {
    const record = this.records.get(hex(encodeRevisionKey(main, sub)));
    return record === undefined ? undefined : this.#show(record);
  }

  scan(main: number, sub: number, visit: RecordVisitor): void {
    const from = hex(encodeRevisionKey(main, sub));
    for (const key of [...this.records.keys()].sort()) {
      if (key < from) continue;
      const revision = Buffer.from(key, 'hex');
      if (
        !visit(
          revisionKeyMain(revision),
          revisionKeySub(revision),
          this.#show(this.records.get(key) ?? new Uint8Array(0)),
        )
      )
        return;
    }
  }

  /** Starts a state machine from the committed data. */
  open(options: RebuildOptions = {}): StateMachine {
    const rebuild = new Rebuild({ store: this }, this.meta, options);
    this.scan(0, 0, (main, sub, record) => {
      rebuild.add(main, sub, record);
      return true;
    });
    return rebuild.finish();
  }

  /** A view that the next call overwrites. */
  #show(record: Uint8Array): Uint8Array {
    this.#view.fill(0xee);
    this.#view = new Uint8Array(record);
    return this.#view;
  }
}

function hex(key: Uint8Array): string {
  return Buffer.from(key).toString('hex');
}
