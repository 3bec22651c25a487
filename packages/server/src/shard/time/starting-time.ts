/**
 * The time from which a new leader continues, given what the voters know. Pure.
 *
 * A voter that kept running has counted the time by its monotonic clock, so wall clocks decide nothing. After a cold
 * start, each voter only has its wall clock, and the smallest time in a majority counts. Voters report key times, not
 * how long they were stopped: so no time counts twice, however often this is repeated, and whoever stopped first.
 */
import type { ShardTimes } from '@kvorum/core/kv/read-types.js';
import { type JointConfig, jointCommittedIndex, jointVoteResult, jointVoters } from '@kvorum/core/raft/quorum/joint.js';
import type { KnownTime } from '../../transport/time-codec.js';
import { shardMsOf } from './shard-clock.js';

export interface StartingFacts {
  readonly voters: JointConfig;
  /** By voter, the leader included; all of the same moment. */
  readonly reports: ReadonlyMap<number, KnownTime>;
  /** The times of the last entry that has commands, and its term or a later one. */
  readonly logged: ShardTimes & { readonly term: number };
  /** How much older than that entry a voter's last news may be. */
  readonly graceMs: number;
  /** Whether voters that have not answered had their chance. One of them may have kept running. */
  readonly hasWaited: boolean;
}

/** Undefined: more answers are needed. */
export function startingTime(facts: StartingFacts): ShardTimes | undefined {
  const { voters, reports, logged, graceMs, hasWaited } = facts;
  const running = [...reports.values()].filter(({ term }) => term > 0);
  const [newest] = running.sort((a, b) => b.term - a.term || b.heardMs - a.heardMs || b.keyMs - a.keyMs);
  if (newest !== undefined && newest.term >= logged.term && newest.heardMs + graceMs >= logged.keyMs)
    return notBefore(logged, shardMsOf(newest, newest.keyMs), newest.keyMs);
  const hasQuorum = jointVoteResult(voters, { vote: (id) => (reports.has(id) ? true : undefined) }) === 'won';
  if (!hasQuorum || !(hasWaited || jointVoters(voters).every((id) => reports.has(id)))) return undefined;
  const agreedMs = jointCommittedIndex(voters, { ackedIndex: (id) => reports.get(id)?.keyMs });
  // A voter that was cut off before the last entries may be ahead of the leader that wrote them: it is only a bound.
  return notBefore(logged, logged.shardMs, Math.min(agreedMs, newest?.keyMs ?? agreedMs));
}

/** Neither time goes back, and key time keeps its lead. */
function notBefore(logged: ShardTimes, wantedShardMs: number, keyMs: number): ShardTimes {
  const shardMs = Math.max(wantedShardMs, logged.shardMs);
  return { shardMs, keyMs: Math.max(keyMs, shardMs + logged.keyMs - logged.shardMs) };
}
