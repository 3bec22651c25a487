/**
 * `kvorum recover`: continues a cluster that has lost its majority for good. Works offline, on the data directories of
 * stopped nodes.
 */
import { existsSync } from 'node:fs';
import { Command, InvalidArgumentError, Option } from 'commander';
import { CommandError, usageError } from '../command-error.js';
import { explainRecoveryFailure } from '../recovery/recovery-failures.js';
import { formatPlan, formatRecovered, formatSaved } from '../recovery/format-plan.js';
import { printJson, printLines } from '../output.js';
import type { Terminal } from '../terminal.js';

interface RecoverFlags {
  readonly plan?: boolean;
  readonly apply?: boolean;
  readonly save?: string;
  readonly dataDir: readonly string[];
  readonly bumpRevision?: number;
  readonly acceptCorrupt?: boolean;
  readonly json?: boolean;
}

const EXAMPLES = `
Examples:
  kvorum recover --plan --data-dir /data/4 --data-dir /data/5
  kvorum recover --apply --data-dir /data/4
  kvorum recover --save survivor.backup --data-dir /data/6

Use kvorum recover only if the lost nodes will never come back. Never start those nodes again with their old data.`;

export function recoverCommand(terminal: Terminal): Command {
  const directories = new Option(
    '--data-dir <path>',
    'data directory of a stopped node; repeat it for each surviving node, so that the newest data is found',
  );
  directories.argParser((path: string, before: readonly string[] | undefined) => [...(before ?? []), path]);
  return new Command('recover')
    .summary('recover a cluster that has lost a majority of its nodes')
    .description(
      'Last resort when a majority of the voters is lost for good. Stop the surviving nodes, run --plan to find the data directory with the newest data, then --apply to rebuild the cluster from it.',
    )
    .option('--plan', 'show what can be recovered and what would be lost; changes nothing')
    .option(
      '--apply',
      'carry out the recovery: takes the newest data of all given directories, and writes it into the first one. The old data of that directory is kept in a subfolder',
    )
    .option(
      '--save <file>',
      'write the keyspaces other than default to a new backup file, for kvorum keyspace restore; changes nothing else',
    )
    .addOption(directories.makeOptionMandatory())
    .option(
      '--bump-revision <n>',
      'skip this many revisions, so that none is used twice; keep the default unless more writes than that may be lost (default: 1000000000)',
      parseCount,
    )
    .option('--accept-corrupt', 'use a copy of the data that is marked as corrupt, if there is no better copy')
    .option('--json', 'print JSON')
    .addHelpText('after', EXAMPLES)
    .action((flags: RecoverFlags) => recover(terminal, flags));
}

async function recover({ stdout, commandName }: Terminal, flags: RecoverFlags): Promise<void> {
  const { dataDir: dataDirs, bumpRevision: raiseBy, acceptCorrupt, save: file } = flags;
  if ([flags.plan, flags.apply, file].filter((mode) => mode !== undefined).length !== 1) {
    throw new CommandError('usage', `use either --plan or --apply${file === undefined ? '' : ' or --save'}`, {
      hint: 'Start with --plan, which changes nothing.',
    });
  }
  if (file === '') throw usageError('the file name is empty');
  if (file !== undefined && existsSync(file))
    throw new CommandError('failed', `${file} already exists`, { code: 'FILE_EXISTS', hint: 'Choose another name.' });
  const { applyRecovery, planRecovery, saveRecoverable } = await import('@kvorum/server');
  try {
    if (flags.plan === true) {
      const plan = await planRecovery(dataDirs);
      if (flags.json === true) printJson(stdout, plan);
      else printLines(stdout, formatPlan(plan, commandName));
    } else if (file !== undefined) {
      const saved = await saveRecoverable({ dataDirs, acceptCorrupt, file });
      if (flags.json === true) printJson(stdout, { file, ...saved });
      else printLines(stdout, formatSaved(saved, file, commandName));
    } else {
      const recovered = await applyRecovery({ dataDirs, raiseBy, acceptCorrupt });
      if (flags.json === true) printJson(stdout, recovered);
      else printLines(stdout, formatRecovered(recovered, commandName, raiseBy));
    }
  } catch (error) {
    throw explainRecoveryFailure(error, dataDirs, file !== undefined);
  }
}

function parseCount(text: string): number {
  const count = Number(text);
  if (!/^\d{1,13}$/.test(text) || count < 1 || count > 1e12)
    throw new InvalidArgumentError('allowed: 1 to 1000000000000');
  return count;
}
