/**
 * A simulated cluster without random faults, for tests of one situation: production nodes in virtual time, and only the
 * test changes links, clocks and disks. The same test always runs the same way.
 */
import { DEFAULT_SHARD } from '@kvorum/server/internal/registry/placement.js';
import { drawKnobs, type FixedKnobs, type Knobs } from '../knobs.js';
import type { Machine } from '../machine/machine.js';
import { pump } from '../pump.js';
import { SimCluster } from '../sim-cluster.js';
import type { Answer, Request } from '../workload/history.js';
import { perform } from '../workload/perform.js';

/** A replica became leader. */
export interface Election {
  readonly atMs: number;
  readonly machine: Machine;
  readonly shard: number;
  readonly term: number;
}

export const STAGED_HEARTBEAT_MS = 100;
export const STAGED_ELECTION_TIMEOUT_MS = 700;
/** Average duration of a disk call. */
export const CALM_DISK_MS = 0.3;

const CALM = {
  heartbeatMs: STAGED_HEARTBEAT_MS,
  electionTimeoutMs: STAGED_ELECTION_TIMEOUT_MS,
  requestTimeoutMs: 5000,
  latencyMs: 0.5,
  jitterMs: 0.5,
  diskMs: CALM_DISK_MS,
  turnMs: 0.1,
  segmentBytes: 256 * 1024,
  logRetainBytes: 4 * 1024 * 1024,
  flushRows: 500,
  flushAgeMs: 500,
  maxInflightMessages: 8,
  splitProbability: 0,
  datagramLoss: 0,
  datagramDoubling: 0,
  membershipEveryMs: 0,
  founding: 'static',
  linearizableReads: 'readIndex',
  logWindowBytes: 16 * 1024 * 1024,
  // As in production, so that no comparison of states disturbs the test.
  compareEntries: 65_536,
  compareMs: 300_000,
  storeCheckMs: 0,
  failpoints: [],
} as const;

/** Time for a cluster to form and elect. */
const FORM_MS_MAX = 20_000;

export class StagedCluster {
  readonly cluster: SimCluster;
  readonly knobs: Knobs;
  /** Of all shards, in order. */
  readonly elections: Election[] = [];

  private constructor(seed: number, fixed: FixedKnobs) {
    this.knobs = drawKnobs(seed, { ...CALM, firstVoters: fixed.nodes, ...fixed });
    const ignore = (): void => undefined;
    this.cluster = new SimCluster(
      { seed, knobs: this.knobs },
      {
        onLogged: ignore,
        onUp: ignore,
        onCut: ignore,
        onReadBack: ignore,
        onFailpoint: ignore,
        onFailed: ({ name }, error) => {
          throw new Error(`${name} failed`, { cause: error });
        },
        onRole: (machine, shard, role, term) => {
          if (role === 'leader') this.elections.push({ atMs: this.nowMs, machine, shard, term });
        },
      },
    );
  }

  /** A cluster that has formed and serves. */
  static async form(seed: number, fixed: FixedKnobs): Promise<StagedCluster> {
    const staged = new StagedCluster(seed, fixed);
    staged.cluster.start();
    if (!(await staged.until(() => staged.#isFormed(), FORM_MS_MAX))) throw new Error('the cluster did not form');
    return staged;
  }

  get nowMs(): number {
    return this.cluster.queue.nowMs;
  }

  get machines(): readonly Machine[] {
    return this.cluster.machines;
  }

  /** The machine that reports that it leads the default keyspace in the newest term. */
  leader(): Machine {
    const led = this.machines.filter((machine) => this.leads(machine));
    const newest = led.toSorted((a, b) => this.termOf(b) - this.termOf(a))[0];
    if (newest === undefined) throw new Error('nobody leads');
    return newest;
  }

  leads(machine: Machine): boolean {
    return machine.shards?.shard(DEFAULT_SHARD)?.isLeader === true;
  }

  termOf(machine: Machine): number {
    return machine.shards?.shard(DEFAULT_SHARD)?.raw.term ?? 0;
  }

  others(...but: readonly Machine[]): Machine[] {
    return this.machines.filter((machine) => !but.includes(machine));
  }

  /** Elections of the default keyspace's shard since then. */
  electionsSince(atMs: number): readonly Election[] {
    return this.elections.filter((election) => election.shard === DEFAULT_SHARD && election.atMs > atMs);
  }

  cut(cuts: readonly (readonly [from: string, to: string])[]): void {
    for (const [from, to] of cuts) this.cluster.network.cut(from, to);
  }

  run(forMs: number): Promise<boolean> {
    return this.until(() => false, forMs);
  }

  /** Runs until `isDone`; false if `withinMs` passes first. */
  async until(isDone: () => boolean, withinMs: number): Promise<boolean> {
    const { queue } = this.cluster;
    const untilMs = queue.nowMs + withinMs;
    let isOver = false;
    const alarm = queue.at(untilMs, () => (isOver = true));
    await pump(queue, () => isOver || isDone());
    alarm.cancel();
    return !isOver;
  }

  /** Sends a request to a node and runs the simulation until it answers. */
  async ask(machine: Machine, request: Request): Promise<Answer> {
    let answer: Answer | undefined;
    this.askLater(machine, request, (given) => (answer = given));
    await this.until(() => answer !== undefined, 60_000);
    return answer ?? { kind: 'unknown', code: 'NONE' };
  }

  /** Sends a request to a node; the answer comes while the simulation runs. */
  askLater({ node, processor }: Machine, request: Request, onAnswer: (answer: Answer) => void): void {
    if (node === undefined || processor === undefined) throw new Error('the node is down');
    processor.input(() => {
      void perform(node.kv, request).then(onAnswer);
    });
  }

  put(machine: Machine, value: string): Promise<Answer> {
    return this.ask(machine, { kind: 'put', key: 'k', value });
  }

  /** The value of the key that `put` writes, or the error. */
  async get(machine: Machine): Promise<string> {
    const answer = await this.ask(machine, { kind: 'get', key: 'k', isSerializable: false });
    if (answer.kind === 'seen') return answer.keys[0]?.value ?? 'absent';
    return 'code' in answer ? answer.code : answer.kind;
  }

  /** A value from the node's metrics. */
  async metric(machine: Machine, name: string): Promise<number> {
    const text = (await machine.node?.metricsText()) ?? '';
    const line = text.split('\n').find((one) => one.startsWith(`${name} `));
    return Number(line?.split(' ')[1]);
  }

  close(): void {
    this.cluster.abandon();
  }

  #isFormed(): boolean {
    const all = this.machines.map((machine) => machine.shards?.shard(DEFAULT_SHARD)?.leader);
    return all[0] !== undefined && all.every((leader) => leader === all[0]);
  }
}
