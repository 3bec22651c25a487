/** What the start of a node opens for its other parts. Each part picks what it needs from here, by name. */
import type { ClientPort } from '../api/client-port.js';
import type { OpsPort } from '../api/ops-port.js';
import type { Telemetry } from '../cluster/charts/telemetry.js';
import type { Env } from '../env/env.js';
import type { NodeMetrics } from '../env/node-metrics.js';
import type { ProcessProbe } from '../env/process-probe.js';
import type { NodeBudget } from '../shard/node-budget.js';
import type { ShardLoop } from '../shard/shard-loop.js';
import type { PeerTransport } from '../transport/peer-transport.js';
import type { JoinedNode } from './join-cluster.js';
import type { Lifecycle } from './lifecycle.js';
import type { NodeSecurity } from './security.js';
import type { FreeSpace } from '../storage/free-space.js';
import type { StartDeps } from './start-deps.js';
import type { NodeStorage } from './storage.js';

export interface NodeParts extends JoinedNode {
  /** The machine, with TLS to the peers if it is on. */
  readonly env: Env;
  readonly security: NodeSecurity;
  /** From `rootPasswordFile`. */
  readonly rootPassword: string | undefined;
  readonly lifecycle: Lifecycle;
  readonly storage: NodeStorage;
  readonly metrics: NodeMetrics;
  readonly telemetry: Telemetry;
  readonly probe: ProcessProbe;
  readonly deps: StartDeps;
  readonly budget: NodeBudget;
  readonly space: FreeSpace;
  readonly loop: ShardLoop;
  readonly ports: Ports;
}

/** These open last. A field is missing until the start reaches it, and if the options turn it off. */
export interface Ports {
  opsPort?: OpsPort;
  clientPort?: ClientPort;
  /** `host:port` as bound. */
  clientAddress?: string;
  transport?: PeerTransport;
  /** `host:port` as bound. */
  peerAddress?: string;
}
