/** Faults that a node can tell from a busy moment only by how long they last: a hung disk, and missing or slow links. */
import type { DiskState } from '../autopilot/hung-disks.js';
import { roughTime } from '../cluster/health/words.js';
import { type Warning, warn } from '../env/warnings.js';
import type { NodeStats } from '../membership/calls/call-table.js';
import type { NodeDirectory } from '../membership/node-directory.js';
import { least } from '../placement/node-choice.js';
import type { NodeParts } from './node-parts.js';

/** One write to the log hangs after this time, in milliseconds. */
const LOG_HUNG_MS = 10_000;
/** The same for a store, which writes much more at once. */
const STORE_HUNG_MS = 30_000;
/** After this time, either write may be the start of a hang. */
const LATE_MS = 3_000;

export interface LastingFaultsDeps extends Pick<NodeParts, 'env' | 'options' | 'ports' | 'storage'> {
  readonly directory: Pick<NodeDirectory, 'peers'>;
}

/** One per node. */
export class LastingFaults {
  readonly #deps: LastingFaultsDeps;
  /** By node id. */
  #unconnectedSinceMs: ReadonlyMap<number, number> = new Map();

  constructor(deps: LastingFaultsDeps) {
    this.#deps = deps;
  }

  /** Call it regularly. */
  tick(): void {
    const { directory, env, ports } = this.#deps;
    const lacking = [...directory.peers().keys()].filter((id) => ports.transport?.isConnected(id) !== true);
    this.#unconnectedSinceMs = new Map(
      lacking.map((id) => [id, this.#unconnectedSinceMs.get(id) ?? env.clock.nowMs()]),
    );
  }

  /** For how long there has been no connection to that node; 0 if there is one. */
  unconnectedMs(nodeId: number): number {
    return this.#ageMs(this.#unconnectedSinceMs.get(nodeId));
  }

  report(): Pick<NodeStats, 'links' | 'isLogHung' | 'isStoreHung'> {
    const { directory, ports, storage } = this.#deps;
    const links = [...directory.peers().keys()].map((nodeId) => ({
      nodeId,
      brokenMs: ports.transport?.isConnected(nodeId) ? undefined : this.unconnectedMs(nodeId),
      obstacle: ports.transport?.obstacleTo(nodeId),
      isTooOld: ports.transport?.isTooOld(nodeId) || undefined,
      roundTripMs: ports.transport?.isConnected(nodeId) ? ports.transport.roundTripMs(nodeId) : undefined,
    }));
    const isLogHung = this.#ageMs(storage.nodeLog.syncStartedMs) >= LOG_HUNG_MS;
    return { links, isLogHung, isStoreHung: this.#ageMs(storage.gate.commitStartedMs) >= STORE_HUNG_MS };
  }

  diskState(): DiskState {
    const [logMs, storeMs] = this.#writeAgesMs();
    if (logMs >= LOG_HUNG_MS || storeMs >= STORE_HUNG_MS) return 'hung';
    return Math.max(logMs, storeMs) >= LATE_MS ? 'late' : 'working';
  }

  warnings(): readonly Warning[] {
    return [...this.#diskWarning(), ...this.#distanceWarning()];
  }

  /** An election takes two round trips, and must end within the timeout. So a third of the timeout is close to the limit. */
  #distanceWarning(): readonly Warning[] {
    const { electionTimeoutMs } = this.#deps.options;
    const furthest = least(this.report().links ?? [], [({ roundTripMs = 0 }) => -roundTripMs]);
    const ms = Math.round(furthest?.roundTripMs ?? 0);
    if (3 * ms <= electionTimeoutMs) return [];
    const what = `a round trip to node ${furthest?.nodeId} takes ${ms} ms, which is more than a third of electionTimeoutMs (${electionTimeoutMs} ms)`;
    const advice = `Set electionTimeoutMs to ${100 * Math.ceil(ms / 20)} and gossipPreset to wan on all nodes, and restart them one by one`;
    return warn('LINK_SLOW', `${what}, so elections can fail. ${advice}`);
  }

  #diskWarning(): readonly Warning[] {
    if (this.diskState() !== 'hung') return [];
    const what = `the disk hangs: a write has not ended for ${roughTime(Math.max(...this.#writeAgesMs()))}`;
    return warn('DISK_HUNG', `${what}. Check the disk. If it does not come back, kill this node, and replace the disk`);
  }

  #writeAgesMs(): readonly [log: number, store: number] {
    const { gate, nodeLog } = this.#deps.storage;
    return [this.#ageMs(nodeLog.syncStartedMs), this.#ageMs(gate.commitStartedMs)];
  }

  #ageMs(sinceMs: number | undefined): number {
    return sinceMs === undefined ? 0 : this.#deps.env.clock.nowMs() - sinceMs;
  }
}
