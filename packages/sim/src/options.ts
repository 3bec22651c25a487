/** Reads and checks the options of the command. An error has the option, its value and what is allowed. */
import { parseArgs } from 'node:util';
import { type Mutation, mutations } from './mutations/plant.js';
import { closestName } from '@kvorum/server/internal/options/closest-name.js';
import { OptionError } from '@kvorum/server/internal/options/option-error.js';
import { optionError, readFaults, readKnobs } from './fixed-knobs.js';
import { GROUPS_PER_SEED } from './groups/seed-groups.js';
import { definedOf, type FixedKnobs } from './knobs.js';
import { SEED_MAX } from './seeds-file.js';

/** What the command should do. */
export interface SimOptions {
  readonly isHelp: boolean;
  readonly seeds: readonly number[];
  /** A file with more seeds and their knobs. */
  readonly seedsFile: string | undefined;
  /** A group of Raft cores to run alone. */
  readonly group: number | undefined;
  /** Whether each seed's groups and its other kinds of run are made too: only if no knobs or steps are given. */
  readonly hasGroups: boolean;
  readonly jobs: number;
  /** Knobs that replace those of the seed. */
  readonly fixed: FixedKnobs;
  readonly steps: number | undefined;
  readonly isShrunk: boolean;
  readonly isTraced: boolean;
  readonly isTwice: boolean;
  /** Bugs to plant (all if no name is given), each for at most this many seeds. */
  readonly hunt: HuntAsked | undefined;
  /** Measures gossip instead of running clusters. */
  readonly gossip: GossipAsked | undefined;
}

export interface GossipAsked {
  readonly seed: number;
  readonly nodes: number;
}

export interface HuntAsked {
  readonly names: readonly Mutation[];
  readonly baseSeed: number;
  readonly seedsMax: number | undefined;
  readonly jobs: number;
}

export const USAGE = `npm run sim -- [options]
  --seed N             run one seed: its usual run, the other kinds that it is dealt, and ten groups of Raft cores
  --seeds K            run K seeds; any ten in a row make each kind of run at least twice
  --base-seed B        the first of them (default 1)
  --group N            run one group of Raft cores; with --mutations NAME, with that bug
  --seeds-file FILE    run the seeds of a file with the knobs in it, in addition to --seed or --seeds
  --jobs J             number of processes (default 2)
  --nodes N            number of nodes
  --faults-ms MS       length of the phase with faults
  --faults A,B,…       only these kinds of faults
  --knobs JSON         any knobs, as a failed run prints them; each seed then makes one run
  --steps N            end each run after N steps (messages, disk calls, timers, …)
  --shrink             look for a shorter run with fewer faults that still fails (one seed)
  --trace              print every line of the event log (one seed)
  --twice              repeat the first run, and every tenth one after it, and compare the event logs
  --mutations [NAME…]  plant known bugs, one at a time, and show which checker finds each, within --seeds seeds
  --gossip             measure gossip among 1,000 members, or --nodes N (32 to 4,000), with --seed
`;

const numberFlags = ['seed', 'seeds', 'base-seed', 'group', 'jobs', 'nodes', 'faults-ms', 'steps'] as const;
const textFlags = ['seeds-file', 'faults', 'knobs'] as const;
const switches = ['shrink', 'trace', 'twice', 'mutations', 'gossip', 'help'] as const;

type NumberFlag = (typeof numberFlags)[number];
type Switch = (typeof switches)[number];
type Flag = NumberFlag | (typeof textFlags)[number] | Switch;

const flags: readonly Flag[] = [...numberFlags, ...textFlags, ...switches];

const ranges: Readonly<Record<NumberFlag, readonly [min: number, max: number]>> = {
  seed: [0, SEED_MAX],
  seeds: [1, 1_000_000],
  'base-seed': [0, SEED_MAX],
  group: [0, (SEED_MAX + 1) * GROUPS_PER_SEED - 1],
  jobs: [1, 64],
  nodes: [1, 7],
  'faults-ms': [0, 600_000],
  steps: [1, 1_000_000_000],
};

/** Range of `--nodes` with `--gossip`, and its default. */
const gossipNodes: readonly [min: number, max: number] = [32, 4_000];
const GOSSIP_NODES = 1_000;

/** Throws an {@link OptionError} for the first wrong option. */
export function readOptions(args: readonly string[]): SimOptions {
  const { given, names } = readFlags(args);
  checkTogether(given, names);
  const number = (flag: NumberFlag): number | undefined => readNumber(`--${flag}`, given.get(flag), ranges[flag]);
  const seedsFile = given.get('seeds-file');
  const baseSeed = number('base-seed') ?? 1;
  const seedsMax = number('seeds');
  const jobs = number('jobs') ?? 2;
  const isGossip = given.has('gossip');
  const nodes = readNumber('--nodes', given.get('nodes'), isGossip ? gossipNodes : ranges.nodes);
  const pinned = {
    nodes: isGossip ? undefined : nodes,
    faultsMs: number('faults-ms'),
    faults: readFaults(given.get('faults')),
  };
  const fixed = { ...readKnobs('--knobs', given.get('knobs')), ...definedOf(pinned) };
  checkVoters(fixed);
  return {
    isHelp: given.has('help'),
    seeds: seedsFrom(number('seed'), seedsMax, baseSeed, seedsFile !== undefined),
    seedsFile,
    group: number('group'),
    hasGroups: !given.has('steps') && !given.has('trace') && !given.has('knobs') && Object.keys(fixed).length === 0,
    jobs,
    fixed,
    steps: number('steps'),
    isShrunk: given.has('shrink'),
    isTraced: given.has('trace'),
    isTwice: given.has('twice'),
    hunt: given.has('mutations') ? { names: readMutations(names), baseSeed, seedsMax, jobs } : undefined,
    gossip: isGossip ? { seed: number('seed') ?? 1, nodes: nodes ?? GOSSIP_NODES } : undefined,
  };
}

/** Flags with their values, empty for switches, and all other arguments. */
function readFlags(args: readonly string[]): { readonly given: ReadonlyMap<Flag, string>; readonly names: string[] } {
  const options = Object.fromEntries(
    flags.map((flag) => [flag, { type: isSwitch(flag) ? ('boolean' as const) : ('string' as const) }]),
  );
  const { tokens, positionals } = parseArgs({ args: [...args], options, strict: false, tokens: true });
  const given = new Map<Flag, string>();
  for (const token of tokens) {
    if (token.kind !== 'option') continue;
    const { rawName, value } = token;
    const flag = flags.find((name) => `--${name}` === rawName);
    if (flag === undefined) throw unknownFlag(rawName, value);
    if (given.has(flag)) throw optionError(rawName, value ?? '', 'once');
    if (isSwitch(flag) && value !== undefined) throw optionError(rawName, value, 'no value');
    if (!isSwitch(flag) && value === undefined) throw optionError(rawName, '', 'a value behind it');
    given.set(flag, value ?? '');
  }
  return { given, names: positionals };
}

function isSwitch(flag: Flag): boolean {
  return switches.some((name) => name === flag);
}

function unknownFlag(rawName: string, value: string | undefined): OptionError {
  const known = flags.map((flag) => `--${flag}`);
  const meant = closestName(rawName, known);
  const hint = meant === undefined ? `the options are ${known.join(', ')}` : `did you mean ${meant}?`;
  return new OptionError({
    option: rawName,
    value,
    allowed: known.join(', '),
    message: `unknown option ${rawName}: ${hint}`,
  });
}

/** Refuses options that contradict each other, or would be ignored. */
function checkTogether(given: ReadonlyMap<Flag, string>, names: readonly string[]): void {
  const isMany = given.has('seeds') || given.has('seeds-file');
  const [name] = names;
  if (name !== undefined && !given.has('mutations'))
    throw optionError('argument', name, 'names only after --mutations');
  if (given.has('seed') && given.has('seeds'))
    throw optionError('--seeds', given.get('seeds'), 'either --seed or --seeds');
  for (const flag of ['trace', 'shrink'] as const) {
    if (given.has(flag) && (isMany || !given.has('seed'))) throw optionError(`--${flag}`, '', 'one seed: --seed N');
  }
  if (given.has('base-seed') && !given.has('seeds') && !given.has('mutations'))
    throw optionError('--base-seed', given.get('base-seed'), 'with --seeds or --mutations');
  for (const [flag, beside] of goesWith) {
    const other = given.has(flag) ? [...given.keys()].find((one) => one !== flag && !beside.includes(one)) : undefined;
    if (other !== undefined) throw optionError(`--${other}`, given.get(other), `not with --${flag}`);
  }
  if (given.has('group') && given.has('mutations') && names.length !== 1)
    throw optionError('--mutations', names.join(' '), 'one name with --group');
}

/** Options that do something else than run seeds, with the options that they accept. Others would be ignored. */
const goesWith: readonly (readonly [Flag, beside: readonly Flag[]])[] = [
  ['group', ['mutations', 'help']],
  ['gossip', ['nodes', 'seed', 'help']],
  ['mutations', ['group', 'seeds', 'base-seed', 'jobs', 'help']],
  ['shrink', ['seed', 'nodes', 'faults-ms', 'faults', 'knobs', 'steps', 'jobs', 'help']],
];

function readMutations(names: readonly string[]): readonly Mutation[] {
  return names.map((name) => {
    const known = mutations.find((mutation) => mutation === name);
    if (known === undefined) throw optionError('--mutations', name, mutations.join(', '));
    return known;
  });
}

function checkVoters({ nodes, firstVoters }: FixedKnobs): void {
  if (nodes !== undefined && firstVoters !== undefined && firstVoters > nodes)
    throw optionError('--knobs firstVoters', firstVoters, `at most the ${nodes} nodes`);
}

function readNumber(
  option: string,
  text: string | undefined,
  [min, max]: readonly [number, number],
): number | undefined {
  if (text === undefined) return undefined;
  const value = /^\d{1,15}$/.test(text) ? Number(text) : Number.NaN;
  if (value >= min && value <= max) return value;
  throw optionError(option, text, `an integer from ${min} to ${max}`);
}

function seedsFrom(seed: number | undefined, count: number | undefined, base: number, isFileGiven: boolean): number[] {
  if (count !== undefined && base + count - 1 > SEED_MAX) {
    throw optionError('--base-seed', base, `at most ${SEED_MAX - count + 1} for ${count} seeds`);
  }
  if (count !== undefined) return Array.from({ length: count }, (_, i) => base + i);
  if (seed === undefined && isFileGiven) return [];
  return [seed ?? base];
}
