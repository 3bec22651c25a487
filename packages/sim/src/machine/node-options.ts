/** The options of a machine's node, from the knobs of the run: how it finds its cluster, and all settings. */
import type { StartOptions } from '@kvorum/server/internal/node/start.js';
import type { GateLimits } from '@kvorum/server/internal/service/gate/admission.js';
import { CLIENT_PORT } from '../api-clients/client-port.js';
import type { Knobs } from '../knobs.js';
import { hasPeers } from '../membership/draw-founding.js';

const PEER_PORT = 2380;
/** The least that a node accepts. */
const STORE_CHECK_MS_MIN = 1000;

/** The machine, as far as its node's options depend on it. */
export interface MachineNow {
  readonly id: number;
  readonly name: string;
  /** The IP address at which other machines reach this one. */
  readonly ip: string;
  /** Starts of its process, including this one. */
  readonly starts: number;
  /** Whether its node has ever been part of the cluster. */
  readonly isFormed: boolean;
  /** Whether it was used before and lost everything. */
  readonly isReplacement: boolean;
}

export function nodeOptionsOf(machine: MachineNow, knobs: Knobs): StartOptions {
  return {
    ...(hasPeers(knobs) ? staticOptions(machine, knobs) : managedOptions(machine, knobs)),
    zone: zoneOf(machine, knobs),
    dataDir: '/data',
    clientAddress: 'off',
    advertiseClientAddress: knobs.apiClients > 0 ? `${machine.name}:${CLIENT_PORT}` : undefined,
    diskReserveBytes: 0,
    storeCheckIntervalMs: knobs.storeCheckMs === 0 ? 'off' : Math.max(knobs.storeCheckMs, STORE_CHECK_MS_MIN),
    heartbeatMs: knobs.heartbeatMs,
    electionTimeoutMs: knobs.electionTimeoutMs,
    linearizableReads: knobs.linearizableReads,
    clockDriftBound: knobs.clockDriftBound,
    requestTimeoutMs: knobs.requestTimeoutMs,
    walSegmentBytes: knobs.segmentBytes,
    logRetainBytes: knobs.logRetainBytes,
    logRetainBytesNode: 2 * knobs.logRetainBytes,
    logWindowBytes: knobs.logWindowBytes,
    maxInflightMessages: knobs.maxInflightMessages,
  };
}

export function gateLimitsOf({ gateOperations }: Knobs): GateLimits | undefined {
  return gateOperations === undefined
    ? undefined
    : { wide: gateOperations, tight: Math.ceil(gateOperations / 2), catchUpMs: 5_000 };
}

export function zoneOf({ id }: Pick<MachineNow, 'id'>, { zones }: Pick<Knobs, 'zones'>): string | undefined {
  return zones === 0 ? undefined : `zone-${id % zones}`;
}

/** The first voters. A cluster that manages its own membership starts with the node that creates it. */
export function firstVotersOf({ founding, firstVoters, nodes }: Pick<Knobs, 'founding' | 'firstVoters' | 'nodes'>) {
  if (!hasPeers({ founding })) return [1];
  const voters = founding === 'peers' ? nodes : Math.min(Math.max(1, firstVoters), nodes);
  return Array.from({ length: voters }, (_, i) => i + 1);
}

function namesOf({ nodes }: Pick<Knobs, 'nodes'>): string[] {
  return Array.from({ length: nodes }, (_, i) => `n${i + 1}`);
}

function staticOptions({ id }: MachineNow, knobs: Knobs): StartOptions {
  const peers = Object.fromEntries(namesOf(knobs).map((name, i) => [i + 1, `${name}:${PEER_PORT}`]));
  return { nodeId: id, peers, deadNodeGraceMs: knobs.deadNodeGraceMs };
}

/** A node that comes to an existing cluster must join it: more nodes than expected must not create another one. */
function managedOptions({ id, ip, starts, isFormed, isReplacement }: MachineNow, knobs: Knobs): StartOptions {
  const common = {
    peerAddress: `${ip}:${PEER_PORT}`,
    voters: knobs.wantedVoters,
    deadNodeGraceMs: knobs.deadNodeGraceMs,
    gossipPreset: knobs.gossipPreset,
  };
  // Each machine requests its own number as its node id, even if that id belongs to data that it has lost.
  const numbered = { ...common, nodeId: id };
  // Once the cluster exists the option has no effect, so operators may leave it there or remove it.
  const makesCluster = knobs.founding === 'bootstrap' && id === 1 && (!isFormed || starts % 2 === 0);
  if (makesCluster && !isReplacement) return { ...numbered, bootstrap: true };
  const join = namesOf(knobs);
  if (knobs.founding === 'bootstrap') return { ...numbered, join };
  if (isReplacement) return { ...common, join };
  return { ...common, join, bootstrapExpect: knobs.expectedNodes };
}
