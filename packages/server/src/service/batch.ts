/** A batch is not an operation: each of its items passes `execute`, and succeeds or fails by itself. */

/** Starts all items in this turn, so that writes share log entries and reads share one leadership check. */
export function runBatch<Item, Result>(
  items: readonly Item[],
  start: (item: Item) => Promise<Result>,
  failed: (cause: unknown) => Result,
): Promise<Result[]> {
  const run = (item: Item): Promise<Result> | Result => {
    try {
      return start(item).catch(failed);
    } catch (cause) {
      return failed(cause);
    }
  };
  return Promise.all(items.map(run));
}
