/**
 * Finds out from the end of a program's stderr why it has failed, for `kvorum queue work`. That is usually the last line
 * before the calls of a stack trace. Python prints the calls first, and log lines can follow its exception.
 *
 * The text does not say whether a program has handled an exception, so that is a guess. The job keeps the text, too.
 */
import { stripVTControlCharacters } from 'node:util';

/** What Node.js, Java, Go and Rust print after the cause of a crash: mostly calls. */
const AFTER_CAUSE = /^(?:\s|\}?$|Node\.js v\d|goroutine \d|\[signal |\S+\(.*\)$|exit status \d|note: run with )/;
const PYTHON_CALL = /^ {2}File ".*", line \d/;
/** Python reports these errors, often while it exits, but they do not end the program. */
const PYTHON_IGNORED =
  /^(?:Exception ignored |.*Task exception was never retrieved\nfuture: ).*\nTraceback.*\n(?: .*\n)+.*$/gm;
/** Each line of an exception group has a bar or a plus sign in its margin. */
const PYTHON_GROUP = /^ {2}\+ Exception Group Traceback.*\n(?: +[|+].*\n)+/gm;
/** A log line has a time or a level near its start. Python's warnings count, too. */
const LOG_LINE = /^\W?\d{4}-\d\d-\d\d|^.{0,40}\b(?:DEBUG|INFO|WARN(?:ING)?|ERROR|CRITICAL|FATAL)\b|^\{"|\wWarning: /;
const ERROR_LEVEL = /\b(?:ERROR|CRITICAL|FATAL)\b|"(?:error|critical|fatal)"/;
/** Python exits with this code after an exception that nothing has caught. */
const UNCAUGHT_CODE = 1;
/** The code of a killed program is this plus the number of the signal. */
const SIGNAL_CODES_START = 128;
const MESSAGE_LINES_MAX = 5;

/** One line, which is empty if stderr has no reason. */
export function failureReason(stderr: string, exitCode: number): string {
  const lines = `${stripVTControlCharacters(stderr).trimEnd()}\n`
    .replace(/\r\n?/g, '\n')
    .replace(PYTHON_IGNORED, '')
    .replace(PYTHON_GROUP, asPlainTraceback)
    .split('\n');
  const at = exceptionAt(lines);
  const logAt = lines.findIndex((line, index) => index > at && LOG_LINE.test(line));
  // A program that went on logging, and was then killed, has handled its exception.
  const isKilled = exitCode > SIGNAL_CODES_START;
  if (at === -1 || (logAt !== -1 && isKilled)) {
    const lastLine = lines.findLast((line) => !AFTER_CAUSE.test(line)) ?? oneLine(lines);
    return isKilled && isRoutineLog(lastLine) ? '' : lastLine;
  }
  const message = lines.slice(at, logAt === -1 ? undefined : logAt);
  const lastAt = lines.findLastIndex((line) => !AFTER_CAUSE.test(line) && !isRoutineLog(line));
  const last = lines[lastAt] ?? '';
  // Python's logging prints a line with the level, and then the traceback.
  const before = lines[lines.findLastIndex((line, index) => index < at && line.startsWith('Traceback ')) - 1] ?? '';
  const isHandled = exitCode !== UNCAUGHT_CODE || ERROR_LEVEL.test(before);
  // A message of several lines often has indented ones. `sys.exit(TEXT)` prints a plain line, after all log lines.
  const isInMessage = lastAt < at + message.length && message.some((line) => line.startsWith(' '));
  const isExitText = !LOG_LINE.test(last) && isRoutineLog(lines[lastAt - 1] ?? '');
  return lastAt > at && (isExitText || (isHandled && !isInMessage)) ? last : oneLine(message);
}

/** The index of the exception after the last Python call, or -1. Of chained exceptions, the last has ended the program. */
function exceptionAt(lines: readonly string[]): number {
  const callAt = lines.findLastIndex((line) => PYTHON_CALL.test(line));
  return callAt === -1 ? -1 : lines.findIndex((line, index) => index > callAt && /^\S/.test(line));
}

/** The group's own message says nothing, so the result names the exceptions in it. */
function asPlainTraceback(group: string): string {
  const exceptions = group.split(/^ +\+.*\n/m).map((part) => {
    const lines = part.replace(/^ +\| ?/gm, '').split('\n');
    return oneLine(lines.slice(Math.max(0, exceptionAt(lines))));
  });
  const inner = new Set(exceptions.filter((text) => text !== '' && !/\(\d+ sub-exceptions?\)/.test(text)));
  return `Traceback (most recent call last):\n  File "", line 0\n${[...inner].join('; ')}\n`;
}

function isRoutineLog(line: string): boolean {
  return LOG_LINE.test(line) && !ERROR_LEVEL.test(line);
}

function oneLine(lines: readonly string[]): string {
  const texts = lines.map((line) => line.trim()).filter(Boolean);
  return texts.slice(0, MESSAGE_LINES_MAX).join(' ');
}
