/** Distributes work to several processes: each child gets a job, returns the result, and gets the next. */
import { fork } from 'node:child_process';

/** Rejects if a child ends early. */
export async function runInProcesses<Order extends object, Result>(
  script: string,
  orders: readonly Order[],
  jobs: number,
  onResult: (result: Result) => void,
): Promise<void> {
  const waiting = [...orders];
  const work = (): Promise<void> =>
    new Promise((resolve, reject) => {
      const child = fork(script, { serialization: 'advanced' });
      const next = (): void => {
        const order = waiting.shift();
        if (order === undefined) child.disconnect();
        else child.send(order);
      };
      child.on('message', (result: Result) => {
        onResult(result);
        next();
      });
      child.on('error', reject);
      child.on('exit', (code) => (code === 0 ? resolve() : reject(new Error(`a child ended with ${String(code)}`))));
      next();
    });
  await Promise.all(Array.from({ length: Math.min(jobs, orders.length) }, work));
}

/**
 * The main function of a child process: runs jobs. If the parent is gone, it ends at once and without output, even
 * during a run.
 */
export function serveOrders<Order, Answer>(run: (order: Order) => Promise<Answer>): void {
  omitStacks();
  process.on('disconnect', () => process.exit(0));
  process.on('message', (order: Order) => {
    void run(order).then((answer) => {
      if (process.connected) process.send?.(answer, undefined, undefined, () => undefined);
    });
  });
}

/** Errors get no stacks, which take a seventh of the time of many runs. A failed seed has them when it runs alone. */
export function omitStacks(): void {
  Error.stackTraceLimit = 0;
}
