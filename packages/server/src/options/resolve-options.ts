/**
 * Completes and checks the given options, or reports everything that is wrong with them. The only place that adds
 * defaults and checks ranges.
 */
import { adviceForTime } from '@kvorum/client/internal/base/quantity.js';
import type { Address } from '../env/network.js';
import { formatAddress } from './address.js';
import { brokenBackupRules, type GivenBackupOptions, givenBackupOptions } from './backup-options.js';
import { closestName } from './closest-name.js';
import { formatJoinTarget } from './join-target.js';
import { brokenMembershipRules, defaultGossipAddress, growsByJoining } from './membership-rules.js';
import type { NodeOptions, OptionName, ResolvedNodeOptions } from './node-options.js';
import { notAllowed, OptionError, type OptionProblem, optionProblem } from './option-error.js';
import { type OptionKind, sortById } from './option-kinds.js';
import type { OptionRow } from './option-row.js';
import { brokenSecurityRules, defaultPeerName } from './security-rules.js';
import { isOptionName, optionNames, optionTable, type OptionValues, showOption, votersMax } from './option-table.js';
import { AUTO_VOTERS_MIN } from './voters.js';

/** Either `options` without problems, or at least one problem. */
export type OptionsCheck =
  | { readonly options: ResolvedNodeOptions; readonly problems: readonly [] }
  | { readonly options: undefined; readonly problems: readonly [OptionProblem, ...OptionProblem[]] };

/**
 * Adds defaults and checks every value. Throws an {@link OptionError} that names each invalid option, its value and
 * what is allowed. Without `voters`, the result has 3, the number that a new cluster begins with.
 *
 * The result's keys are the names of the options. `isBackupKeepSet` and `isBackupRegionSet` say whether those two were
 * given; they are not enumerable.
 *
 * @example
 * resolveOptions({ heartbeatMs: 50 }).electionTimeoutMs; // 700
 */
export function resolveOptions(
  input: NodeOptions & { readonly voters?: 1 | 3 | 5 | 7 | undefined },
): ResolvedNodeOptions & {
  readonly voters: 1 | 3 | 5 | 7;
  readonly isBackupKeepSet?: true;
  readonly isBackupRegionSet?: true;
};
/** `voters` is `auto` only if the input says so. */
export function resolveOptions(
  input: NodeOptions,
): ResolvedNodeOptions & { readonly isBackupKeepSet?: true; readonly isBackupRegionSet?: true };
export function resolveOptions(input: NodeOptions): ResolvedNodeOptions {
  // Programs from before `auto` compute with this number.
  const { voters = AUTO_VOTERS_MIN, ...others } = { ...input };
  const options = resolveForStart({ ...others, voters });
  // Programs take each key for the name of an option, but may also read the other members.
  for (const name of Object.keys(options))
    if (!isOptionName(name)) Object.defineProperty(options, name, { enumerable: false });
  return options;
}

/** Like {@link resolveOptions}, but `voters` keeps its default, `auto`, and a copy of the result is complete. */
export function resolveForStart(input: NodeOptions): ResolvedNodeOptions {
  const check = checkOptions({ ...input });
  if (check.options !== undefined) return check.options;
  const [first, ...others] = check.problems;
  throw new OptionError(first, others);
}

/** Like {@link resolveForStart} for unchecked input (a file, flags), and without throwing: returns all problems. */
export function checkOptions(input: Readonly<Record<string, unknown>>): OptionsCheck {
  const problems: OptionProblem[] = unknownNames(input);
  const given = readOptions(optionTable, input, problems);
  const options = settle(given, input, problems);
  const [first, ...others] = problems;
  return first === undefined ? { options, problems: [] } : { options: undefined, problems: [first, ...others] };
}

/** The options in the form for callers, for example to start a node with settings that were checked before. */
export function toNodeOptions(options: ResolvedNodeOptions & GivenBackupOptions): NodeOptions {
  const { backupKeep, nodeId, join, peers, peerAddress } = options;
  const given = (name: OptionName) =>
    optionTable[name].kind.name === 'address' ? showOption(options, name) : options[name];
  const all = Object.fromEntries(optionNames.map((name) => [name, given(name)])) as NodeOptions;
  // This node's own address is left out if it equals peerAddress, because port 0 is allowed only there.
  const pairs = [...peers].map(([id, peer]): [number, string] => [id, formatAddress(peer)]);
  const listed = pairs.filter(([id, peer]) => id !== nodeId || peer !== formatAddress(peerAddress));
  return {
    ...all,
    nodeId: nodeId === 0 ? undefined : nodeId,
    join: join.map(formatJoinTarget),
    backupKeep: options.isBackupKeepSet && (Number.isFinite(backupKeep) ? backupKeep : 'all'),
    backupRegion: options.isBackupRegionSet && options.backupRegion,
    peers: peers.size === 0 ? undefined : Object.fromEntries(listed),
  };
}

/** Shown instead of a value that is, or may be, secret. */
const HIDDEN = '(hidden)';

function unknownNames(input: Readonly<Record<string, unknown>>): OptionProblem[] {
  const names = Object.keys(input).filter((name) => !isOptionName(name));
  return names.map((name) => {
    const meant = closestName(name, optionNames);
    const allowed = meant === undefined ? `one of ${optionNames.join(', ')}` : meant;
    const hint = meant === undefined ? `the options are ${optionNames.join(', ')}` : `did you mean ${meant}?`;
    // It may be the misspelt name of a secret option.
    return { option: name, value: HIDDEN, allowed, message: `unknown option ${name}: ${hint}` };
  });
}

/** The problem with a value that its kind refuses. */
function refusalOf(name: string, given: unknown, kind: OptionKind<unknown>): OptionProblem {
  const { allowed } = kind;
  const reason = kind.refusal?.(given);
  if (reason !== undefined) return optionProblem(name, HIDDEN, allowed, reason);
  const likeness = kind.slip?.(given);
  if (likeness === undefined && kind.isSecret !== true)
    return notAllowed(name, given, allowed + (kind.placeholder.startsWith('duration') ? adviceForTime(given) : ''));
  if (likeness === undefined)
    return optionProblem(name, HIDDEN, allowed, `the value (not shown) is invalid; allowed: ${allowed}`);
  return optionProblem(
    name,
    HIDDEN,
    allowed,
    `expected the path of a file, but got what looks like ${likeness} itself (not shown)`,
  );
}

/** Reads the value of each row of a table. One that is not allowed is added to `problems`, and replaced by the default. */
export function readOptions<Table extends Readonly<Record<string, OptionRow<unknown>>>>(
  table: Table,
  input: Readonly<Record<string, unknown>>,
  problems: OptionProblem[],
): OptionValues<Table> {
  const values = Object.entries(table).map(([name, row]): [string, unknown] => {
    const given = input[name];
    if (given === undefined) return [name, row.default];
    const result = row.kind.read(given);
    if (result !== undefined) return [name, result.value];
    problems.push(refusalOf(name, given, row.kind));
    return [name, row.default];
  });
  // TypeScript cannot see that each value has the type of its own row.
  return Object.fromEntries(values) as OptionValues<Table>;
}

/**
 * Adds values that depend on other options, and checks the rules between options. A rule is skipped if one of its
 * options is invalid, because it would be checked against the default.
 */
function settle(
  given: ResolvedNodeOptions,
  input: Readonly<Record<string, unknown>>,
  problems: OptionProblem[],
): ResolvedNodeOptions {
  const wrong = new Set(problems.map(({ option }) => option));
  const areGood = (...names: readonly OptionName[]): boolean => names.every((name) => !wrong.has(name));
  const electionMin = 3 * given.heartbeatMs;
  if (areGood('heartbeatMs', 'electionTimeoutMs') && given.electionTimeoutMs < electionMin) {
    const allowed = `at least ${electionMin}ms (3 × heartbeatMs, which is ${given.heartbeatMs}ms)`;
    problems.push(notAllowed('electionTimeoutMs', given.electionTimeoutMs, allowed));
  }
  if (areGood('logRetainBytes', 'logRetainBytesNode') && given.logRetainBytesNode < given.logRetainBytes) {
    const allowed = `at least logRetainBytes, which is ${optionTable.logRetainBytes.kind.show(given.logRetainBytes)}`;
    problems.push(notAllowed('logRetainBytesNode', given.logRetainBytesNode, allowed));
  }
  const gossipAddress = input['gossipAddress'] === undefined ? defaultGossipAddress(given) : given.gossipAddress;
  const peerTlsNames = given.peerTlsNames.length === 0 ? [defaultPeerName(given.clusterName)] : given.peerTlsNames;
  const whole: ResolvedNodeOptions = { ...given, gossipAddress, peerTlsNames, ...givenBackupOptions(input) };
  const broken = [
    ...brokenMembershipRules(whole, (name) => isGiven(input[name])),
    ...brokenSecurityRules(whole),
    ...brokenBackupRules(whole),
  ];
  for (const rule of broken) {
    const { option } = rule;
    if (areGood(option)) problems.push({ ...rule, value: input[option] ?? showOption(whole, option) });
  }
  const settled = growsByJoining(whole) ? { ...whole, peers: new Map() } : settlePeers(whole, input, problems, areGood);
  const own = [settled.peerAddress, settled.peers.get(settled.nodeId)];
  if (areGood('nodeId', 'peerAddress', 'peers', 'clientAddress') && own.some(isSame(given.clientAddress))) {
    const allowed = 'a port other than that of peerAddress';
    problems.push(notAllowed('clientAddress', input['clientAddress'] ?? showOption(given, 'clientAddress'), allowed));
  }
  if (areGood('opsAddress') && [...own, given.clientAddress].some(isSame(given.opsAddress))) {
    const allowed = 'a port other than those of clientAddress and peerAddress';
    problems.push(notAllowed('opsAddress', showOption(given, 'opsAddress'), allowed));
  }
  return settled;
}

/** The nodes that create the cluster together, including this one. */
function settlePeers(
  given: ResolvedNodeOptions,
  input: Readonly<Record<string, unknown>>,
  problems: OptionProblem[],
  areGood: (...names: readonly OptionName[]) => boolean,
): ResolvedNodeOptions {
  const nodeId = given.nodeId === 0 ? 1 : given.nodeId;
  const self = given.peers.get(nodeId);
  const peerAddress = input['peerAddress'] === undefined && self !== undefined ? self : given.peerAddress;
  const peers = sortById(new Map([...given.peers, [nodeId, self ?? peerAddress]]));
  const twin = [...peers].find(([id, peer]) => id !== nodeId && formatAddress(peer) === formatAddress(peerAddress));
  if (twin !== undefined && areGood('nodeId', 'peerAddress')) {
    const allowed = `the address of this node (node ${nodeId}); the option peers lists the given address for node ${twin[0]}`;
    problems.push(notAllowed('peerAddress', formatAddress(peerAddress), allowed));
  }
  if (peers.size > votersMax && areGood('nodeId')) {
    const allowed = `at most ${votersMax} nodes; this node (nodeId ${nodeId}) is not in the list, but counts too`;
    problems.push(notAllowed('peers', input['peers'], allowed));
  }
  return { ...given, nodeId, peerAddress, peers };
}

/** An empty map or list counts as not given. */
function isGiven(value: unknown): boolean {
  return value !== undefined && !(typeof value === 'object' && value !== null && Object.keys(value).length === 0);
}

/** True for the same address, except port 0, which means a different free port each time. */
function isSame(one: Address | undefined): (other: Address | undefined) => boolean {
  return (other) =>
    one !== undefined && other !== undefined && one.port !== 0 && formatAddress(one) === formatAddress(other);
}
