/** Damaged values in the copy that a recovery reads. Neither a backup nor a snapshot for another node can hold one. */
import { encodeCompact, encodeDelete } from '@kvorum/core/kv/command.js';
import { DamagedValueError } from '@kvorum/core/kv/errors.js';
import { KeyValueReader } from '@kvorum/core/kv/key-value.js';
import { RECORD_HEADER_BYTES } from '@kvorum/core/kv/record.js';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import type { Clock } from '../env/env.js';
import { mayKeepDamage } from '../registry/placement.js';
import type { RevisionStore } from '../storage/revision-store.js';
import type { StoppedShard } from './stopped-node.js';
import { applyCommands, type ReplayedShard, replayShard } from './stopped-shard.js';

export interface ShardInMemory extends ReplayedShard {
  /** Also if only old versions are damaged. */
  readonly hasDamagedValues: boolean;
  /** The keys whose present value is damaged. */
  readonly damagedKeys: readonly Uint8Array[];
}

/** Changes nothing on disk. Throws like {@link replayShard}. */
export async function replayInMemory(
  clock: Clock,
  { store, log }: StoppedShard,
  shard: number,
): Promise<ShardInMemory> {
  const found: DamagedValueError[] = [];
  const onDamagedValue = mayKeepDamage(shard) ? (error: DamagedValueError) => void found.push(error) : undefined;
  const options = { ringBytesMax: Number.MAX_SAFE_INTEGER, onDamagedValue };
  const replayed = await replayShard(clock, store, log, options, () => Promise.resolve());
  return {
    ...replayed,
    hasDamagedValues: found.length > 0,
    damagedKeys: damagedKeysOf(replayed.machine, store, found),
  };
}

/** The keys whose present value is among `found`. */
export function damagedKeysOf(
  machine: StateMachine,
  store: RevisionStore,
  found: readonly DamagedValueError[],
): readonly Uint8Array[] {
  const fields = new KeyValueReader();
  return found.flatMap(({ main, sub }) => {
    const record = store.get(main, sub);
    if (record === undefined || !fields.read(record, RECORD_HEADER_BYTES, record.length)) return [];
    const key = Uint8Array.from(record.subarray(fields.keyStart, fields.keyEnd));
    return damagedRevisionOf(machine, key) === main ? [key] : [];
  });
}

/** For people. */
export function keyNames(keys: readonly Uint8Array[]): string {
  return keys.map((key) => JSON.stringify(Buffer.from(key).toString())).join(', ');
}

/** Deletes the damaged keys, and all old versions. */
export function dropDamagedValues(clock: Clock, { machine, hasDamagedValues, damagedKeys }: ShardInMemory): void {
  if (!hasDamagedValues) return;
  const deletes = damagedKeys.map((key) => encodeDelete(key));
  applyCommands(clock, machine, deletes);
  applyCommands(clock, machine, [encodeCompact(machine.currentRevision)]);
  while (machine.compactSlice());
}

function damagedRevisionOf(machine: StateMachine, key: Uint8Array): number | undefined {
  try {
    machine.get(key);
    return undefined;
  } catch (error) {
    if (error instanceof DamagedValueError) return error.main;
    throw error;
  }
}
