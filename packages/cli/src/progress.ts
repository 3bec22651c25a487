/** Shows progress: a bar in a terminal, occasional lines in a log, nothing with --json. */
import type { Terminal } from './terminal.js';

/** Receives progress. */
export interface Progress {
  update(done: number): void;
  /** Call this when everything is done. */
  finish(): void;
  /** Call this after a failure, or to end without a last line. */
  stop(): void;
}

export interface ProgressOptions {
  /** The activity, such as `verifying`. */
  readonly label: string;
  /** The total amount, in the unit of `update`. Undefined if unknown. It is read for each line. */
  readonly total: number | undefined;
  /** Formats an amount, such as `3.1 MiB`. */
  readonly show: (done: number) => string;
  readonly isJson: boolean;
  /** `stop` removes the bar, because a summary follows. */
  readonly isErased?: boolean;
  readonly nowMs?: () => number;
}

const BAR_WIDTH = 30;
const REDRAW_MS = 100;
const LINE_MS = 5000;

/** Shows progress on stderr. */
export function showProgress(terminal: Pick<Terminal, 'stderr' | 'isErrorTty'>, options: ProgressOptions): Progress {
  const { label, isJson, nowMs = () => performance.now() } = options;
  if (isJson) return silent;
  const { stderr, isErrorTty } = terminal;
  let done = 0;
  let shownMs = nowMs();
  let isShown = false;
  const show = (isDone: boolean): void => {
    const state = isDone ? `done, ${options.show(done)}` : stateOf(done, options, isErrorTty);
    // `\x1b[K` deletes the rest of a longer previous text.
    stderr.write(isErrorTty ? `\r${label} ${state}\x1b[K` : `${label} ${state}\n`);
    isShown = true;
    shownMs = nowMs();
  };
  const end = (): void => {
    if (isErrorTty && isShown) stderr.write(options.isErased === true ? '\r\x1b[K' : '\n');
    isShown = false;
  };
  return {
    update(amount) {
      done = amount;
      if (nowMs() - shownMs >= (isErrorTty ? REDRAW_MS : LINE_MS)) show(false);
    },
    finish() {
      show(true);
      end();
    },
    stop: end,
  };
}

export const silent: Progress = { update: () => undefined, finish: () => undefined, stop: () => undefined };

/** The total may be an estimate, so the bar never shows more than 99 %. */
function stateOf(done: number, { total, show }: ProgressOptions, hasBar: boolean): string {
  if (total === undefined || total === 0) return show(done);
  const part = Math.min(0.99, done / total);
  const filled = Math.floor(part * BAR_WIDTH);
  const bar = hasBar ? `[${'#'.repeat(filled)}${'.'.repeat(BAR_WIDTH - filled)}] ` : '';
  return `${bar}${Math.floor(part * 100)} % (${show(done)})`;
}

/** Formats a number of bytes. */
export function showBytes(bytes: number): string {
  const units = ['bytes', 'KiB', 'MiB', 'GiB', 'TiB'];
  const power = bytes < 1024 ? 0 : Math.min(units.length - 1, Math.floor(Math.log2(bytes) / 10));
  return `${power === 0 ? bytes : (bytes / 1024 ** power).toFixed(1)} ${units[power]}`;
}
