/**
 * Answers to nodes that want to join, and to nodes that returned and find no node that knows them. Any member can answer,
 * because the registry finds the leader.
 */
import { PROTOCOL_MAX, PROTOCOL_MIN } from '../../transport/handshake-codec.js';
import type { RunFinder } from '../../transport/admitted-runs.js';
import { PeerCallError } from '../../transport/calls/peer-call-error.js';
import {
  type ClusterEpoch,
  type JoinAnswer,
  joinCall,
  type JoinRequest,
  type MembershipAnswer,
  membershipCall,
  type MembershipRequest,
  nodesCall,
} from '../calls/call-table.js';
import { type AnswerCall, answerCall } from '../calls/peer-calls.js';
import { areRivals } from '../epoch.js';
import type { RegistryStore } from '../../registry/registry-store.js';
import { RegistryError } from '../../registry/registry-error.js';
import type { NodeDirectory } from '../node-directory.js';

export interface JoinCallsDeps {
  readonly identity: ClusterEpoch;
  readonly directory: Pick<NodeDirectory, 'reported'>;
  readonly registry: Pick<RegistryStore, 'admit' | 'local' | 'read'>;
  readonly runAt: RunFinder['runAt'];
}

/** The calls and their handlers. */
export function joinCalls(deps: JoinCallsDeps): ReadonlyMap<string, AnswerCall> {
  return new Map([
    answerCall(joinCall, (request) => admit(deps, request).catch(refuse)),
    answerCall(membershipCall, async (request) => {
      const standing = await membershipOf(deps, request).catch(refuse);
      const row = standing === 'member' ? deps.registry.local().nodes.get(request.nodeId) : undefined;
      return { standing, peerAddress: row?.peerAddress };
    }),
    answerCall(nodesCall, (request) => {
      requireSame(deps.identity, request);
      // This node can answer from its own list, because identities never change; the caller learns about newer nodes
      // later.
      return { nodes: deps.directory.reported() };
    }),
  ]);
}

async function admit({ identity, registry, runAt }: JoinCallsDeps, asked: JoinRequest): Promise<JoinAnswer> {
  const { clusterName, clusterId: wanted, protocolMin, protocolMax, ...request } = asked;
  const { clusterId, epoch } = identity;
  if (wanted !== undefined && wanted !== clusterId) {
    const message = `the cluster has the id ${clusterId}, but the joining node has data of cluster ${wanted}: start the joining node with an empty data directory`;
    throw new PeerCallError('OTHER_CLUSTER', message, false);
  }
  const { cluster, nodes } = await registry.read(true);
  // A node that returns to its own cluster may be started without the name.
  if (cluster !== undefined && cluster.name !== clusterName && wanted === undefined) {
    throw new PeerCallError(
      'OTHER_CLUSTER',
      `the cluster at that address is named ${cluster.name}, not ${clusterName}: check the option clusterName`,
      false,
    );
  }
  if (protocolMin > PROTOCOL_MAX || protocolMax < PROTOCOL_MIN) {
    const own = `${PROTOCOL_MIN} to ${PROTOCOL_MAX}`;
    const message = `the joining node supports peer protocol versions ${protocolMin} to ${protocolMax}, but the cluster supports ${own}: start the joining node with the kvorum version that the cluster runs`;
    throw new PeerCallError('PROTOCOL_VERSION', message, false);
  }
  // A node that still answers has not lost its data: the joining node has a damaged copy of it.
  const old = nodes.get(request.replaces?.nodeId ?? 0);
  const isAdmitted = [...nodes.values()].some(({ incarnation }) => incarnation === request.incarnation);
  const isRunning = old !== undefined && !isAdmitted && (await runAt(old.peerAddress, old.incarnation)) !== undefined;
  const { nodeId } = await registry.admit(isRunning ? { ...request, replaces: undefined } : request);
  const after = await registry.read(true);
  return { clusterId, epoch, nodeId, firstVoters: after.cluster?.firstVoters ?? [], nodes: [...after.nodes.values()] };
}

async function membershipOf(
  { identity, registry }: JoinCallsDeps,
  asked: MembershipRequest,
): Promise<MembershipAnswer> {
  const { clusterId, epoch, nodeId, incarnation } = asked;
  // A node that was not part of a new epoch has no place in it: an operator decided so with `kvorum recover`. If two
  // nodes were recovered separately, neither can say that about the other.
  const isSucceeded = epoch < identity.epoch && !areRivals(epoch, identity.epoch);
  if (clusterId === identity.clusterId && isSucceeded) return 'operator';
  requireSame(identity, { clusterId, epoch });
  // A new cluster whose nodes have not all connected has no leader to ask, and nothing to report.
  if (registry.local().cluster === undefined)
    throw new RegistryError('NOT_MANAGED', 'the cluster is not ready for new nodes yet');
  const { nodes, removed } = await registry.read(true);
  if (nodes.get(nodeId)?.incarnation === incarnation) return 'member';
  const gone = removed.get(nodeId);
  return gone?.incarnation === incarnation ? gone.why : 'unknown';
}

function requireSame({ clusterId, epoch }: ClusterEpoch, asked: ClusterEpoch): void {
  if (clusterId === asked.clusterId && epoch === asked.epoch) return;
  throw new PeerCallError(
    'OTHER_CLUSTER',
    `the other node belongs to another cluster (id ${clusterId}), or one of the two nodes has data from before kvorum recover: check the address, and start a node with such data with an empty data directory`,
    false,
  );
}

/** Passes an error of the registry on to the caller. */
function refuse(error: unknown): never {
  if (!(error instanceof RegistryError)) throw error;
  // A cluster that was just created, or whose nodes do not have the registry yet, will get one.
  const isForNow = error.retryable || error.code === 'NOT_MANAGED';
  throw new PeerCallError(error.code, error.message, isForNow, error);
}
