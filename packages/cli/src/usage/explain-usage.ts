/** Explains wrong usage, and suggests what was probably meant. */
import { closestName } from '@kvorum/server/options/closest-name.js';
import { contentForPath } from '@kvorum/server/options/file-content.js';
import type { Command, CommanderError } from 'commander';
import { CommandError } from '../command-error.js';
import { familiarCommands, familiarOptions } from './familiar-words.js';

/** The value of an unknown option such as `--password=…`, or one that is an address with a user. */
const secretValue = /^(unknown option '-(?:[\w-]*(?:pass|token|identity|recipient)[\w-]*=|[\w-]*=(?=.*:.*@))).*/s;

/**
 * @param command where the error occurred
 * @param args all arguments
 */
export function explainUsage(command: Command, reason: CommanderError, args: readonly string[]): CommandError {
  // commander lists the arguments if there are too many. One of them may be a password.
  const text =
    reason.code === 'commander.excessArguments' ? reason.message.replace(/(got \d+):.*/s, '$1.') : reason.message;
  const message = withoutKeys(text.replace(/^error: /, '').replace(secretValue, "$1…'"));
  return new CommandError('usage', message, { code: 'INVALID_USAGE', hint: hintFor(command, reason, args) });
}

function hintFor(command: Command, { code, message }: CommanderError, args: readonly string[]): string | undefined {
  switch (code) {
    case 'commander.unknownCommand':
      return commandHint(command, args);
    case 'commander.unknownOption':
      return optionHint(command, /'(.*)'/s.exec(message)?.[1] ?? '', args);
    case 'commander.missingArgument':
    case 'commander.excessArguments':
      return `Usage: ${command.createHelp().commandUsage(command)}`;
    case 'commander.optionMissingArgument':
      return `Usage: ${pathOf(command)} ${/(--.*)'/.exec(message)?.[1] ?? '--help'}`;
    default:
      return undefined;
  }
}

function commandHint(command: Command, args: readonly string[]): string {
  const end = args.findIndex((arg) => arg.startsWith('-'));
  const words = (end === -1 ? args : args.slice(0, end)).slice(0, 3).map((word) => word.toLowerCase());
  for (let length = words.length; length > 0; length -= 1) {
    const meant = familiarCommands.get(words.slice(0, length).join(' '));
    if (meant !== undefined) return meant.startsWith('kvorum') ? `Try: ${meant}` : meant;
  }
  const known = command.commands.flatMap((each) => [each.name(), ...each.aliases()]);
  const path = pathOf(command);
  const near = closestName(command.args[0] ?? '', known);
  return near === undefined ? `All commands: ${path} --help` : `Did you mean ${path} ${near}?`;
}

function optionHint(command: Command, given: string, args: readonly string[]): string {
  const word = given.replace(/^-+/, '').replace(/=.*$/s, '');
  // Before the command, only --help and --version are allowed.
  const places = command.parent === null ? command.commands : [command];
  const known = places.flatMap((place) => place.createHelp().visibleOptions(place)).flatMap(({ long }) => long ?? []);
  if (known.includes(`--${word}`)) {
    const named = places.find((place) => args.includes(place.name()))?.name() ?? 'COMMAND';
    return `Write --${word} after the command: ${pathOf(command)} ${named} --${word}`;
  }
  // The -i of age, not that of etcdctl.
  const familiar = word === 'i' && known.includes('--identity') ? '--identity' : (familiarOptions.get(word) ?? '');
  if (familiar !== '' && !familiar.startsWith('--')) return familiar;
  const near =
    familiar.split(' ').find((name) => known.includes(name)) ??
    closestName(`--${word}`, known) ??
    known.find((name) => word.length > 2 && name.includes(word));
  return near === undefined ? `All options: ${pathOf(command)} --help` : `Did you mean ${near}?`;
}

function pathOf(command: Command): string {
  return command.parent === null ? command.name() : `${pathOf(command.parent)} ${command.name()}`;
}

/**
 * commander repeats unknown arguments. They must not be printed if they look like a key, which was given instead of its
 * file.
 */
function withoutKeys(text: string): string {
  return text.replace(/'([^']+)'/g, (whole, given: string) => {
    const likeness = contentForPath(given);
    return likeness === undefined
      ? whole
      : `(not shown, because it looks like ${likeness}; pass the path of its file instead)`;
  });
}
