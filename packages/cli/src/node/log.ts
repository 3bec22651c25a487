/** The log of a node: pino to stderr, as JSON or text. */
import type { Writable } from 'node:stream';
import type { Log, LogFields } from '@kvorum/server';
import { type Logger, pino } from 'pino';
import type { LogFormat, LogLevelName } from '../config/process-options.js';
import { LossyOutput } from '../lossy-output.js';

export interface LogOptions {
  readonly level: LogLevelName;
  readonly format: LogFormat;
  /** Whether a person reads the stream. */
  readonly isTty: boolean;
}

/** Creates a log that writes without delay. Lines that the stream does not accept are lost and counted. */
export async function createLog(stream: Writable, { level, format, isTty }: LogOptions): Promise<Log> {
  const output = new LossyOutput(stream, (lines) =>
    log.warn('log lines were lost because they could not be written', { lines }),
  );
  const isPretty = format === 'pretty' || (format === 'auto' && isTty);
  // Loaded only if needed, because it delays the start.
  const show = isPretty
    ? (await import('pino-pretty')).prettyFactory({
        colorize: isTty,
        ignore: 'pid,hostname',
        translateTime: 'SYS:HH:MM:ss.l',
        singleLine: true,
      })
    : (line: string) => line;
  const options = { level, base: null, serializers: {}, timestamp: pino.stdTimeFunctions.isoTime };
  const log = wrap(pino(options, { write: (line) => output.write(show(line)) }), output);
  return log;
}

function wrap(logger: Logger, output: LossyOutput): Log {
  return {
    debug: (message, fields) => logger.debug(plain(fields), message),
    info: (message, fields) => logger.info(plain(fields), message),
    warn: (message, fields) => logger.warn(plain(fields), message),
    error: (message, fields) => logger.error(plain(fields), message),
    get isDebug() {
      return logger.isLevelEnabled('debug');
    },
    get lostLines() {
      return output.lostLines;
    },
    // Always JSON, because the format for people could not keep up.
    audit: {
      write: (text, lines, hasPriority) => output.writeAudit(text, lines, hasPriority),
      get lostLines() {
        return output.lostAuditLines;
      },
    },
    child: (fields) => wrap(logger.child(plain(fields)), output),
  };
}

/** JSON has no 64-bit integers. */
function plain(fields: LogFields = {}): Record<string, unknown> {
  return Object.fromEntries(
    Object.entries(fields).map(([name, value]) => [name, typeof value === 'bigint' ? value.toString() : value]),
  );
}
