/** etcd's service Cluster. A member's id is its node id. */
import type { Init } from '@kvorum/protocol';
import { clusterMethods, type Member, type MemberListResponse } from '@kvorum/protocol/etcd/cluster.js';
import type { MemberStatus } from '../../service/kv-service.js';
import type { MethodCall } from '../grpc/method-row.js';
import { etcdService, header } from './etcd-call.js';
import { etcdError, unsupported } from './etcd-errors.js';

/** How long a linearizable list waits for a quorum. */
const LIST_TIMEOUT_MS = 5_000;
/** The host of an address that listens on all interfaces. */
const wildcardHost = /^(0\.0\.0\.0|\[::\])(?=:)/;

export const clusterRows = etcdService(clusterMethods, {
  memberList: {
    access: 'user',
    answer: async ({ linearizable }, call) => {
      if (linearizable) await call.services.info.checkServing(LIST_TIMEOUT_MS);
      return membersOf(call);
    },
  },
  memberRemove: {
    access: 'operate',
    answer: async ({ ID }, call) => {
      const { nodeId, isConnected } = memberOf(call, ID);
      // A running node hands over its replicas first.
      await (isConnected ? call.services.cluster.leave(nodeId) : call.services.cluster.remove(nodeId));
      return membersOf(call, nodeId);
    },
  },
  memberPromote: {
    access: 'operate',
    answer: async ({ ID }, call) => {
      const { nodeId, membership } = memberOf(call, ID);
      if (membership === 'voter') throw etcdError('notLearner');
      await call.services.cluster.promote(nodeId);
      return membersOf(call);
    },
  },
  memberAdd: {
    access: 'operate',
    answer: unsupported('MemberAdd', 'a new node adds itself: kvorum serve --join HOST'),
  },
  memberUpdate: {
    access: 'operate',
    answer: unsupported('MemberUpdate', 'restart the node with its new address: kvorum serve --peer-address ADDRESS'),
  },
});

function memberOf({ info }: MethodCall, id: bigint): MemberStatus {
  const member = info.status().members.find(({ nodeId }) => BigInt(nodeId) === id);
  if (member === undefined) throw etcdError('memberNotFound');
  return member;
}

/** @param removed a node that this one may still be connected to */
function membersOf(call: MethodCall, removed?: number): Init<MemberListResponse> {
  const members = call.info.status().members.filter(({ nodeId }) => nodeId !== removed);
  return { header: header(call), members: members.map((member) => describe(member, call)) };
}

function describe(member: MemberStatus, { server, services }: MethodCall): Init<Member> {
  const address = clientAddressOf(member, server.authority);
  return {
    ID: BigInt(member.nodeId),
    name: `node-${member.nodeId}`,
    peerURLs: member.peerAddress === '' ? [] : [`http://${member.peerAddress}`],
    clientURLs: address === undefined ? [] : [`${services.isSecure ? 'https' : 'http'}://${address}`],
    isLearner: member.membership !== 'voter',
  };
}

/**
 * Clients go on with these addresses, so a wildcard is replaced: by the address at which the caller has reached this
 * node, or by the host at which nodes reach the other.
 */
export function clientAddressOf(
  { clientAddress, peerAddress, isSelf }: Pick<MemberStatus, 'clientAddress' | 'peerAddress' | 'isSelf'>,
  authority: string | undefined,
): string | undefined {
  if (clientAddress === undefined || clientAddress === '') return undefined;
  if (!wildcardHost.test(clientAddress)) return clientAddress;
  if (isSelf && authority !== undefined && /^[\w.:[\]-]+:\d+$/.test(authority)) return authority;
  return clientAddress.replace(wildcardHost, () => peerAddress.replace(/:\d+$/, ''));
}
