/** Formats a recovery plan. */
import type { RecoveryPlan } from '@kvorum/server';
import { formatTable } from '../output.js';

const header = ['KEYSPACE', 'LAST ENTRY', 'TERM', 'COMMITTED', 'IN STORE', 'REVISION', 'KEYS', 'VOTERS', 'LEARNERS'];

/** First the content of each directory, then what to do. */
export function formatPlan({
  directories,
  unreadable,
  words,
  best,
  sources,
  hasQuorum,
}: RecoveryPlan): readonly string[] {
  const lines: string[] = [];
  for (const { path, nodeId, clusterId, epoch, shards, lostShards, logProblem } of directories) {
    lines.push(`${path}: node ${nodeId} of cluster ${clusterId}${epoch > 1 ? ', recovered before' : ''}`);
    const rows = shards.map((shard) => [
      shard.keyspace,
      ...[shard.lastIndex, shard.lastTerm, shard.commitIndex, shard.flushedIndex, shard.revision, shard.keys].map(
        String,
      ),
      listOf([...new Set([...shard.voters, ...shard.votersOutgoing])]),
      listOf(shard.learners),
    ]);
    if (rows.length > 0) lines.push(...formatTable(header, rows).map((line) => `  ${line}`));
    if (logProblem !== undefined) lines.push(`  Some data is missing here, because ${logProblem}`);
    for (const { keyspace, problems } of shards)
      lines.push(...problems.map((problem) => `  keyspace "${keyspace}": ${problem}`));
    for (const { keyspace, problem } of lostShards) lines.push(`  keyspace "${keyspace}" cannot be used: ${problem}`);
    lines.push('');
  }
  for (const { path, problem } of unreadable) lines.push(`${path} cannot be used: ${problem}`, '');
  lines.push(...words);
  if (best !== undefined && !hasQuorum) {
    const others = new Set(sources.map(({ path }) => path).filter((path) => path !== best));
    const flags = [best, ...others].map((path) => ` --data-dir ${path}`).join('');
    lines.push('', `To recover: kvorum recover --apply${flags}`);
  }
  return lines;
}

function listOf(ids: readonly number[]): string {
  return ids.length === 0 ? '-' : ids.join(',');
}
