/** `kvorum config check` and `kvorum config print`: show the configuration that `serve` would use. */
import type { FilesCheck } from '@kvorum/server';
import { showUnset } from '@kvorum/server/options/backup-options.js';
import { isOptionName } from '@kvorum/server/options/option-table.js';
import { optionWarnings } from '@kvorum/server/options/option-warnings.js';
import { Command } from 'commander';
import { checkConfig, configError, requireConfig } from '../config/read-config.js';
import { type SettingName, settingNames } from '../config/setting-rows.js';
import { locate, type Settings, showOrigin, showSetting } from '../config/settings.js';
import { formatTable, printJson, printLine, printLines } from '../output.js';
import type { Terminal } from '../terminal.js';
import { addSettingFlags } from './setting-flags.js';

interface ConfigFlags {
  readonly config?: string;
  readonly json?: boolean;
  readonly [setting: string]: unknown;
}

export function configCommand(terminal: Terminal): Command {
  const command = new Command('config').summary('check or print the configuration').description(CONFIG_DESCRIPTION);
  const check = new Command('check').description(
    'Checks the configuration, with its certificates and keys, and lists all problems. Exit code 2 if there is a problem.',
  );
  const print = new Command('print').description(
    'Prints all options with their values and where each value comes from.',
  );
  for (const sub of [check, print]) {
    sub.option('--config <path>', 'YAML file with options (or KVORUM_CONFIG)').option('--json', 'print JSON');
    addSettingFlags(sub, settingNames);
  }
  check.addHelpText('after', '\nExample:\n  kvorum config check --config kvorum.yaml');
  print.addHelpText('after', '\nExample:\n  KVORUM_HEARTBEAT_MS=50 kvorum config print --config kvorum.yaml');
  check.action((flags: ConfigFlags) => runCheck(terminal, flags));
  print.action((flags: ConfigFlags) => runPrint(terminal, flags));
  command.addHelpText('after', CONFIG_EXAMPLES);
  return command.addCommand(check).addCommand(print);
}

const CONFIG_EXAMPLES = `
Examples:
  kvorum config check --config kvorum.yaml
  kvorum config print --config kvorum.yaml --heartbeat-ms 50`;

const CONFIG_DESCRIPTION =
  'Shows the configuration that `kvorum serve` would use, from flags, KVORUM_* variables, the --config file and defaults.';

async function runCheck(terminal: Terminal, flags: ConfigFlags): Promise<void> {
  const { settings, problems, warnings: known } = await checkConfig({ flags, env: terminal.env, path: flags.config });
  const files = settings === undefined ? undefined : await checkFilesOf(settings);
  const warnings = [
    ...known,
    ...(settings === undefined ? [] : optionWarnings(settings.node)),
    ...(files?.warnings ?? []),
  ];
  for (const warning of warnings) if (flags.json !== true) printLine(terminal.stderr, `warning: ${warning}`);
  const ofFiles = (files?.problems ?? []).map((problem) => locate(settings?.origins ?? new Map(), problem));
  const all = [...problems, ...ofFiles];
  if (all.length > 0) throw configError(all);
  if (flags.json === true) printJson(terminal.stdout, { ok: true, warnings });
  else printLine(terminal.stdout, 'The configuration is valid.');
}

/** Checks certificates and keys as a starting node does. Only this command loads the server for it. */
async function checkFilesOf({ node }: Settings): Promise<FilesCheck> {
  const { checkFiles } = await import('@kvorum/server');
  return checkFiles(node);
}

async function runPrint(terminal: Terminal, flags: ConfigFlags): Promise<void> {
  const { settings } = await requireConfig({ flags, env: terminal.env, path: flags.config });
  const origin = (name: SettingName): string => showOrigin(settings.origins.get(name) ?? { source: 'default' });
  if (flags.json === true) {
    const rows = settingNames.map((name) => [name, { value: jsonValue(settings, name), origin: origin(name) }]);
    printJson(terminal.stdout, Object.fromEntries(rows));
    return;
  }
  const rows = settingNames.map((name) => [name, showSetting(settings, name), origin(name)]);
  printLines(terminal.stdout, formatTable(['OPTION', 'VALUE', 'ORIGIN'], rows));
}

/** Numbers and booleans unchanged, other values formatted for people. */
function jsonValue(settings: Settings, name: SettingName): unknown {
  const value: unknown = isOptionName(name) ? settings.node[name] : settings.process[name];
  // Scripts expect the default value, where the table has a word such as "auto".
  if (showUnset(settings.node, name) !== undefined) return value;
  return Number.isFinite(value) || typeof value === 'boolean' ? value : showSetting(settings, name);
}
