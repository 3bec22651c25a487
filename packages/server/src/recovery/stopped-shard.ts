/**
 * One shard of a stopped node: the content of its store, and the entries of its log beyond that.
 *
 * Entries that the node did not know to be committed count like all others, because a leader may have acknowledged them
 * before this node heard of it.
 */
import { BATCH_COMMANDS_MAX, buildBatch } from '@kvorum/core/kv/entry-codec.js';
import type { RebuildOptions } from '@kvorum/core/kv/rebuild.js';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import type { Entry } from '@kvorum/core/raft/entry.js';
import type { ConfState } from '@kvorum/core/raft/snapshot.js';
import type { Clock } from '../env/env.js';
import { rebuildMachine } from '../shard/open/rebuild-machine.js';
import type { RevisionStore } from '../storage/revision-store.js';
import type { LogPosition, LoadedShard } from '../storage/wal/wal.js';
import { missingEntries } from '../storage/wal/wal-errors.js';
import { MembershipReplay } from './membership-replay.js';

/** The entries of a log that follow the store's content. */
export interface Tail {
  readonly entries: readonly Entry[];
  /** Why other entries of the log cannot be used. */
  readonly problem: string | undefined;
}

/** Pure. @param applied the position of the store */
export function tailBehind({ logStart, entries, hardState }: LoadedShard, applied: LogPosition): Tail {
  if (logStart.index > applied.index) {
    return unusable(`${missingEntries(applied.index + 1, logStart.index)}: the store ends before the log begins`);
  }
  const known = applied.index === logStart.index ? logStart : entries.find(({ index }) => index === applied.index);
  if (known?.term !== applied.term) {
    // The node was killed after it installed a snapshot, but before the log recorded that: the store is all there is.
    if (hardState.commit <= applied.index) return { entries: [], problem: undefined };
    return unusable(`the log and the store disagree about entry ${applied.index}`);
  }
  const tail = entries.filter(({ index }) => index > applied.index);
  const gap = tail.findIndex(({ index }, at) => index !== applied.index + 1 + at);
  if (gap >= 0)
    return { entries: tail.slice(0, gap), problem: missingEntries(applied.index + 1 + gap, applied.index + 1 + gap) };
  const lastIndex = applied.index + tail.length;
  if (hardState.commit <= lastIndex) return { entries: tail, problem: undefined };
  return { entries: tail, problem: `${missingEntries(lastIndex + 1, hardState.commit)}: the end of the log is lost` };
}

function unusable(problem: string): Tail {
  return { entries: [], problem };
}

/** A shard with its whole log applied. */
export interface ReplayedShard {
  readonly machine: StateMachine;
  readonly membership: MembershipReplay;
  /** Earlier configurations whose changes were not known to be committed. */
  readonly earlier: readonly ConfState[];
  /** The position of the store before. */
  readonly flushed: LogPosition;
  readonly tail: Tail;
}

/**
 * Applies the entries of `log` that `store` does not have.
 *
 * @param makeRoom called when the machine's ring is full, to flush it
 * @throws KvError if store or log contradict themselves, or are newer than this version
 */
export async function replayShard(
  clock: Clock,
  store: RevisionStore,
  log: LoadedShard,
  options: RebuildOptions,
  makeRoom: (machine: StateMachine) => Promise<void>,
): Promise<ReplayedShard> {
  const machine = await rebuildMachine(store, clock, options, log.confState);
  const flushed = { index: machine.appliedIndex, term: machine.appliedTerm };
  const tail = tailBehind(log, flushed);
  const membership = new MembershipReplay(machine.meta.confState);
  const earlier: ConfState[] = [];
  for (const entry of tail.entries) {
    if (entry.type === 'normal') applyWhole(machine, entry);
    else {
      if (entry.index > log.hardState.commit) earlier.push(membership.confState);
      machine.applyConfChange(entry.data, entry.index, entry.term, membership.change(entry));
    }
    if (machine.isFull) await makeRoom(machine);
  }
  return { machine, membership, earlier, flushed, tail };
}

/** Applies commands that are in no log. */
export function applyCommands(clock: Clock, machine: StateMachine, commands: readonly Uint8Array[]): void {
  const header = { shardTimeMs: machine.shardTimeMs, wallClockMs: Math.floor(clock.wallMs()) };
  for (let at = 0; at < commands.length; at += BATCH_COMMANDS_MAX) {
    const data = buildBatch(header, commands.slice(at, at + BATCH_COMMANDS_MAX));
    applyWhole(machine, { data, index: machine.appliedIndex + 1, term: machine.appliedTerm });
  }
}

/** Applies an entry with all its slices. */
function applyWhole(machine: StateMachine, { data, index, term }: Pick<Entry, 'data' | 'index' | 'term'>): void {
  let result = machine.apply(data, index, term);
  while (result.status === 'more') result = machine.applyMore();
}
