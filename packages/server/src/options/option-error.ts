/** Problems with given options, and the error that reports them. */

/** One thing wrong with one option. */
export interface OptionProblem {
  /** The option's name, or the unknown given name. */
  readonly option: string;
  /** What was given. */
  readonly value: unknown;
  /** What is allowed, in words or as a range. */
  readonly allowed: string;
  /** A sentence with the option, the value and what is allowed. */
  readonly message: string;
  /** The message without `option NAME: `, for a text that names the option already. Undefined for other messages. */
  readonly reason?: string;
}

/** A problem whose message is the option's name and `reason`. */
export function optionProblem(option: string, value: unknown, allowed: string, reason: string): OptionProblem {
  return { option, value, allowed, reason, message: `option ${option}: ${reason}` };
}

/** A problem with a value outside of what is allowed. */
export function notAllowed(option: string, value: unknown, allowed: string): OptionProblem {
  return optionProblem(option, value, allowed, `${showGiven(value)} is invalid; allowed: ${allowed}`);
}

/** Invalid options. `option`, `value` and `allowed` are those of the first problem; `problems` has all. */
export class OptionError extends Error {
  override readonly name = 'OptionError';
  /** The same for every option. */
  readonly code = 'INVALID_OPTION';
  /** Always false: correct the options first. */
  readonly retryable = false;
  /** The name of the first wrong option. */
  readonly option: string;
  /** The value that it was given. */
  readonly value: unknown;
  /** The values that it allows, in words. */
  readonly allowed: string;
  /** All problems, including the first. */
  readonly problems: readonly OptionProblem[];

  constructor(first: OptionProblem, others: readonly OptionProblem[] = []) {
    const problems = [first, ...others];
    super(problems.map((problem) => problem.message).join('\n'));
    this.option = first.option;
    this.value = first.value;
    this.allowed = first.allowed;
    this.problems = problems;
  }
}

/** Invisible characters, and spaces other than the ordinary one. */
export const invisible = /(?! )[\p{Zs}\p{Cf}]/gu;

/**
 * The given value for a message: shortened, quoted if it is text, and with invisible characters written out, such as
 * no-break spaces from web pages.
 */
export function showGiven(value: unknown): string {
  const json = typeof value === 'bigint' ? String(value) : (JSON.stringify(value) ?? String(value));
  const text = json.replaceAll(invisible, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`);
  return text.length > 80 ? `${text.slice(0, 77)}…` : text;
}
