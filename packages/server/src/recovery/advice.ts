/**
 * Recommends the data directory to recover a cluster without a quorum from, and says what is lost or uncertain. Pure.
 */
import { isMajority } from '../shard/configuration/membership.js';
import { areRivals } from '../membership/epoch.js';
import { compareCopies } from './best-copy.js';
import type { DirectorySurvey, Keyspaces, ShardSurvey } from './survey.js';

/** The directory that one shard is taken from. */
export interface ShardSource {
  readonly shard: number;
  readonly path: string;
}

/** The recommendation. */
export interface Advice {
  /** A majority is here and intact: its nodes only have to be started. */
  readonly hasQuorum: boolean;
  /** The directory to recover from; undefined if none can be used. */
  readonly best: string | undefined;
  /** The best copy of each shard. */
  readonly sources: readonly ShardSource[];
  /** Human-readable. */
  readonly words: readonly string[];
}

export interface Found {
  readonly directory: DirectorySurvey;
  readonly survey: ShardSurvey;
}

/** @param keyspaces all that a cluster must have */
export function advise(surveys: readonly DirectorySurvey[], keyspaces: Keyspaces): Advice {
  const epoch = Math.max(...surveys.map((survey) => survey.epoch));
  const newest = surveys.filter((survey) => survey.epoch === epoch);
  const wiped = newest.filter((survey) => isWiped(survey, newest));
  const current = newest.filter((survey) => !wiped.includes(survey));
  const old = surveys.filter((survey) => survey.epoch !== epoch);
  const furthest = [...keyspaces.keys()].flatMap((shard) => furthestOf(current, shard) ?? []);
  const best = [...current]
    .filter(({ shards }) => shards.length > 0)
    .sort((a, b) => rank(b, furthest) - rank(a, furthest))[0];
  const obsolete = old.map(({ path, epoch: of }) =>
    areRivals(of, epoch)
      ? `${path} comes from a separate run of kvorum recover, which created another cluster: do not give it to --apply. Writes to that cluster are not part of this recovery. If that cluster is in use, join it instead of recovering again.`
      : `${path} has data from before an earlier recovery: do not give it to --apply.`,
  );
  for (const { path, nodeId } of wiped)
    obsolete.push(`${path} is not the directory that node ${nodeId} had in the cluster, and has none of its data.`);
  if (best === undefined || furthest.length < keyspaces.size) {
    const missing = [...keyspaces].filter(([shard]) => !furthest.some(({ survey }) => survey.shard === shard));
    const names = `${missing.length === 1 ? 'keyspace' : 'keyspaces'} ${missing.map(([, name]) => `"${name}"`).join(' and ')}`;
    return {
      hasQuorum: false,
      best: undefined,
      sources: [],
      words: [...obsolete, `No directory has a readable copy of ${names}: restore a backup with kvorum restore.`],
    };
  }
  const shards = furthest.flatMap((found) => shardWords(found, best, current));
  const sources = furthest.map(({ directory, survey }) => ({ shard: survey.shard, path: directory.path }));
  const common = { best: best.path, sources };
  if (hasQuorum(current, furthest)) {
    const paths = current.map(({ path }) => path).join(', ');
    const start = `A majority of the voters is here and intact, so no recovery is needed. Start the ${current.length === 1 ? 'node' : 'nodes'} with the data in ${paths}.`;
    return { ...common, hasQuorum: true, words: [...obsolete, start] };
  }
  const go = `Recover from ${best.path} (node ${best.nodeId}).`;
  const loss =
    'Writes that reached only the missing nodes will be lost. kvorum cannot tell whether there are such writes.';
  return { ...common, hasQuorum: false, words: [...obsolete, go, ...shards, loss] };
}

/** A node of fixed peers that starts with an empty directory takes its old id, but the cluster refuses it. */
function isWiped({ nodeId, incarnation, shards }: DirectorySurvey, all: readonly DirectorySurvey[]): boolean {
  const rows = all.flatMap((directory) => directory.shards.flatMap(({ nodes = [] }) => nodes));
  const isOther = rows.some((row) => row.nodeId === nodeId && row.incarnation !== incarnation);
  return isOther && shards.every(({ lastIndex }) => lastIndex === 0);
}

export function furthestOf(directories: readonly DirectorySurvey[], shard: number): Found | undefined {
  let furthest: Found | undefined;
  for (const directory of directories) {
    const survey = directory.shards.find((one) => one.shard === shard);
    if (survey !== undefined && (furthest === undefined || compareCopies(survey, furthest.survey) < 0))
      furthest = { directory, survey };
  }
  return furthest;
}

/** Each shard outweighs all later shards together. */
function rank(directory: DirectorySurvey, furthest: readonly Found[]): number {
  return furthest.reduce((sum, { survey }) => {
    const own = directory.shards.find(({ shard }) => shard === survey.shard);
    return 2 * sum + (own !== undefined && compareCopies(survey, own) >= 0 ? 1 : 0);
  }, 0);
}

function shardWords(
  { directory, survey }: Found,
  best: DirectorySurvey,
  all: readonly DirectorySurvey[],
): readonly string[] {
  const words: string[] = [];
  const { lastIndex, lastTerm, commitIndex, shard, keyspace } = survey;
  const name = `the keyspace "${keyspace}"`;
  const own = best.shards.find((one) => one.shard === shard);
  if (own === undefined || compareCopies(survey, own) < 0) {
    const instead = own === undefined ? 'has no copy' : `has ${copyWords(own)}`;
    words.push(
      `The recovery takes ${name} from ${directory.path} (up to entry ${lastIndex} of term ${lastTerm}; ${best.path} ${instead}), so --apply needs both directories, each with --data-dir.`,
    );
  }
  for (const { path, shards } of all) {
    const other = shards.find((one) => one.shard === shard);
    if (path === directory.path || other === undefined || compareCopies(survey, other) >= 0) continue;
    words.push(`The recovery does not take ${name} from ${path}, which has ${copyWords(other)}.`);
  }
  if (lastIndex > commitIndex) {
    const count = lastIndex - commitIndex;
    const which = count === 1 ? '1 log entry' : `${count} log entries`;
    words.push(
      `The recovery also applies ${which} of ${name} that may not have been committed, so a write that returned an error can still take effect.`,
    );
  }
  if (survey.isCorrupt)
    words.push(
      `Every copy of ${name} is marked as corrupt. --accept-corrupt uses one anyway, but its data may be wrong: restore a backup instead, or compare the data with a backup afterwards.`,
    );
  return words;
}

/** Describes a copy that is not the best. A corrupt one can have more entries than the best. */
function copyWords({ isCorrupt, lastIndex, lastTerm }: ShardSurvey): string {
  return `${isCorrupt ? 'a corrupt' : 'an older'} copy, up to entry ${lastIndex} of term ${lastTerm}`;
}

/** With a majority, no data is lost. */
function hasQuorum(directories: readonly DirectorySurvey[], furthest: readonly Found[]): boolean {
  return furthest.every(({ survey }) => {
    const here = new Set(directories.filter((one) => isSound(one, survey.shard)).map(({ nodeId }) => nodeId));
    const groups = [survey.voters, survey.votersOutgoing, ...survey.votersBefore].filter((group) => group.length > 0);
    return groups.every((group) => isMajority(group, (voter) => here.has(voter)));
  });
}

function isSound({ shards, logProblem }: DirectorySurvey, shard: number): boolean {
  return logProblem === undefined && shards.some((one) => one.shard === shard && one.problems.length === 0);
}
