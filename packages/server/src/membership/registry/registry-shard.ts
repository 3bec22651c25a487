/**
 * The rows of the registry in the system shard: reads all of them at one revision, and writes a row only if its key has
 * not changed since. Does not interpret them.
 */
import { EMPTY_BYTES } from '@kvorum/core/base/bytes.js';
import { encodeCompact, encodePut } from '@kvorum/core/kv/command.js';
import { CorruptError } from '@kvorum/core/kv/errors.js';
import type { Row } from '@kvorum/core/kv/read-types.js';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import type { CommandResult, FailureReason } from '../../shard/outcome.js';
import type { ShardAccess } from '../../shard/shard-requests.js';
import { type BuiltRegistry, buildRegistry, type StoredRow } from './build-registry.js';
import type { Registry } from './registry.js';
import { encodeRow } from './row-codec.js';

/** Writes a row if its key still has `modRevision`; 0: if it does not exist. */
export interface RowWrite {
  readonly key: string;
  readonly row: object;
  readonly modRevision: number;
}

/** Each move of a replica adds a few revisions. */
export const REVISIONS_MAX = 2_000;

const utf8 = new TextEncoder();
const text = new TextDecoder();

/** One per node. */
export class RegistryShard {
  readonly #shard: ShardAccess;
  #last: { readonly machine: StateMachine; readonly built: BuiltRegistry } | undefined;

  constructor(shard: ShardAccess) {
    this.#shard = shard;
  }

  /** Resolves when this replica has every write acknowledged before the call, or with the failure. */
  barrier(timeoutMs: number): Promise<FailureReason | undefined> {
    return new Promise((resolve) => {
      this.#shard.readBarrier(timeoutMs, (failure) => resolve(failure?.reason), false);
    });
  }

  /**
   * What this replica has applied, or why it cannot be read now. Returns the same object until the shard is written to.
   */
  look(): BuiltRegistry | FailureReason {
    const machine = this.#shard.machine();
    if (typeof machine === 'string') return machine;
    const last = this.#last;
    if (last?.machine === machine && last.built.registry.revision === machine.currentRevision) return last.built;
    try {
      const built = registryIn(machine, last?.machine === machine ? last.built.registry : undefined);
      this.#last = { machine, built };
      return built;
    } catch (error) {
      if (!(error instanceof CorruptError)) throw error;
      this.#shard.foundCorrupt(error);
      return 'corrupt';
    }
  }

  /** @param write one row, or an encoded transaction */
  put(write: RowWrite | Uint8Array, timeoutMs: number): Promise<CommandResult> {
    const command = write instanceof Uint8Array ? write : encodeRowWrite(write);
    return new Promise((resolve) => this.#shard.propose(command, timeoutMs, resolve));
  }

  /** Deletes old versions of the rows if there are many. Nothing reads them. */
  async compact(timeoutMs: number): Promise<void> {
    const machine = this.#shard.machine();
    if (typeof machine === 'string' || machine.currentRevision - machine.compactRevision < REVISIONS_MAX) return;
    // After a failure, the next call tries again.
    await this.put(encodeCompact(machine.currentRevision), timeoutMs);
  }

  onChange(listener: () => void): () => void {
    return this.#shard.onChange(listener);
  }
}

/** The registry in the state of a system shard. @throws CorruptError */
export function registryIn(machine: StateMachine, earlier?: Registry): BuiltRegistry {
  return buildRegistry(rowsOf(machine), machine.currentRevision, earlier);
}

/** The command for a write. */
export function encodeRowWrite({ key, row, modRevision }: RowWrite): Uint8Array {
  return encodePut(utf8.encode(key), encodeRow(row), { ifModRevision: modRevision });
}

function rowsOf(machine: StateMachine): StoredRow[] {
  const found: StoredRow[] = [];
  for (let start: Uint8Array | undefined = EMPTY_BYTES; start !== undefined; ) {
    const slice = machine.range({ start, end: undefined });
    found.push(...slice.rows.map(copyOf));
    start = slice.nextKey;
  }
  return found;
}

/** Rows are only valid until the next call. */
function copyOf({ key, value, createRevision, modRevision }: Row): StoredRow {
  return { key: text.decode(key), value: value.slice(), createRevision, modRevision };
}
