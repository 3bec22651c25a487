/**
 * Which nodes have a disk that hangs. Such a node still answers Raft and gossip, and cannot write its row in the
 * registry. So it tells all others with a call, and the autopilot treats it as silent, and after the grace time as dead.
 * A cluster without such a node makes no calls.
 *
 * These are only hints for the autopilot and for watches: Raft still counts the node's vote, and nothing is stored.
 */
import type { Clock, Log } from '../env/env.js';
import { PeerCallError } from '../transport/calls/peer-call-error.js';
import { CoalescedTask } from './coalesced-task.js';
import type { MemberState } from './member-views.js';

/** A report counts for this many periods, so that a few lost calls do not restart the grace time. */
const REPORT_PERIODS = 5;

/** `late`: a write has run for seconds. Disks that stop together pass the limit for `hung` at different moments. */
export type DiskState = 'working' | 'late' | 'hung';

interface DiskReport {
  readonly clusterId: string;
  readonly nodeId: number;
  readonly incarnation: string;
  readonly isHung: boolean;
}

/** About the disk of the node that got a report. */
interface DiskAnswer {
  readonly isWorking: boolean;
}

export interface HungDisksDeps {
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly log: Log;
  readonly ownDisk: () => DiskState;
  /** The other nodes that this one has a connection to. */
  readonly connected: () => readonly { readonly nodeId: number; readonly peerAddress: string }[];
  readonly incarnationOf: (nodeId: number) => string | undefined;
  /** Rejects with a {@link PeerCallError}. */
  readonly tell: (peerAddress: string, report: DiskReport) => Promise<DiskAnswer>;
  readonly fail: (error: unknown) => void;
}

/** Times in milliseconds. */
export interface HungDisksOptions {
  readonly self: Omit<DiskReport, 'isHung'>;
  /** Between two looks (`autopilot.ts`). */
  readonly pollMs: number;
  /** Between two reports. */
  readonly periodMs: number;
}

/** One per node. */
export class HungDisks {
  readonly #deps: HungDisksDeps;
  readonly #options: HungDisksOptions;
  readonly #task: CoalescedTask;
  /** By node. `hungMs` grows only while this node's disk works, so a pause of all disks uses up no grace time. */
  readonly #reports = new Map<number, { readonly untilMs: number; hungMs: number; isInDoubt?: true }>();
  /** The nodes that have answered the last report with a working disk. */
  readonly #working = new Set<number>();
  /** Undefined unless this node has last reported that its disk hangs. */
  #nextReportMs: number | undefined;

  constructor(deps: HungDisksDeps, options: HungDisksOptions) {
    this.#deps = deps;
    this.#options = options;
    this.#task = new CoalescedTask(deps, () => this.#report());
  }

  /** Also for this node. */
  hangs(nodeId: number): boolean {
    return nodeId === this.#options.self.nodeId ? this.#deps.ownDisk() === 'hung' : this.stateOf(nodeId, 0) !== 'heard';
  }

  /** Of another node, by its disk alone. */
  stateOf(nodeId: number, graceMs: number): MemberState {
    const report = this.#reports.get(nodeId);
    if (report === undefined || report.isInDoubt) return 'heard';
    return report.hungMs >= graceMs ? 'dead' : 'silent';
  }

  /** Whether a node may take a leadership from this one. If this disk hangs, it must have said that its own works. */
  mayLead(nodeId: number): boolean {
    return !this.hangs(nodeId) && (this.#deps.ownDisk() !== 'hung' || this.#working.has(nodeId));
  }

  /** Call it every `pollMs`. */
  look(): void {
    const { clock, connected, ownDisk } = this.#deps;
    for (const [nodeId, report] of this.#reports) {
      // A node that starts again does not take back its report. If it repeats it, only the connection was lost.
      if (!connected().some((node) => node.nodeId === nodeId)) report.isInDoubt = true;
      if (clock.nowMs() >= report.untilMs) this.#reports.delete(nodeId);
      else if (ownDisk() === 'working') report.hungMs += this.#options.pollMs;
    }
    if (this.#isReportDue()) this.#task.ask();
  }

  /** Takes the report of another node. */
  answer({ clusterId, nodeId, incarnation, isHung }: DiskReport): DiskAnswer {
    const { clock, incarnationOf, log, ownDisk } = this.#deps;
    const { periodMs, self } = this.#options;
    const isPeer = clusterId === self.clusterId && nodeId !== self.nodeId && incarnation === incarnationOf(nodeId);
    if (!isPeer) return { isWorking: false };
    const known = this.#reports.get(nodeId);
    if (isHung && known === undefined)
      log.warn('the disk of another node hangs; spare nodes take over after deadNodeGraceMs', { nodeId });
    const untilMs = clock.nowMs() + REPORT_PERIODS * periodMs;
    if (isHung) this.#reports.set(nodeId, { untilMs, hungMs: known?.hungMs ?? 0 });
    else this.#reports.delete(nodeId);
    return { isWorking: ownDisk() === 'working' };
  }

  close(): Promise<void> {
    return this.#task.close();
  }

  #isReportDue(): boolean {
    const isHung = this.#deps.ownDisk() === 'hung';
    return this.#nextReportMs === undefined ? isHung : !isHung || this.#deps.clock.nowMs() >= this.#nextReportMs;
  }

  async #report(): Promise<void> {
    if (!this.#isReportDue()) return;
    const { clock, connected, log, ownDisk, tell } = this.#deps;
    const isHung = ownDisk() === 'hung';
    this.#nextReportMs = isHung ? clock.nowMs() + this.#options.periodMs : undefined;
    this.#working.clear();
    const calls = connected().map(async ({ nodeId, peerAddress }) => {
      try {
        const { isWorking } = await tell(peerAddress, { ...this.#options.self, isHung });
        if (isHung && isWorking) this.#working.add(nodeId);
      } catch (error) {
        if (!(error instanceof PeerCallError)) throw error;
        log.debug('could not tell a node about this disk', { nodeId, reason: error.message });
      }
    });
    await Promise.all(calls);
  }
}
