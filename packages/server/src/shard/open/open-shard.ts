/**
 * Opens one shard from disk: its store, the state machine rebuilt from it, and the valid part of the WAL. Of that, only
 * entries that the store lacks are read into memory.
 */
import { assert } from '@kvorum/core/base/assert.js';
import type { StateMachine, StateMachineOptions } from '@kvorum/core/kv/state-machine.js';
import { ENTRY_OVERHEAD_BYTES, type Entry } from '@kvorum/core/raft/entry.js';
import type { ConfState } from '@kvorum/core/raft/snapshot.js';
import type { DamagedValueError } from '@kvorum/core/kv/errors.js';
import type { Clock } from '../../env/env.js';
import type { RevisionStore } from '../../storage/revision-store.js';
import { type EntryOutlines, NO_OUTLINES } from '../../storage/wal/wal.js';
import { decodeConfState, encodeConfState } from '../configuration/conf-state-codec.js';
import { LogWindow } from '../log/log-window.js';
import type { NodeLog } from '../log/node-log.js';
import { type RecoveredReplicaLog, reconcile } from './reconcile.js';
import { rebuildMachine, type StoreReading } from './rebuild-machine.js';
import { noteDamagedValue } from '../state-comparison/corruption-guard.js';

const READ_BYTES = 1024 * 1024;

/** What the WAL has of a shard. */
export interface RecoveredShardLog extends RecoveredReplicaLog, EntryOutlines {
  /** Encoded; empty if the WAL never had one. */
  readonly confState: Uint8Array;
}

export interface OpenShardOptions extends StoreReading {
  readonly shard: number;
  readonly machine: StateMachineOptions;
  readonly logWindowBytes: number;
  /** The state of the store, if it is in memory already. */
  readonly built?: StateMachine | undefined;
  /** Damaged values are left to the replica (`corruption-guard.ts`). */
  readonly mayKeepDamage?: boolean;
}

/** An open shard: the starting point of its replica. */
export interface OpenedShard {
  readonly machine: StateMachine;
  readonly log: LogWindow;
  readonly hardState: { readonly term: number; readonly vote: number; readonly commit: number };
  readonly confState: ConfState;
  /** The index since which that is in effect, or the log start if it is older. */
  readonly confStateIndex: number;
  /** True if the WAL must be given log start and hard state before the replica takes part. */
  readonly mustRepairWal: boolean;
  readonly damagedValues?: readonly DamagedValueError[];
}

/** Log and store contradict each other in a way that no crash explains: the replica must not take part. */
export class ShardDamagedError extends Error {
  override readonly name = 'ShardDamagedError';
  readonly code = 'SHARD_DAMAGED';
  readonly shard: number;

  constructor(shard: number, reason: string) {
    super(`the data of shard ${shard} is damaged: ${reason}`);
    this.shard = shard;
  }
}

/**
 * The membership is taken from the store; before its first flush from the WAL; and for a new shard from the
 * configuration.
 *
 * @param recovered undefined for a shard that the WAL does not know
 * @param firstConfState the membership of a new shard
 */
export async function openShard(
  deps: { readonly clock: Clock; readonly store: RevisionStore; readonly nodeLog: Pick<NodeLog, 'readEntries'> },
  options: OpenShardOptions,
  recovered: RecoveredShardLog | undefined,
  firstConfState: ConfState,
): Promise<OpenedShard> {
  const log = recovered ?? newLog;
  const knownConfState = log.confState.length > 0 ? log.confState : encodeConfState(firstConfState);
  const damagedValues: DamagedValueError[] = [];
  const onDamagedValue = (found: DamagedValueError) => void noteDamagedValue(damagedValues, found);
  const machine =
    options.built ??
    (await rebuildMachine(deps.store, deps.clock, { ...options.machine, onDamagedValue }, knownConfState, options));
  const start = reconcile(log, { index: machine.appliedIndex, term: machine.appliedTerm });
  if (start.kind === 'damaged') throw new ShardDamagedError(options.shard, start.reason);
  const confState = decodeConfState(machine.meta.confState);
  const [damaged] = damagedValues;
  if (damaged !== undefined && options.mayKeepDamage !== true)
    throw new ShardDamagedError(options.shard, damaged.message);
  const hardState = { term: start.term, vote: start.vote, commit: start.commit };
  const { logStart, lastIndex } = start;
  const { terms, dataBytes, confChanges } = start.mustRepairWal ? NO_OUTLINES : log;
  const heldCount = countNewest(dataBytes, lastIndex - machine.appliedIndex, options.logWindowBytes);
  const entries = await readAll(deps.nodeLog, options.shard, lastIndex + 1 - heldCount, lastIndex + 1);
  const onDisk = { count: terms.length - heldCount, terms, dataBytes };
  return {
    machine,
    damagedValues,
    log: new LogWindow({ hardState, confState, logStart, onDisk, entries }, { windowBytes: options.logWindowBytes }),
    hardState,
    confState,
    confStateIndex: confChanges.findLast((index) => index <= machine.appliedIndex) ?? logStart.index,
    mustRepairWal: start.mustRepairWal || recovered === undefined,
  };
}

/** How many of the last `countMax` entries fit into `bytesMax`. */
function countNewest(dataBytes: ArrayLike<number>, countMax: number, bytesMax: number): number {
  let bytes = 0;
  for (let count = 0; count < countMax; count += 1) {
    bytes += (dataBytes[dataBytes.length - 1 - count] ?? 0) + ENTRY_OVERHEAD_BYTES;
    if (bytes > bytesMax) return count;
  }
  return countMax;
}

/** The entries from `lo` to before `hi`, of a shard that is not open. */
export async function readAll(
  nodeLog: Pick<NodeLog, 'readEntries'>,
  shard: number,
  lo: number,
  hi: number,
): Promise<Entry[]> {
  const entries: Entry[] = [];
  while (lo + entries.length < hi) {
    const run = await nodeLog.readEntries(shard, lo + entries.length, hi, READ_BYTES);
    assert(run.length > 0, 'nothing replaces the entries of a shard that is not open');
    for (const entry of run) entries.push(entry);
  }
  return entries;
}

const newLog: RecoveredShardLog = {
  ...NO_OUTLINES,
  term: 0,
  vote: 0,
  commit: 0,
  logStart: { index: 0, term: 0 },
  confState: new Uint8Array(0),
};
