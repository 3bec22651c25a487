/**
 * Returns the leadership of a placed shard to the first node of its row's `wanted`, so that leaders are spread as
 * planned. That node asks for it, because only it knows whether it is stopping, and whether it has applied its log.
 * Writes wait during the transfer, and do not fail.
 */
import { isJoint, membersOf } from '../shard/configuration/membership.js';
import type { Replica } from '../shard/replica.js';
import type { Placement } from '../registry/placement.js';
import { passBarrier } from '../shard/shard-requests.js';
import { CoalescedTask } from './coalesced-task.js';
import type { PlacedAutopilotDeps, PlacedAutopilotOptions } from './placed-autopilot.js';
import { isFull } from '../placement/node-choice.js';

/** Election timeouts for which a node follows one leader before it asks to take over. */
export const RETURN_TIMEOUTS_MIN = 4;
/**
 * The wait doubles with each request up to this, so that a node that keeps losing its leadership (a slow disk, a bad
 * network) causes few elections. Leading for this long resets it.
 */
const RETURN_TIMEOUTS_MAX = 256;

/** One per placed replica. */
export class LeaderReturn {
  readonly #deps: PlacedAutopilotDeps;
  readonly #options: PlacedAutopilotOptions;
  readonly #replica: Replica;
  readonly #task: CoalescedTask;
  /** The term whose leader this replica has known without a break, and since when. */
  #term: number | undefined;
  #sinceMs = 0;
  #waitTimeouts = RETURN_TIMEOUTS_MIN;

  constructor(deps: PlacedAutopilotDeps, options: PlacedAutopilotOptions, replica: Replica) {
    this.#deps = deps;
    this.#options = options;
    this.#replica = replica;
    this.#task = new CoalescedTask(deps, () => this.#ask());
  }

  /** Call it at least once per election timeout. */
  look(placement: Placement): void {
    const { leader, isLeader, raw, shard } = this.#replica;
    const nowMs = this.#deps.clock.nowMs();
    const term = leader === undefined ? undefined : raw.term;
    if (term === undefined || term !== this.#term) this.#sinceMs = nowMs;
    this.#term = term;
    const timeouts = (nowMs - this.#sinceMs) / this.#options.electionTimeoutMs;
    const isFirst = placement.shards.get(shard)?.wanted[0] === raw.id;
    if (!isFirst || (isLeader && timeouts >= RETURN_TIMEOUTS_MAX)) this.#waitTimeouts = RETURN_TIMEOUTS_MIN;
    if (!isFirst || timeouts < this.#waitTimeouts || !this.#shouldLead(placement)) return;
    this.#sinceMs = nowMs;
    this.#task.ask();
  }

  close(): Promise<void> {
    return this.#task.close();
  }

  async #ask(): Promise<void> {
    const { links, loop, registry } = this.#deps;
    const { leader, raw, shard } = this.#replica;
    if (leader === undefined || (await links.isBehind(leader, membersOf(raw.confState())))) return;
    // With outdated rows, two nodes could each believe that they are first.
    const { nodes, placement } = await registry.read(true);
    if (!this.#shouldLead(placement)) return;
    // A replica that passes a barrier this quickly has caught up, so that the transfer delays writes only briefly.
    // The barrier goes to the leader, and from there to a majority.
    const leaderMs = Math.max(0, ...membersOf(raw.confState()).map((id) => nodes.get(leader)?.roundTripsMs?.[id] ?? 0));
    const hasCaughtUp = await passBarrier(loop.requests(shard), this.#options.electionTimeoutMs / 2 + 2 * leaderMs);
    if (!hasCaughtUp || raw.term !== this.#term || !this.#shouldLead(placement)) return;
    this.#waitTimeouts = Math.min(2 * this.#waitTimeouts, RETURN_TIMEOUTS_MAX);
    this.#replica.notifyCore(() => raw.transferLeader(raw.id));
  }

  #shouldLead({ shards, keyspaces }: Placement): boolean {
    const { loop } = this.#deps;
    const replica = this.#replica;
    const { raw, shard } = replica;
    if (replica.isLeader || !replica.isServing || loop.isStopping || loop.shard(shard) !== replica) return false;
    const row = shards.get(shard);
    if (row?.wanted[0] !== raw.id || keyspaces.get(row.keyspace)?.state === 'dropping') return false;
    if (isFull(this.#deps.registry.local().nodes.get(raw.id)) || this.#deps.disks.hangs(raw.id)) return false;
    const confState = raw.confState();
    // A new leader would start the snapshot for a learner again. And a leader with a full disk refuses all puts.
    return !isJoint(confState) && row.wanted.every((id) => confState.voters.includes(id)) && !replica.isOutOfSpace;
  }
}
