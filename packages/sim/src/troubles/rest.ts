/** Whether a cluster has come to rest, by its copies, elections, messages and connections. */
import { isPlaced } from '@kvorum/server/internal/registry/placement.js';
import { logEvents } from '@kvorum/server/internal/shard/log-events.js';
import type { LoggedEvent } from '../machine/machine.js';
import type { SimCluster } from '../sim-cluster.js';
import { Tally } from '../world/tally.js';

const REST_SECONDS = 30;
const RESTS_WITHIN_SECONDS = 120;
/** A node dials a dead one again after 750 ms on average, however many shards they have. */
const REDIALS = REST_SECONDS / 0.75;

type Activity = Readonly<Record<'copies' | 'elections' | 'messages' | 'connections', number>>;

/** What a cluster that has changed may need beyond the usual. */
interface Allowance {
  /** Of its messages and connections. */
  readonly factor: number;
  /** Dead nodes whose redials come on top. */
  readonly redialed: number;
}

export class Rest {
  /** How many copies of each shard have begun. */
  readonly copies = new Tally();
  /** Their sum, without `default` and the system shard. */
  placedCopies = 0;
  #endedCopies = 0;
  #elections = 0;
  #usual: Activity = { copies: 0, elections: 0, messages: 0, connections: 0 };
  #usualNodes = 0;
  readonly #cluster: SimCluster;

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
  }

  logged({ event, shard, role }: LoggedEvent): void {
    if (event === logEvents.sendingSnapshot) this.copies.add(`shard ${shard}`);
    if (event === logEvents.sendingSnapshot && isPlaced(shard)) this.placedCopies += 1;
    if (event === logEvents.snapshotEnded) this.#endedCopies += 1;
    if (event === logEvents.roleChanged && (role === 'candidate' || role === 'leader')) this.#elections += 1;
  }

  /** Counts the messages and connections of a cluster without a trouble. */
  async learn(): Promise<void> {
    const before = this.#totals();
    await this.#sleep(REST_SECONDS);
    this.#usual = this.#since(before);
    this.#usualNodes = this.#running();
    this.#cluster.log.add('--', `usual in ${REST_SECONDS} s: ${JSON.stringify(this.#usual)}`);
  }

  /**
   * Resolves with undefined at the end of the first quiet period, or in the end with the last period's figures.
   * @param asking settles when the operator stops asking for `health`, which makes messages and connections of its own
   */
  async whyNot(allowance: Allowance, asking?: unknown): Promise<string | undefined> {
    const earlier: Activity[] = [];
    let askedUntil = Number.POSITIVE_INFINITY;
    const stop = (): void => void (askedUntil = earlier.length);
    Promise.resolve(asking).then(stop, stop);
    for (let seconds = 0; ; seconds += 1) {
      earlier.push(this.#totals());
      const before = earlier[seconds - REST_SECONDS];
      if (before !== undefined) {
        const now = this.#since(before);
        const figures = `${JSON.stringify(now)} in ${REST_SECONDS} s, and earlier ${JSON.stringify(this.#usual)}`;
        if (this.#isQuiet(now, allowance)) {
          this.#cluster.log.add('--', `at rest after ${seconds} s: ${figures}`);
          return undefined;
        }
        const isOwn = now.copies + now.elections > 0 || seconds >= askedUntil + REST_SECONDS;
        if (seconds >= RESTS_WITHIN_SECONDS && isOwn) return figures;
      }
      await this.#sleep(1);
    }
  }

  /** The limits grow with the cluster. */
  #isQuiet({ copies, elections, messages, connections }: Activity, { factor, redialed }: Allowance): boolean {
    const times = 2 * factor * Math.max(1, this.#running() / this.#usualNodes);
    const connectionsMax = times * this.#usual.connections + REDIALS * redialed * this.#running();
    return copies + elections === 0 && messages <= times * this.#usual.messages && connections <= connectionsMax;
  }

  #running(): number {
    return this.#cluster.machines.filter(({ isOn }) => isOn).length;
  }

  /** A copy counts at its start and at its end. */
  #totals(): Activity {
    const sum = (name: 'messages' | 'connections'): number =>
      this.#cluster.machines.reduce((total, { traffic }) => total + traffic[name], 0);
    const copies = this.copies.total() + this.#endedCopies;
    return { copies, elections: this.#elections, messages: sum('messages'), connections: sum('connections') };
  }

  #since(before: Activity): Activity {
    const now = this.#totals();
    const more = (name: keyof Activity): number => now[name] - before[name];
    return {
      ...{ copies: more('copies'), elections: more('elections') },
      ...{ messages: more('messages'), connections: more('connections') },
    };
  }

  #sleep(seconds: number): Promise<void> {
    return new Promise((resolve) => this.#cluster.queue.after(1000 * seconds, resolve));
  }
}
