/** Explains errors of a recovery. */
import { isDiskFull } from '@kvorum/server/internal/env/disk.js';
import { CommandError } from '../command-error.js';
import type { ExitName } from '../exit-codes.js';
import { dataDirFlags } from './format-plan.js';

const endings: Readonly<Record<string, { readonly exit: ExitName; readonly hint?: string }>> = {
  DATA_DIR_LOCKED: { exit: 'cannotStart', hint: 'Stop the node first: recover works on stopped nodes only.' },
  DATA_DIR_FOREIGN: {
    exit: 'failed',
    hint: 'Use the --data-dir of a node. Leave out those of new nodes, which have no data.',
  },
  DATA_DIR_UNUSABLE: { exit: 'cannotStart' },
  DATA_DIR_OTHER_CLUSTER: { exit: 'failed' },
  DATA_DIR_NEWER_FORMAT: { exit: 'failed', hint: 'Use the newer version of kvorum that wrote the data.' },
  DATA_DIR_DAMAGED: { exit: 'dataDamaged' },
};

/** Explains an error; unknown ones are returned unchanged. */
export function explainRecoveryFailure(error: unknown, dataDirs: readonly string[], isSave = false): unknown {
  if (!(error instanceof Error) || error instanceof CommandError) return error;
  const code = 'code' in error && typeof error.code === 'string' ? error.code : '';
  if (error.name === 'DiskError' || error.name === 'StoreError') {
    const isFull = isDiskFull(error) || isDiskFull(error.cause);
    const hint = `The old data was not changed.${isFull ? ' Recovery needs disk space for a second copy of the data.' : ''}`;
    return new CommandError(
      'diskFailed',
      `${isSave ? 'nothing was saved' : 'the node was not recovered'}: ${error.message}`,
      { code, hint, cause: error },
    );
  }
  const ending = endings[code];
  if (ending === undefined) return error;
  const toPlan = `Nothing was changed. To see what can be used: kvorum recover --plan ${dataDirFlags(dataDirs)}`;
  const hint = ending.exit === 'dataDamaged' ? toPlan : ending.hint;
  return new CommandError(ending.exit, error.message, { code, hint, cause: error });
}
