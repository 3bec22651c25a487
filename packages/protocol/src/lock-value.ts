/**
 * Reads the value of a lock's key, such as `{"limit":5,"host":"web-1","pid":4711,"askedAt":"2027-01-08T10:00:00.000Z"}`.
 * The fields have this order, so that a preview of the value is enough. A client on another platform may leave out the
 * host and the pid. A caller over HTTP has its address, and no pid. Clients up to 0.6.0 store an empty value.
 */

/** 1 for a value that names no limit. */
export function limitIn(text: string): number {
  return Number(/^\{"limit":([1-9]\d*)[,}]/.exec(text)?.[1] ?? 1);
}

/** The process in a value, for people. Undefined if it names none. */
export function processIn(text: string): string | undefined {
  const [, host, pid] = /"host":"([^"]*)",(?:"pid":(\d+),|"askedAt")/.exec(text) ?? [];
  return pid === undefined ? host : `${host} pid ${pid}`;
}

/** When the lock was asked for, by the clock of the caller. Undefined if the value does not say. */
export function askedAtMsIn(text: string): number | undefined {
  return Date.parse(/"askedAt":"([^"]*)"/.exec(text)?.[1] ?? '') || undefined;
}

/**
 * The candidates that hold a lock: the first ones, as many as all their limits allow. One with a higher limit does not
 * pass one with a lower limit, nor join it, because that one only counts the keys before its own.
 * @param line in order of arrival
 */
export function holdersIn<T>(line: Iterable<T>, limitOf: (candidate: T) => number): T[] {
  const holders: T[] = [];
  let lowest = Number.POSITIVE_INFINITY;
  for (const candidate of line) {
    lowest = Math.min(lowest, limitOf(candidate));
    if (holders.length >= lowest) break;
    holders.push(candidate);
  }
  return holders;
}
