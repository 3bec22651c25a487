/**
 * Makes one client's calls with the same job id take effect in the order in which they were made. Such a call is
 * several requests, so `remove(id)` could otherwise delete the job of a later `add`.
 *
 * It works like a readers-writer lock for each id: a read waits for earlier writes, and a write for all earlier calls.
 * An add need not wait for an add in the same lane, because a lane keeps its own order (`adder.ts`).
 */

/** The open calls with one id. The promises never reject. */
interface Open {
  readonly writes: Promise<unknown> | undefined;
  readonly all: Promise<unknown>;
  /** The lane of the last call, if that call is an add. */
  readonly lane: object | undefined;
}

export class IdOrder {
  readonly #open = new Map<string, Open>();

  /** Resolves when the writes so far have ended. Undefined if there are none. */
  writesOf(id: string): Promise<unknown> | undefined {
    return this.#open.get(id)?.writes;
  }

  /**
   * Registers a call. Returns what it must wait for, if anything.
   * @param kind an add passes its lane
   */
  enter(ids: readonly string[], kind: 'read' | 'write' | object, call: Promise<unknown>): Promise<unknown> | undefined {
    const lane = typeof kind === 'object' ? kind : undefined;
    const earlier = [...new Set(ids.flatMap((id) => this.#open.get(id) ?? []))];
    // A call can give up before the calls that it waits for have ended.
    const all = Promise.allSettled([call, ...earlier.map((each) => each.all)]).then(() => {
      for (const id of ids) if (this.#open.get(id) === open) this.#open.delete(id);
    });
    const open: Open = { writes: kind === 'read' ? earlier[0]?.writes : all, all, lane };
    for (const id of ids) this.#open.set(id, open);
    if (kind === 'read') return open.writes;
    const awaited = earlier.filter((each) => lane === undefined || each.lane !== lane);
    return awaited.length === 0 ? undefined : Promise.all(awaited.map((each) => each.all));
  }
}
