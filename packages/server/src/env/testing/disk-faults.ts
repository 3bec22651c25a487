/** Planned faults of a {@link MemoryDisk}: an error or a stall, for certain calls. */
import { DiskError } from '../disk.js';

export type DiskOperation =
  | 'access'
  | 'append'
  | 'list'
  | 'lock'
  | 'makeDir'
  | 'open'
  | 'read'
  | 'readFile'
  | 'remove'
  | 'rename'
  | 'space'
  | 'sync'
  | 'syncDir'
  | 'truncate'
  | 'write';

export interface FaultPlan {
  readonly operation: DiskOperation;
  /** Only paths that contain this text. Default: all. */
  readonly path?: string;
  /** Matching calls that pass first. Default 0. */
  readonly skip?: number;
  /** Number of affected calls. Default 1. */
  readonly count?: number;
}

interface Fault {
  readonly plan: FaultPlan;
  skip: number;
  count: number;
  readonly code: string | undefined;
  readonly released: Promise<void> | undefined;
}

/** The planned faults of one disk. */
export class DiskFaults {
  /** Duration of each call; none by default. */
  delay: ((operation: DiskOperation, path: string) => Promise<void>) | undefined;
  /** A lasting fault: returns the code that a call fails with. */
  trouble: ((operation: DiskOperation, path: string) => string | undefined) | undefined;
  readonly #faults: Fault[] = [];
  #isHalted = false;

  /** Makes calls fail with a system code (`EIO`, `ENOSPC`, …). */
  fail(plan: FaultPlan, code: string): void {
    this.#faults.push({ plan, skip: plan.skip ?? 0, count: plan.count ?? 1, code, released: undefined });
  }

  /** Makes calls wait until the returned function is called. */
  stall(plan: FaultPlan): () => void {
    const { promise: released, resolve: release } = Promise.withResolvers<void>();
    this.#faults.push({ plan, skip: plan.skip ?? 0, count: plan.count ?? 1, code: undefined, released });
    return release;
  }

  /** The process is dead: no call returns any more. */
  halt(): void {
    this.#isHalted = true;
  }

  /** Passes, waits, or throws, as planned for a call. */
  async pass(operation: DiskOperation, path: string): Promise<void> {
    if (this.#isHalted) await never();
    if (this.delay !== undefined) await this.delay(operation, path);
    for (const fault of this.#faults) {
      if (fault.plan.operation !== operation || !path.includes(fault.plan.path ?? '') || fault.count === 0) continue;
      if (fault.skip > 0) {
        fault.skip--;
        continue;
      }
      fault.count--;
      if (fault.code !== undefined) throw new DiskError(operation, path, fault.code);
      await fault.released;
    }
    this.check(operation, path);
    if (this.#isHalted) await never();
  }

  /** Throws if a lasting fault affects the call. */
  check(operation: DiskOperation, path: string): void {
    const code = this.trouble?.(operation, path);
    if (code !== undefined) throw new DiskError(operation, path, code);
  }
}

function never(): Promise<never> {
  return new Promise(() => {});
}
