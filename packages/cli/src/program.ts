/** Runs the requested command and converts errors to exit codes. */
import { version } from '@kvorum/server/version.js';
import { Command, type CommanderError, Help } from 'commander';
import { commandGroups } from './commands/all-commands.js';
import type { CommandDeps } from './commands/command-deps.js';
import { CommandError } from './command-error.js';
import { exitCodes, exitCodesHelp } from './exit-codes.js';
import { printError, toCommandError } from './output.js';
import type { Terminal } from './terminal.js';
import { inOrder } from './usage/in-order.js';

export type ProgramDeps = Omit<CommandDeps, 'exitWith'>;

/** Runs a command. Resolves with the exit code and never rejects. */
export async function runProgram(given: readonly string[], deps: ProgramDeps): Promise<number> {
  const { terminal } = deps;
  const end: { code: number } = { code: exitCodes.ok.code };
  const exitWith = (code: number): void => {
    end.code = code;
  };
  const args = inOrder(given);
  // Checked before parsing, so that usage errors are JSON, too.
  const isJson = args.includes('--json');
  try {
    const program = createProgram(terminal, await loadCommands({ ...deps, exitWith }, args[0]), isJson);
    program.hook('preAction', (_program, command) => addCredentials(terminal, command));
    await program.parseAsync([...args], { from: 'user' });
    return end.code;
  } catch (error) {
    // The help was already printed. The exit code is 0 if the user asked for it.
    if (error instanceof ParsingEnd && error.reason.exitCode === 0) return exitCodes.ok.code;
    if (error instanceof ParsingEnd && error.reason.code === 'commander.help') return exitCodes.usage.code;
    const failure = error instanceof ParsingEnd ? await explain(error, args) : toCommandError(error);
    printError(terminal.stderr, await asTyped(failure, { ...deps, exitWith }), isJson);
    return failure.exitCode;
  }
}

/** Gives a client command the option `credentials`. */
async function addCredentials(terminal: Terminal, command: Command): Promise<void> {
  if (!command.options.some(({ long }) => long === '--user')) return;
  const { readCredentials } = await import('./client/credentials.js');
  command.setOptionValue('credentials', await readCredentials(terminal, command.opts()));
}

/** Replaces `kvorum` in hints by what this user types, such as `npx kvorum`. */
async function asTyped(error: CommandError, deps: CommandDeps): Promise<CommandError> {
  const { exit, code, message, hint, fields } = error;
  if (hint === undefined) return error;
  const groups = await Promise.all(commandGroups.map(async ({ names, load }) => names ?? namesOf(await load(deps))));
  const names = groups.flat().join('|');
  const typed = hint.replace(new RegExp(`\\bkvorum (?=(?:${names})\\b)`, 'g'), `${deps.terminal.commandName} `);
  return new CommandError(exit, message, { code, fields, hint: typed, cause: error.cause });
}

/** Loads the requested command and those in the same module, or all commands if there is none with this name. */
export async function loadCommands(deps: CommandDeps, asked = ''): Promise<readonly Command[]> {
  const group =
    commandGroups.find(({ names }) => names?.includes(asked)) ?? commandGroups.find(({ names }) => names === undefined);
  const commands = (await group?.load(deps)) ?? [];
  // The script for a shell needs all commands.
  if (asked !== 'completion' && namesOf(commands).includes(asked)) return commands;
  return (await Promise.all(commandGroups.map(({ load }) => load(deps)))).flat();
}

function namesOf(commands: readonly Command[]): readonly string[] {
  return commands.flatMap((command) => [command.name(), ...command.aliases()]);
}

/** Creates the command line with these commands. */
export function createProgram(terminal: Terminal, commands: readonly Command[], isJson: boolean): Command {
  const program = new Command('kvorum')
    .description('A distributed, durable key-value store.')
    .version(version, '-v, --version', 'print the version')
    .helpCommand('help [command]', 'show the help of a command')
    .addHelpText('after', PROGRAM_HELP);
  for (const command of commands) program.addCommand(command);
  forEachCommand(program, (command) => {
    command
      // Suggestions are added later, when the usage error is explained.
      .showSuggestionAfterError(false)
      .configureHelp({ formatItem })
      .exitOverride((reason) => {
        throw new ParsingEnd(command, reason);
      })
      .configureOutput({
        writeOut: (text) => terminal.stdout.write(text),
        writeErr: (text) => (isJson ? true : terminal.stderr.write(text)),
        outputError: () => undefined,
      });
  });
  return program;
}

/** Longer flags leave so little of an 80-column line that commander would not wrap the description at all. */
const FLAG_COLUMNS_MAX = 36;

/** An entry of the help. If the command has a long flag, each description starts on its own line. */
function formatItem(term: string, termWidth: number, description: string, help: Help): string {
  const beside = (left: string, width: number) => Help.prototype.formatItem.call(help, left, width, description, help);
  return termWidth <= FLAG_COLUMNS_MAX ? beside(term, termWidth) : `  ${term}\n${beside('', 2)}`;
}

/** commander ends with an error: with exit code 0 after help and version, otherwise for wrong usage of `command`. */
class ParsingEnd extends Error {
  readonly command: Command;
  readonly reason: CommanderError;

  constructor(command: Command, reason: CommanderError) {
    super(reason.message);
    this.command = command;
    this.reason = reason;
  }
}

async function explain({ command, reason }: ParsingEnd, args: readonly string[]): Promise<CommandError> {
  const { explainUsage } = await import('./usage/explain-usage.js');
  return explainUsage(command, reason, args);
}

function forEachCommand(command: Command, run: (command: Command) => void): void {
  run(command);
  for (const sub of command.commands) forEachCommand(sub, run);
}

const PROGRAM_HELP = `
Examples:
  kvorum demo                         a test cluster on this machine
  kvorum dev --memory                 one node, with data only in memory
  kvorum serve --config kvorum.yaml   a node of a cluster
  kvorum put hello world
  kvorum get hello
  kvorum watch --prefix jobs/
  kvorum health
  kvorum bench mixed

${exitCodesHelp()}`;
