/** What `kvorum recover` prints. Its commands can be typed as they are. */
import { isKeptFolder } from '@kvorum/server/internal/storage/directory/kept-data.js';
import type { RecoveredNode, RecoveryPlan } from '@kvorum/server';
import { counted } from '@kvorum/server/internal/cluster/health/words.js';
import { ALL_SLOTS, areSameSlots, type Slots, slotsText } from '@kvorum/server/internal/storage/slot-ranges.js';
import { shellWord } from '@kvorum/server/options/shell-word.js';
import { keyspaceRestoreLines, MISSING_SLOTS_ADVICE, missingSlotsLine } from '../backup/backup-report.js';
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
      nameOf(shard),
      ...[shard.lastIndex, shard.lastTerm, shard.commitIndex, shard.flushedIndex, shard.revision, shard.keys].map(
        String,
      ),
      listOf([...new Set([...shard.voters, ...shard.votersOutgoing])]),
      listOf(shard.learners),
    ]);
    if (rows.length > 0) lines.push(...formatTable(header, rows).map((line) => `  ${line}`));
    if (logProblem !== undefined) lines.push(`  Some data is missing here, because ${logProblem}`);
    for (const shard of shards)
      lines.push(...shard.problems.map((problem) => `  keyspace "${nameOf(shard)}": ${problem}`));
    for (const lost of lostShards) lines.push(`  keyspace "${nameOf(lost)}" cannot be used: ${lost.problem}`);
    if (shards.some(({ keyspace }) => keyspace === ''))
      lines.push('  Nothing names the keyspace of a shard here, so it is not recovered. Its files are kept.');
    lines.push('');
  }
  for (const { path, problem } of unreadable) lines.push(`${path} cannot be used: ${problem}`, '');
  lines.push(...words);
  if (best !== undefined && !hasQuorum) {
    lines.push(...keyspaceLines(plan.keyspaces, commandName));
    const copies = [...sources, ...plan.keyspaces.flatMap(({ copy }) => copy ?? [])];
    const others = new Set(copies.map(({ path }) => path).filter((path) => path !== best));
    const flags = dataDirFlags([best, ...others]);
    const isCorrupt = sources.some(({ shard, path }) =>
      directories.some((one) => one.path === path && one.shards.some((copy) => copy.shard === shard && copy.isCorrupt)),
    );
    const corruptShards = plan.keyspaces.filter((one) => one.isCorrupt);
    const corrupt = isCorrupt || corruptShards.some(({ copy }) => copy !== undefined) ? ' --accept-corrupt' : '';
    if (corruptShards.some(({ copy }) => copy === undefined))
      lines.push('', 'This plan leaves out damaged or corrupt shards. To take them, plan again with --accept-corrupt.');
    lines.push('', `To recover: ${commandName} recover --apply ${flags}${corrupt}`);
  }
  return lines;
}

/** What was done, then how to start the nodes. */
export function formatRecovered(recovered: RecoveredNode, commandName: string, bump?: number): readonly string[] {
  const { nodeId, dataDir, revision, keys, oldData, wasRecovered, join } = recovered;
  const done = wasRecovered ? 'ok, this directory was already recovered, so nothing was changed' : 'ok';
  const held = keys === 1 ? '1 key' : `${keys} keys`;
  const flags = Object.entries(recovered.addresses).flatMap(([option, address]) =>
    settingNames.flatMap((name) => (name === option ? `${describeSetting(name).flag} ${shellWord(address)}` : [])),
  );
  const addresses =
    join === undefined ? 'Add the addresses that it had, and' : 'These are the addresses that it had. Add';
  return [
    `${done}: the recovered cluster begins with node ${nodeId}, which has ${held} at revision ${revision} in the keyspace "default"`,
    ...(oldData === undefined ? [] : [`The old data is in ${oldData}.`]),
    '',
    'Start this node first:',
    `  ${[commandName, 'serve', dataDirFlags([dataDir]), ...flags].join(' ')}`,
    `${addresses} its other options, such as those for certificates, but not --peers.`,
    'Then start the other nodes as usual, but in place of --peers, --bootstrap, --bootstrap-expect and --join, with:',
    `  --join ${join === undefined ? 'HOST-OF-THIS-NODE' : shellWord(join)}`,
    'They join as new nodes; their old data is kept, but not used. Give an empty data directory to each node that had lost its data or is refused.',
    ...loadLines(recovered, commandName, bump),
  ];
}

/** What `--save` has written. */
export function formatSaved(
  saved: Pick<RecoveryPlan, 'keyspaces' | 'directories' | 'unreadable'> & { readonly isKept?: boolean },
  file: string,
): readonly string[] {
  const { keyspaces, directories, unreadable } = saved;
  const found = keyspaces.filter(({ copy }) => copy !== undefined);
  const lost = directories.flatMap(({ path, lostShards }) => lostShards.map((one) => ({ ...one, path })));
  return [
    found.length === 0
      ? 'ok, nothing to save: no keyspace but default has a usable copy here'
      : `ok, ${file}: ${counted(new Set(found.map(({ name }) => name)).size, 'keyspace')}, verified`,
    ...(found.length === 0 ? [] : copyTable(found)),
    ...directories.flatMap(({ path, logProblem }) =>
      logProblem === undefined ? [] : `Some data is missing in ${path}, because ${logProblem}`,
    ),
    ...found.flatMap((one) => one.copy?.problems.map((problem) => `The keyspace ${shardName(one)}: ${problem}`) ?? []),
    ...keyspaces.flatMap((one) =>
      one.copy === undefined && one.isCorrupt ? `The keyspace ${shardName(one)} is missing: ${one.problem}.` : [],
    ),
    ...lost.map((one) => `The keyspace ${nameOf(one)} in ${one.path} cannot be used: ${one.problem}`),
    ...unreadable.map(({ path, problem }) => `${path} cannot be used: ${problem}`),
    ...directories.flatMap(({ path }) =>
      saved.isKept !== true && isKeptFolder(path)
        ? `${path} was set aside, and may have writes that are not saved. To get them: kvorum recover --save FILE --data-dir ${shellWord(path)}`
        : [],
    ),
    ...(found.length === 0 ? [] : saved.isKept === true ? keptLines(keyspaces, file) : survivorLines(file)),
  ];
}

function survivorLines(file: string): readonly string[] {
  return [
    '',
    'Copy this file to the recovered node. When you load the keyspaces there with kvorum keyspace restore, add:',
    `  --with ${shellWord(file)}`,
    'Each shard then comes from the file with its newest copy. If the recovery wrote no recovered.backup, load this file in its place.',
    `If the cluster has kept its majority, type this instead: kvorum recover --keyspace NAME --from ${shellWord(file)}`,
  ];
}

function keptLines(keyspaces: RecoveryPlan['keyspaces'], file: string): readonly string[] {
  const names = [...new Set(keyspaces.flatMap(({ name, copy }) => (copy === undefined ? [] : name)))];
  const isPartial = (name: string): boolean => keyspaces.some((one) => one.name === name && one.copy === undefined);
  return [
    '',
    'Load each keyspace into the running cluster, beside its original:',
    ...names.map(
      (name) => `  kvorum keyspace restore ${shellWord(file)} ${name}${isPartial(name) ? ' --allow-missing' : ''}`,
    ),
    'Compare the two, and write again what is missing. This copies the keys that the original lacks, also those that were deleted since:',
    '  kvorum export --keyspace kept-NAME | kvorum import - --keyspace NAME --skip-existing',
    'Then drop the keyspaces kept-NAME, and delete the folder.',
  ];
}

function keyspaceLines(keyspaces: RecoveryPlan['keyspaces'], commandName: string): readonly string[] {
  const found = keyspaces.filter(({ copy }) => copy !== undefined);
  const lines =
    found.length === 0
      ? []
      : ['', 'These keyspaces go to a backup file, which you load when the cluster runs again:', ...copyTable(found)];
  for (const name of new Set(found.flatMap((one) => (one.isUnlisted ? one.name : []))))
    lines.push(`The list of keyspaces here is too old to have ${name}, but its data comes back.`);
  const without = keyspaces.filter(({ copy }) => copy === undefined);
  for (const { name, slots, problem } of without) {
    const what = isWhole(slots) ? 'will wait for a restore' : `will lack the ${slotsText([slots])}`;
    lines.push(`The keyspace ${name} ${what}: ${problem}.`);
  }
  if (without.some(({ slots }) => !isWhole(slots))) lines.push(MISSING_SLOTS_ADVICE);
  if (!keyspaces.some(({ otherNodes }) => otherNodes.length > 0)) return lines;
  return [
    ...lines,
    'If one of those other nodes survives, add its directory with --data-dir. If it is on another machine, type there:',
    saveLine(commandName),
  ];
}

function copyTable(keyspaces: RecoveryPlan['keyspaces']): readonly string[] {
  const rows = keyspaces.flatMap(({ name, slots, copy, otherNodes }) =>
    copy === undefined
      ? []
      : [
          [
            shardName({ name, slots }),
            areSameSlots(copy.slots ?? slots, slots) ? copy.path : `${copy.path}, before the split`,
            ...[copy.lastIndex, copy.lastTerm, copy.revision, copy.keys].map(String),
            listOf(otherNodes),
          ],
        ],
  );
  const columns = ['KEYSPACE', 'FROM', 'LAST ENTRY', 'TERM', 'REVISION', 'KEYS', 'ALSO ON NODES'];
  return formatTable(columns, rows).map((line) => `  ${line}`);
}

function loadLines(
  { saved, addresses, dataDir }: RecoveredNode,
  commandName: string,
  bump: number | undefined,
): readonly string[] {
  if (saved === undefined) return [];
  const { file, keyspaces, missing } = saved;
  const address = addresses.advertiseClientAddress ?? addresses.clientAddress;
  const rows = keyspaces.flatMap(({ name, shards }) =>
    shards.map(({ slots, lastIndex, lastTerm, revision }) => [
      shardName({ name, slots }),
      ...[lastIndex, lastTerm, revision].map(String),
    ]),
  );
  const partial = keyspaces.flatMap(missingSlotsLine);
  const held = [
    `These keyspaces are in ${file}:`,
    ...formatTable(['KEYSPACE', 'LAST ENTRY', 'TERM', 'REVISION'], rows).map((line) => `  ${line}`),
  ];
  const load = [
    'When all nodes run, load the keyspaces. Until then they refuse requests:',
    ...keyspaceRestoreLines({ commandName, file, bump, address }),
  ];
  const withoutCopy = `Without any copy, load a keyspace from a backup (${commandName} keyspace restore FILE NAME), or give it up (${commandName} keyspace drop NAME).`;
  return [
    '',
    ...(keyspaces.length === 0 ? [] : held),
    ...missing.map(({ name, problem }) => `The keyspace ${name} waits for a restore: ${problem}.`),
    ...partial,
    ...corruptLines(saved, dataDir, commandName),
    'A surviving node whose directory was not given may have a missing keyspace or shard, or a newer copy of one. Do not empty its directory. Before you load any keyspace, type this there, while that node is stopped:',
    saveLine(commandName),
    ...load,
    ...(partial.length === 0 ? [] : [MISSING_SLOTS_ADVICE]),
    ...(missing.length === 0 ? [] : [withoutCopy]),
  ];
}

/** A second `--apply` changes nothing, but the old data still has the shards that the first has left out. */
function corruptLines(saved: NonNullable<RecoveredNode['saved']>, dataDir: string, commandName: string): string[] {
  const gaps = [...saved.missing, ...saved.keyspaces.flatMap(({ missingSlots }) => missingSlots)];
  // The backup keeps only the text of the reason.
  if (!gaps.some(({ problem }) => problem.includes('--accept-corrupt'))) return [];
  return [
    'To take the damaged or corrupt shards after all, type this before you start the node, and add --with damaged.backup to keyspace restore. Add the other directories that you gave:',
    `  ${commandName} recover --save damaged.backup --accept-corrupt ${dataDirFlags([dataDir])}`,
  ];
}

function saveLine(commandName: string): string {
  return `  ${commandName} recover --save survivor.backup --data-dir DIRECTORY-OF-THAT-NODE`;
}

function nameOf(of: { readonly shard: number; readonly keyspace: string; readonly slots?: Slots }): string {
  return of.keyspace === '' ? `(shard ${of.shard})` : shardName({ name: of.keyspace, slots: of.slots ?? ALL_SLOTS });
}

function shardName({ name, slots }: { readonly name: string; readonly slots: Slots }): string {
  return isWhole(slots) ? name : `${name} (${slotsText([slots])})`;
}

function isWhole(slots: Slots): boolean {
  return areSameSlots(slots, ALL_SLOTS);
}

export function dataDirFlags(paths: readonly string[]): string {
  return paths.map((path) => `--data-dir ${shellWord(path)}`).join(' ');
}

function listOf(ids: readonly number[]): string {
  return ids.length === 0 ? '-' : ids.join(',');
}
