/** An error that ends the command, with its exit code. */
import { systemWords } from '@kvorum/protocol';
import { type ExitName, exitCodes } from './exit-codes.js';

export interface CommandErrorDetails {
  /** A stable code for programs. Default: the name of the exit code. */
  readonly code?: string | undefined;
  /** What to do about it. */
  readonly hint?: string | undefined;
  readonly cause?: unknown;
  /** More fields for the JSON output. */
  readonly fields?: Readonly<Record<string, unknown>> | undefined;
}

export class CommandError extends Error {
  override readonly name = 'CommandError';
  readonly exit: ExitName;
  readonly code: string;
  readonly hint: string | undefined;
  readonly fields: Readonly<Record<string, unknown>>;

  constructor(exit: ExitName, message: string, details: CommandErrorDetails = {}) {
    super(message, details.cause === undefined ? undefined : { cause: details.cause });
    this.exit = exit;
    this.code = details.code ?? exit;
    this.hint = details.hint;
    this.fields = details.fields ?? {};
  }

  get exitCode(): number {
    return exitCodes[this.exit].code;
  }
}

/** The arguments of a command are wrong. */
export function usageError(message: string, hint?: string): CommandError {
  return new CommandError('usage', message, { code: 'INVALID_USAGE', hint });
}

/** The message of any error. For a system error, a description of its code. */
export function wordsOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const code = 'code' in error && typeof error.code === 'string' ? error.code : '';
  const words = systemWords(code);
  return words !== code || error.message === '' ? words : error.message;
}
