/** `kvorum completion`: prints a script for shell completion. */
import { Argument, Command } from 'commander';
import { bashScript } from '../completion/bash.js';
import { type CompletedCommand, readCommandTree } from '../completion/command-tree.js';
import { fishScript } from '../completion/fish.js';
import { zshScript } from '../completion/zsh.js';
import type { Terminal } from '../terminal.js';

const scripts: Readonly<Record<string, (root: CompletedCommand) => string>> = {
  bash: bashScript,
  zsh: zshScript,
  fish: fishScript,
};

const EXAMPLES = `
Examples:
  kvorum completion bash > /etc/bash_completion.d/kvorum  for all users of this machine
  source <(kvorum completion bash)                        for this shell; add it to ~/.bashrc for all
  source <(kvorum completion zsh)                         after compinit; add it to ~/.zshrc for all
  kvorum completion fish > ~/.config/fish/completions/kvorum.fish`;

export function completionCommand(terminal: Terminal): Command {
  return new Command('completion')
    .summary('print a script for shell completion')
    .description("Prints a script that completes this version's commands and options.")
    .addArgument(new Argument('<shell>', 'the shell').choices(Object.keys(scripts)))
    .addHelpText('after', EXAMPLES)
    .action((shell: string, _flags: object, self: Command) => {
      const root = self.parent ?? self;
      terminal.stdout.write(scripts[shell]?.(readCommandTree(root)) ?? '');
    });
}
