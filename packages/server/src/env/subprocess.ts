/**
 * A program in a separate process, for work that may crash its process: native code with damaged data.
 *
 * Types only.
 */

export interface SubprocessEnd {
  /** The program had started its work: it calls `process.send` first. An earlier end says nothing about the work. */
  readonly hasBegun: boolean;
  /** Undefined if a signal ended it. */
  readonly exitCode: number | undefined;
  readonly signal: string | undefined;
  /** The last line of its standard error. */
  readonly lastWords: string;
}

/**
 * Runs a file of this package with one argument until it ends. A process that cannot be created counts as ended before
 * its start.
 */
export type RunSubprocess = (program: URL, argument: string) => Promise<SubprocessEnd>;
