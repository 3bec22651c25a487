/**
 * The rows of the registry in the system shard: reads all of them at one revision, and writes a row only if its key has
 * not changed since. Does not interpret them.
 */
import { EMPTY_BYTES } from '@kvorum/core/base/bytes.js';
import { encodeCompact, encodePut } from '@kvorum/core/kv/command.js';
import { CorruptError } from '@kvorum/core/kv/errors.js';
import { FEATURE_LEVEL_MIN } from '@kvorum/core/kv/feature-level.js';
import type { KeyRange, Row } from '@kvorum/core/kv/read-types.js';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import { type CommandResult, definite, type FailureReason } from '../shard/outcome.js';
import type { ShardAccess } from '../shard/shard-requests.js';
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

/** The rows of users and rights (`rights/rows.ts`) share the shard, but are no part of the registry. */
export const RIGHTS_PREFIX = 'rights/';

const utf8 = new TextEncoder();
const text = new TextDecoder();

export const RIGHTS_RANGE = { start: utf8.encode(RIGHTS_PREFIX), end: utf8.encode('rights0') };

/** One per node. */
export class RegistryShard {
  readonly #shard: ShardAccess;
  #last: { readonly machine: StateMachine; readonly revision: number; readonly built: BuiltRegistry } | undefined;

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
   * What this replica has applied, or why it cannot be read now. Returns the same object until the registry is written to.
   */
  look(): BuiltRegistry | FailureReason {
    const machine = this.#shard.machine();
    if (typeof machine === 'string') return machine;
    const last = this.#last;
    if (last?.machine === machine && last.revision === machine.currentRevision) return last.built;
    try {
      const earlier = last?.machine === machine ? last : undefined;
      const isSame = earlier && keysChangedSince(machine, earlier.revision)?.every(isOfRights);
      const built = earlier && isSame ? earlier.built : registryIn(machine, earlier?.built.registry);
      this.#last = { machine, revision: machine.currentRevision, built };
      return built;
    } catch (error) {
      if (!(error instanceof CorruptError)) throw error;
      this.#shard.foundCorrupt(error);
      return 'corrupt';
    }
  }

  /** @param write one row, or an encoded transaction */
  put(write: RowWrite | Uint8Array, timeoutMs: number): Promise<CommandResult> {
    const machine = this.#shard.machine();
    // A new shard's first leader raises the level at once. Until then, it takes no transactions and writes no checksums.
    if (typeof machine !== 'string' && machine.featureLevel === FEATURE_LEVEL_MIN)
      return Promise.resolve(definite('noLeader'));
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
  const below = rowsIn(machine, { start: EMPTY_BYTES, end: RIGHTS_RANGE.start });
  const above = rowsIn(machine, { start: RIGHTS_RANGE.end, end: undefined });
  return buildRegistry([...below, ...above], machine.currentRevision, earlier);
}

/** The command for a write. */
export function encodeRowWrite({ key, row, modRevision }: RowWrite): Uint8Array {
  return encodePut(utf8.encode(key), encodeRow(row), { ifModRevision: modRevision });
}

/** The keys that were written or deleted after `revision`; undefined if compaction has removed that. @throws CorruptError */
export function keysChangedSince(machine: StateMachine, revision: number): readonly string[] | undefined {
  if (revision < machine.compactRevision) return undefined;
  const keys = new Set<string>();
  const until = { main: machine.currentRevision + 1, sub: 0 };
  for (let from = { main: revision + 1, sub: 0 }; from.main < until.main;) {
    from = machine.history({ from, until }, ({ key }) => {
      keys.add(text.decode(key));
      return true;
    });
  }
  return [...keys];
}

function isOfRights(key: string): boolean {
  return key.startsWith(RIGHTS_PREFIX);
}

/** @throws CorruptError */
export function rowsIn(machine: StateMachine, range: KeyRange): StoredRow[] {
  const found: StoredRow[] = [];
  for (let start: Uint8Array | undefined = range.start; start !== undefined;) {
    const slice = machine.range({ start, end: range.end });
    found.push(...slice.rows.map(copyOf));
    start = slice.nextKey;
  }
  return found;
}

/** Rows are only valid until the next call. */
function copyOf({ key, value, createRevision, modRevision }: Row): StoredRow {
  return { key: text.decode(key), value: value.slice(), createRevision, modRevision };
}
