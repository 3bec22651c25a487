/** What `kvorum recover` prints. Its commands can be typed as they are. */
import type { RecoveredNode, RecoveryPlan } from '@kvorum/server';
import { shellWord } from '@kvorum/server/options/shell-word.js';
import { describeSetting, settingNames } from '../config/setting-rows.js';
import { formatTable } from '../output.js';

const header = ['KEYSPACE', 'LAST ENTRY', 'TERM', 'COMMITTED', 'IN STORE', 'REVISION', 'KEYS', 'VOTERS', 'LEARNERS'];

/** First the content of each directory, then what to do. */
export function formatPlan(plan: RecoveryPlan, commandName: string): readonly string[] {
  const { directories, unreadable, words, best, sources, hasQuorum } = plan;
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
    const flags = dataDirFlags([best, ...others]);
    const isCorrupt = sources.some(({ shard, path }) =>
      directories.some((one) => one.path === path && one.shards.some((copy) => copy.shard === shard && copy.isCorrupt)),
    );
    const corrupt = isCorrupt ? ' --accept-corrupt' : '';
    lines.push('', `To recover: ${commandName} recover --apply ${flags}${corrupt}`);
  }
  return lines;
}

/** What was done, then how to start the nodes. */
export function formatRecovered(recovered: RecoveredNode, commandName: string): readonly string[] {
  const { nodeId, dataDir, revision, keys, oldData, wasRecovered, join } = recovered;
  const done = wasRecovered ? 'ok, this directory was already recovered, so nothing was changed' : 'ok';
  const held = keys === 1 ? '1 key' : `${keys} keys`;
  const flags = Object.entries(recovered.addresses).flatMap(([option, address]) =>
    settingNames.flatMap((name) => (name === option ? `${describeSetting(name).flag} ${shellWord(address)}` : [])),
  );
  const addresses =
    join === undefined ? 'Add the addresses that it had, and' : 'These are the addresses that it had. Add';
  return [
    `${done}: the recovered cluster begins with node ${nodeId}, which has ${held} at revision ${revision}`,
    ...(oldData === undefined ? [] : [`The old data is in ${oldData}.`]),
    '',
    'Start this node first:',
    `  ${[commandName, 'serve', dataDirFlags([dataDir]), ...flags].join(' ')}`,
    `${addresses} its other options, such as those for certificates, but not --peers.`,
    'Then start the other nodes as usual, but in place of --peers, --bootstrap, --bootstrap-expect and --join, with:',
    `  --join ${join === undefined ? 'HOST-OF-THIS-NODE' : shellWord(join)}`,
    'They join as new nodes; their old data is kept, but not used. Give an empty data directory to each node that had lost its data or is refused.',
  ];
}

export function dataDirFlags(paths: readonly string[]): string {
  return paths.map((path) => `--data-dir ${shellWord(path)}`).join(' ');
}

function listOf(ids: readonly number[]): string {
  return ids.length === 0 ? '-' : ids.join(',');
}
