/** A log that keeps its audit lines, for tests. */
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import type { Log } from '../../../env/env.js';
import { silentLog } from '../../../env/silent-log.js';
import type { Line } from '../line.js';

export type Written = Line & { readonly seq: number; readonly hasPriority: boolean };

export class AuditLines {
  /** Of all lines. */
  text = '';
  readonly #lines: Written[] = [];
  readonly log: Log = {
    ...silentLog,
    audit: {
      lostLines: 0,
      write: (text, _lines, hasPriority) => {
        this.text += text;
        for (const line of text.trimEnd().split('\n')) this.#lines.push({ ...JSON.parse(line), hasPriority });
      },
    },
  };

  /** The lines since the last call. Waits for `count` of them, and for those that follow in the next turns. */
  async take(count = 0, what = 'audit lines'): Promise<Written[]> {
    await waitFor(() => (this.#lines.length >= count ? true : undefined), what);
    for (let turn = 0; turn < 3; turn += 1) await new Promise((resolve) => setImmediate(resolve));
    return this.#lines.splice(0);
  }
}

/** Without the fields that differ from run to run, or that all lines have. */
export function essentials(line: object): object {
  const common = /^(level|time|event|seq|msg|hasPriority|user|token|address|api|revision)$/;
  return Object.fromEntries(Object.entries(line).filter(([name]) => !common.test(name)));
}
