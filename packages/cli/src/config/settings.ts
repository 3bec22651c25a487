/**
 * Merges flags, environment, file and defaults, in this order of precedence, and checks the result. Remembers where
 * each value came from, and collects all problems.
 */
import { closestName } from '@kvorum/server/options/closest-name.js';
import type { ResolvedNodeOptions } from '@kvorum/server/options/node-options.js';
import { type OptionProblem, showGiven } from '@kvorum/server/options/option-error.js';
import { isOptionName, showOption } from '@kvorum/server/options/option-table.js';
import { checkOptions, readOptions } from '@kvorum/server/options/resolve-options.js';
import { credentialVariables } from '../client/credentials.js';
import { tlsVariables } from '../client/tls-files.js';
import { type ProcessOptions, processTable } from './process-options.js';
import { describeSetting, isSettingName, type SettingName, settingNames } from './setting-rows.js';
import { KEYSPACE_VARIABLE, SOURCE_PASSWORD_VARIABLE, readVariable, type Variables } from './variables.js';
import type { FileContent } from './yaml-file.js';

/** Where a value came from. */
export type Origin =
  | { readonly source: 'flag'; readonly flag: string }
  | { readonly source: 'env'; readonly variable: string }
  | { readonly source: 'file'; readonly path: string; readonly line: number }
  | { readonly source: 'default' };

export interface Settings {
  readonly node: ResolvedNodeOptions;
  readonly process: ProcessOptions;
  readonly origins: ReadonlyMap<SettingName, Origin>;
}

export interface SettingsCheck {
  /** Undefined if there are problems. */
  readonly settings: Settings | undefined;
  /** Each begins with the place of the wrong value. */
  readonly problems: readonly string[];
  /** Likely mistakes outside the options. The node logs them when it starts. */
  readonly warnings: readonly string[];
}

export interface Sources {
  /** Flags by option name. */
  readonly flags: Readonly<Record<string, unknown>>;
  readonly env: Variables;
  readonly file?: { readonly path: string; readonly content: FileContent } | undefined;
  /** The command's own defaults, if they differ from the node's. */
  readonly defaults?: Readonly<Partial<Record<SettingName, unknown>>> | undefined;
}

/** Merges and checks all sources. Never throws. */
export function loadSettings(sources: Sources): SettingsCheck {
  const values: Record<string, unknown> = {};
  const origins = new Map<SettingName, Origin>();
  for (const name of settingNames) {
    const [value, origin] = pick(name, sources);
    if (value !== undefined) values[name] = value;
    origins.set(name, origin);
  }
  const ofProcess: OptionProblem[] = [];
  const processOptions = readOptions(processTable, values, ofProcess);
  const nodeValues = Object.fromEntries(Object.entries(values).filter(([name]) => isOptionName(name)));
  const check = checkOptions(nodeValues);
  const ofValues = [...ofProcess, ...check.problems].map((problem) => locate(origins, problem));
  const problems = [...(sources.file?.content.problems ?? []), ...unknownKeys(sources), ...ofValues];
  if (check.options?.backupDir !== undefined && origins.get('backupRecipients')?.source === 'default')
    problems.push(...emptyRecipients(sources.env));
  const warnings = [...unknownVariables(sources.env), ...comments(sources.env)];
  if (check.options === undefined || problems.length > 0) return { settings: undefined, problems, warnings };
  const settings = { node: check.options, process: processOptions, origins };
  return { settings, problems, warnings };
}

/** The message of a problem, after the flag, variable or line with the wrong value. */
export function locate(origins: Settings['origins'], { option, message, reason = message }: OptionProblem): string {
  const origin = isSettingName(option) ? origins.get(option) : undefined;
  // A flag or a variable names the option already.
  const isNamed = origin?.source === 'flag' || origin?.source === 'env';
  return `${where(origin)}${isNamed ? reason : message}`;
}

/** The value as a person would write it. */
export function showSetting(settings: Settings, name: SettingName): string {
  return isOptionName(name) ? showOption(settings.node, name) : String(settings.process[name]);
}

/** Describes where a value came from. */
export function showOrigin(origin: Origin): string {
  switch (origin.source) {
    case 'flag':
      return `flag ${origin.flag}`;
    case 'env':
      return `environment ${origin.variable}`;
    case 'file':
      return `file ${origin.path}:${origin.line}`;
    case 'default':
      return 'default';
  }
}

function pick(name: SettingName, { flags, env, file, defaults }: Sources): [unknown, Origin] {
  const { variable, flag } = describeSetting(name);
  if (flag !== undefined && flags[name] !== undefined) return [flags[name], { source: 'flag', flag }];
  const fromEnv = readVariable(env, variable);
  if (fromEnv !== undefined) return [fromEnv, { source: 'env', variable }];
  const entry = file?.content.entries.get(name);
  if (file !== undefined && entry !== undefined)
    return [entry.value, { source: 'file', path: file.path, line: entry.line }];
  return [defaults?.[name], { source: 'default' }];
}

function where(origin: Origin | undefined): string {
  switch (origin?.source) {
    case 'flag':
      return `${origin.flag}: `;
    case 'env':
      return `${origin.variable}: `;
    case 'file':
      return `${origin.path}:${origin.line}: `;
    default:
      return '';
  }
}

/** Any other empty variable counts as not set. With this one, a forgotten key would turn encryption off. */
function emptyRecipients(env: Variables): string[] {
  const { variable } = describeSetting('backupRecipients');
  if (env[variable] === undefined) return [];
  return [`${variable} is empty: give public keys of age, or "none" for backups that are not encrypted`];
}

function unknownKeys({ file }: Sources): string[] {
  if (file === undefined) return [];
  const unknown = [...file.content.entries].filter(([name]) => !isSettingName(name));
  return unknown.map(([name, { line }]) => {
    const meant = closestName(name, settingNames);
    const hint = meant === undefined ? 'kvorum config print lists all options' : `did you mean ${meant}?`;
    return `${file.path}:${line}: unknown option ${name}: ${hint}`;
  });
}

/** Variables for other parts of the command. */
const otherVariables = [
  'KVORUM_CONFIG',
  'KVORUM_ENDPOINTS',
  KEYSPACE_VARIABLE,
  SOURCE_PASSWORD_VARIABLE,
  ...tlsVariables,
  ...Object.values(credentialVariables),
];

const prefixed = /^(?:\W|export\s)*KVORUM_/;

/**
 * Reports only near misses: for a service named kvorum, Kubernetes sets variables such as KVORUM_PORT, which mean
 * nothing here. Some tools leave a byte order mark, a space or `export` in names from env files.
 */
function unknownVariables(env: Sources['env']): string[] {
  const known = [...settingNames.map((name) => describeSetting(name).variable), ...otherVariables];
  const unknown = Object.keys(env).filter((name) => prefixed.test(name) && !known.includes(name));
  return unknown.flatMap((name) => {
    const meant = closestName(
      name.replace(prefixed, '').trim(),
      known.map((each) => each.slice('KVORUM_'.length)),
    );
    if (meant === undefined) return [];
    const shown = /^\w+$/.test(name) ? name : showGiven(name);
    return [`unknown environment variable ${shown}: did you mean KVORUM_${meant}?`];
  });
}

/**
 * In env files of Docker and systemd, a comment after a value becomes part of it. Only a path could really contain `
 * #`.
 */
function comments(env: Sources['env']): string[] {
  const variables = settingNames.map((name) => describeSetting(name).variable);
  const commented = variables.filter((name) => /\s#/.test(readVariable(env, name) ?? ''));
  return commented.map(
    (name) =>
      `the value of ${name} ends with "# …", which is not removed as a comment; in an env file, put comments on their own line`,
  );
}
