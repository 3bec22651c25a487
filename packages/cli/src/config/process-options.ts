/** Options for logging. They apply to the process, not to the node, but are set in the same way. */
import { oneOf } from '@kvorum/server/options/option-kinds.js';
import { option } from '@kvorum/server/options/option-row.js';
import type { OptionValues } from '@kvorum/server/options/option-table.js';

export const processTable = {
  logLevel: option({
    group: 'Process',
    kind: oneOf(['trace', 'debug', 'info', 'warn', 'error', 'silent'], { warning: 'warn' }),
    default: 'info',
    description: 'lowest level to log',
  }),
  logFormat: option({
    group: 'Process',
    kind: oneOf(['auto', 'json', 'pretty']),
    default: 'auto',
    defaultWords: 'auto: pretty on a terminal, else json',
    description: 'format of the log on stderr',
  }),
};

export type ProcessOptions = OptionValues<typeof processTable>;
export type LogLevelName = ProcessOptions['logLevel'];
export type LogFormat = ProcessOptions['logFormat'];
