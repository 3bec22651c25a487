/** The connections of a client and their distances, by address. All its keyspaces share them. */
import type { Channel, Connections } from '../base/deps.js';
import { closedError } from '../base/errors.js';
import { Distance } from './distance.js';

export class Channels {
  readonly #connections: Connections;
  readonly #open = new Map<string, Channel>();
  readonly #distances = new Map<string, Distance>();
  #isShared = false;
  isClosed = false;

  constructor(connections: Connections) {
    this.#connections = connections;
  }

  /** For the message of a timeout, if every address in use waits for DNS. */
  get dnsProblem(): string | undefined {
    const problems = [...this.#open.values()].map(({ lookupProblem }) => lookupProblem);
    return problems.includes(undefined) ? undefined : problems[0];
  }

  /** Throws CANCELLED after the close, because nobody would close a new connection. */
  to(address: string): Channel {
    let channel = this.#open.get(address);
    if (channel !== undefined) return channel;
    if (this.isClosed) throw closedError({});
    channel = this.#connections.open(address);
    this.#open.set(address, channel);
    if (this.#isShared) channel.share?.();
    return channel;
  }

  distanceTo(address: string): Distance {
    return this.#distances.getOrInsertComputed(address, () => new Distance());
  }

  /** Call this when a second keyspace begins to use them. */
  share(): void {
    this.#isShared = true;
    for (const channel of this.#open.values()) channel.share?.();
  }

  async closeOne(address: string): Promise<void> {
    const channel = this.#open.get(address);
    this.#open.delete(address);
    this.#distances.delete(address);
    await channel?.close();
  }

  async close(): Promise<void> {
    this.isClosed = true;
    await Promise.all([...this.#open.keys()].map((address) => this.closeOne(address)));
  }
}
