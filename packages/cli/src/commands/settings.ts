/** `kvorum settings`: shows and changes settings of the whole cluster. */
import { Command } from 'commander';
import { changeCluster, fetchSettings } from '../client/cluster.js';
import { CommandError } from '../command-error.js';
import { formatTable, printJson, printLine, printLines } from '../output.js';
import type { Terminal } from '../terminal.js';
import { addClientFlags, type ClientFlags } from './client-flags.js';

const EXAMPLES = `
Examples:
  kvorum settings                       show all settings
  kvorum settings history 10m           keep old versions of keys for ten minutes
  kvorum settings history everything    keep old versions forever; the data grows with every write
  kvorum settings history-bytes 1GiB    let old versions use this much space`;

const meanings: ReadonlyMap<string, string> = new Map([
  ['history', 'how long old versions of keys are kept'],
  [
    'historyBytes',
    'space for old versions of keys; if they need more, the oldest are deleted early. The effective limit is at least four times the size of the current data',
  ],
]);

export function settingsCommand(terminal: Terminal): Command {
  const command = new Command('settings')
    .summary('show or change settings of the whole cluster')
    .description(
      'Shows all cluster-wide settings, or the one that you name. With a value, changes it on all nodes at once. For the options of a single node, see kvorum config.',
    )
    .argument(
      '[name]',
      'history (how long old versions of keys are kept) or history-bytes (how much space they may use)',
    )
    .argument(
      '[value...]',
      'the new value. history: a time such as 10m or 1h, or "everything". history-bytes: a size such as 64MiB',
    );
  return addClientFlags(command, 'time limit for the answer (default: 5s)')
    .addHelpText('after', EXAMPLES)
    .action(async (given: string | undefined, words: readonly string[], flags: ClientFlags) => {
      const { name, value } = readAssignment(given, words);
      if (name === undefined || value === undefined) await show(terminal, flags, name);
      else await change(terminal, flags, name, value);
    });
}

interface Assignment {
  /** The name that nodes use, such as `historyBytes`. */
  readonly name: string | undefined;
  readonly value: string | undefined;
}

/** Parses `name value` or `name=value`. */
function readAssignment(given: string | undefined, words: readonly string[]): Assignment {
  const [nameText, ...rest] = (given ?? '').split('=');
  const parts = [...(rest.length === 0 ? [] : [rest.join('=')]), ...words];
  const name = nameText?.replace(/-([a-z])/g, (_, letter: string) => letter.toUpperCase());
  // An empty name or value is an error, and must not turn a change into a question.
  return { name: given === undefined ? undefined : name, value: parts.length === 0 ? undefined : parts.join(' ') };
}

async function show(terminal: Terminal, flags: ClientFlags, name: string | undefined): Promise<void> {
  const { shown, raw } = await fetchSettings(terminal, flags);
  if (name !== undefined) {
    const value = shown[name];
    if (value === undefined) throw unknownSetting(name, Object.keys(shown));
    if (flags.json === true) printJson(terminal.stdout, { [name]: value });
    else printLine(terminal.stdout, value);
    return;
  }
  if (flags.json === true) {
    printJson(terminal.stdout, raw);
    return;
  }
  const isUnlimited = shown['history'] === 'everything';
  const rows = Object.entries(shown).map(([each, value]) => {
    const meaning =
      each === 'historyBytes' && isUnlimited
        ? 'not used while the setting history is "everything"'
        : meanings.get(each);
    return [kebab(each), value, meaning ?? ''];
  });
  printLines(terminal.stdout, formatTable(['SETTING', 'VALUE', 'MEANING'], rows));
}

async function change(terminal: Terminal, flags: ClientFlags, name: string, value: string): Promise<void> {
  if (!meanings.has(name)) throw unknownSetting(name, [...meanings.keys()]);
  const answer = await changeCluster(terminal, flags, 'settings', { [name]: value }).catch((error: unknown) => {
    throw isWrongValue(error) ? new CommandError('usage', error.message, error) : error;
  });
  if (flags.json === true) printJson(terminal.stdout, answer);
  else printLine(terminal.stdout, `${kebab(name)} is ${(await fetchSettings(terminal, flags)).shown[name] ?? value}`);
}

/** Only the nodes know which values are allowed. */
function isWrongValue(error: unknown): error is CommandError {
  return error instanceof CommandError && error.code === 'INVALID_ARGUMENT';
}

function unknownSetting(name: string, known: readonly string[]): CommandError {
  const allowed = known.map(kebab).join(', ');
  const message = `unknown setting ${JSON.stringify(kebab(name))}; allowed: ${allowed}`;
  return new CommandError('usage', message, { code: 'INVALID_ARGUMENT', fields: { field: 'name', allowed } });
}

function kebab(name: string): string {
  return name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
}
