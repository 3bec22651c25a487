/** Makes the user type the name of a keyspace or a queue before a step that cannot be undone. */
import { createInterface } from 'node:readline';
import { usageError } from './command-error.js';
import type { Terminal } from './terminal.js';

export interface Question {
  readonly name: string;
  readonly isJson: boolean;
  /** What will happen. */
  readonly warning: string;
  /** Completes "nothing was". */
  readonly undone: string;
  /** How to do without the question. */
  readonly hint: string;
}

/** Throws unless the name is typed. */
export async function confirmName(
  terminal: Terminal,
  { name, isJson, warning, undone, hint }: Question,
): Promise<void> {
  if (isJson) throw usageError(`--json cannot ask for the name; nothing was ${undone}`, hint);
  terminal.stderr.write(`${warning}\nType its name to go on: `);
  const lines = createInterface({ input: terminal.stdin, terminal: false });
  const typed = await lines[Symbol.asyncIterator]().next();
  lines.close();
  // Only a terminal shows the typed line with its end.
  if (typed.done === true || !terminal.isErrorTty) terminal.stderr.write('\n');
  if (typed.done === true) throw usageError(`no name was typed; nothing was ${undone}`, hint);
  if (typed.value.trim() !== name) throw usageError(`the typed name is not ${name}; nothing was ${undone}`);
}
