/** The parts of a node, which find each other here. `start.ts` opens them in order, `shutdown.ts` closes them. */
import type { ClientPort } from '../api/client-port.js';
import type { OpsPort } from '../api/ops-port.js';
import { CallTracer } from '../api/tracing/call-tracer.js';
import type { Env, Timer } from '../env/env.js';
import type { NodeMetrics } from '../env/node-metrics.js';
import { createProcessProbe, type ProcessProbe } from '../env/process-probe.js';
import { RunningNodeInfo } from './info.js';
import type { JoinedNode } from './join-cluster.js';
import type { Lifecycle } from './lifecycle.js';
import { NodeMembership } from './membership.js';
import type { NodeData } from './node-data.js';
import { Refusals } from './refusals.js';
import type { NodeSecurity } from './security.js';
import type { NodeSockets } from './sockets.js';
import type { StartDeps } from './start-deps.js';
import { DEFAULT_SHARD } from './status.js';
import type { NodeStorage } from './storage.js';
import { version } from './version.js';
import { formatAddress } from '../options/address.js';
import type { RecentHistory } from '../cluster/charts/recent-history.js';
import type { ResolvedNodeOptions } from '../options/node-options.js';
import { createExecute, DEFAULT_KEYSPACE, type Execute } from '../service/execute.js';
import { ShardKvService } from '../service/shard-kv-service.js';
import { ShardLoop } from '../shard/shard-loop.js';
import type { PeerTransport } from '../transport/peer-transport.js';

/** What is open before the other parts are created. */
export interface OpenedParts extends JoinedNode {
  readonly security: NodeSecurity;
  readonly lifecycle: Lifecycle;
  readonly storage: NodeStorage;
  readonly metrics: NodeMetrics;
  readonly history: RecentHistory;
  readonly deps: StartDeps;
}

export class RunningNode implements OpenedParts {
  readonly options: ResolvedNodeOptions;
  readonly deps: StartDeps;
  readonly lifecycle: Lifecycle;
  readonly metrics: NodeMetrics;
  readonly history: RecentHistory;
  readonly probe: ProcessProbe;
  readonly security: NodeSecurity;
  /** The machine, with TLS to the peers if it is on. */
  readonly env: Env;
  readonly data: NodeData;
  readonly sockets: NodeSockets | undefined;
  readonly storage: NodeStorage;
  readonly host: ShardLoop;
  readonly membership: NodeMembership;
  readonly kv: ShardKvService;
  readonly execute: Execute;
  readonly info: RunningNodeInfo;
  readonly #refusals: Refusals;
  /** This and the following fields are undefined until the start reaches them, and if the options turn them off. */
  opsPort: OpsPort | undefined;
  clientPort: ClientPort | undefined;
  /** `host:port` as bound. */
  clientAddress: string | undefined;
  transport: PeerTransport | undefined;
  /** `host:port` as bound. */
  peerAddress: string | undefined;
  /** Logs which nodes a new cluster waits for. */
  missingNodesTimer: Timer | undefined;
  /** Settles when everything is closed; undefined while the node runs. */
  ending: Promise<void> | undefined;

  /** Opens nothing. */
  constructor(opened: OpenedParts) {
    this.options = opened.options;
    this.deps = opened.deps;
    this.lifecycle = opened.lifecycle;
    this.metrics = opened.metrics;
    this.history = opened.history;
    this.probe = opened.deps.probe ?? createProcessProbe();
    this.security = opened.security;
    this.env = opened.security.env;
    this.data = opened.data;
    this.sockets = opened.sockets;
    this.storage = opened.storage;
    this.host = this.#createHost();
    this.membership = new NodeMembership(this);
    const { lifecycle, membership } = this;
    this.#refusals = new Refusals({ ...this.env, lifecycle, membership });
    const { requestTimeoutMs } = this.options;
    this.kv = new ShardKvService(
      { shard: this.host.requests(DEFAULT_SHARD), clock: this.env.clock, random: this.env.random },
      { requestTimeoutMs, ...this.membership.decisions },
    );
    this.execute = createExecute({
      findService: (keyspace) => (keyspace === DEFAULT_KEYSPACE ? this.kv : undefined),
      tracer: this.options.tracing ? new CallTracer(version) : undefined,
    });
    this.info = new RunningNodeInfo(this);
  }

  /** Where clients are sent; empty if they cannot connect. */
  get advertisedClientAddress(): string {
    const { advertiseClientAddress } = this.options;
    return advertiseClientAddress === undefined ? (this.clientAddress ?? '') : formatAddress(advertiseClientAddress);
  }

  /** All configured nodes are known: the shards may vote and serve. */
  activate(): void {
    if (this.lifecycle.state !== 'forming') return;
    this.lifecycle.state = 'running';
    this.host.activate();
  }

  #createHost(): ShardLoop {
    const { lifecycle, metrics, options, storage } = this;
    const { clock, log } = this.env;
    return new ShardLoop(
      {
        clock,
        log,
        nodeLog: storage.nodeLog,
        metrics: metrics.shard,
        onLoopDelay: (ms) => {
          this.probe.delayed(ms);
          this.history.delayed(ms);
        },
        flushTransport: () => this.transport?.flush(),
        onFailed: lifecycle.fail,
        onRefusedBy: (peer, refusal) => this.#refusals.handle(peer, refusal),
      },
      { tickMs: options.heartbeatMs, electionTimeoutMs: options.electionTimeoutMs },
    );
  }
}
