/** Options for logging and V8. They apply to the process, not to the node, but are set in the same way. */
import { boolean, oneOf } from '@kvorum/server/options/option-kinds.js';
import { option } from '@kvorum/server/options/option-row.js';
import type { OptionValues } from '@kvorum/server/options/option-table.js';

/** Node.js does not support changing V8's flags at run time, so that is done only where it was tested. */
export const TUNED_NODE_MAX = 26;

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
  tuneV8: option({
    group: 'Process',
    kind: boolean(),
    default: Number.parseInt(process.versions.node, 10) <= TUNED_NODE_MAX,
    defaultWords: `true up to Node.js ${TUNED_NODE_MAX}`,
    description: "change V8's flags at run time, which saves CPU and memory, but is not supported by Node.js",
  }),
};

export type ProcessOptions = OptionValues<typeof processTable>;
export type LogLevelName = ProcessOptions['logLevel'];
export type LogFormat = ProcessOptions['logFormat'];
