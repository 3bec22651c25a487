/** What the commands for users, roles and tokens share. */
import { Command, Option } from 'commander';
import { addClientFlags, type ClientFlags } from './client-flags.js';

export const RIGHTS_WAIT = 'time limit for the answer (default: 15s)';
export const NEW_PASSWORD_FLAG = '--new-password-file';

export interface NewPasswordFlags extends ClientFlags {
  readonly newPasswordFile?: string;
}

/** A command with the flags of a client. `examples` are without the word `kvorum`. */
export function rightsCommand(name: string, summary: string, ...examples: readonly string[]): Command {
  const lines = [examples.length === 1 ? '\nExample:' : '\nExamples:', ...examples.map((each) => `  kvorum ${each}`)];
  const command = new Command(name)
    .summary(summary)
    .description(`${summary.replace(/^./, (first) => first.toUpperCase())}.`);
  return addClientFlags(command, RIGHTS_WAIT).addHelpText('after', lines.join('\n'));
}

export function newPasswordOption(): Option {
  return new Option(`${NEW_PASSWORD_FLAG} <file>`, 'file with the new password (default: a prompt, or standard input)');
}
