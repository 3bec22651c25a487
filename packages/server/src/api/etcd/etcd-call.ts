/** What all methods of etcd's API share: the header of responses, `hasleader`, ranges of keys and lease ids. */
import { type Init, keyAfter, type MethodShape } from '@kvorum/protocol';
import type { ResponseHeader } from '@kvorum/protocol/etcd/header.js';
import { type MethodCall, type MethodRow, type ServiceRows, serviceRows } from '../grpc/method-row.js';
import { etcdError, etcdStatus } from './etcd-errors.js';

/**
 * etcd's clients set long deadlines, Kubernetes 34 s, and rely on the server to give up sooner: only then do they leave
 * a node that is cut off.
 */
const DEADLINE_MS_MAX = 5_000;

/** Each name has 34 series in the metrics, and these services have 30 methods that are seldom called. */
const countedTogether: Readonly<Record<string, string>> = {
  'etcdserverpb.Auth': 'Auth',
  'etcdserverpb.Cluster': 'Cluster',
  'etcdserverpb.Maintenance': 'Maintenance',
};

/** The ids of the last header: converting them allocates several times. */
let ids = { clusterId: '', nodeId: 0, cluster: 0n, member: 0n };

/** The rows of one of etcd's services. A call that {@link missesLeader} fails at once. */
export function etcdService<Methods extends Record<keyof Methods, MethodShape<unknown, unknown>>>(
  methods: Methods,
  rows: NoInfer<ServiceRows<Methods>>,
): MethodRow[] {
  return serviceRows(methods, (error, _, server) => etcdStatus(error, server), rows).map((row) => {
    const answer = (input: never, call: MethodCall): unknown => {
      // It changes how much history is kept.
      if (row.access !== 'open') call.info.noteEtcdCall?.();
      if (missesLeader(call)) throw etcdError('noLeader');
      return row.answer(input, call);
    };
    // The function takes and returns what that of the row does.
    return {
      ...row,
      name: countedTogether[row.service] ?? row.name,
      answer,
      deadlineMsMax: DEADLINE_MS_MAX,
    } as MethodRow;
  });
}

export function wantsLeader(call: MethodCall): boolean {
  return call.server.metadata.get('hasleader') === 'true';
}

/**
 * Whether the call is to fail with "no leader". Not during an ordinary election: the clients of a crashed leader arrive
 * just then, and Go's gives up a watch if its stream, or the sign-in before it, gets that answer.
 */
export function missesLeader(call: MethodCall): boolean {
  return call.info.position().leader === undefined && wantsLeader(call) && call.info.expectsLeader?.() !== true;
}

/** @param revision default: the newest on this node */
export function header(call: Pick<MethodCall, 'info'>, revision?: number): Init<ResponseHeader> {
  const { clusterId, nodeId, term, revision: newest } = call.info.position();
  if (clusterId !== ids.clusterId || nodeId !== ids.nodeId)
    ids = { clusterId, nodeId, cluster: BigInt(`0x0${clusterId}`), member: BigInt(nodeId) };
  return { clusterId: ids.cluster, memberId: ids.member, revision: revision ?? newest, raftTerm: term };
}

/** The end of [key, range_end); undefined if it has none. A range whose end is not above its key is empty. */
export function endOf(key: Uint8Array, rangeEnd: Uint8Array): Uint8Array | undefined {
  if (rangeEnd.length === 0) return keyAfter(key);
  return rangeEnd.length === 1 && rangeEnd[0] === 0 ? undefined : rangeEnd;
}

/** Lease ids have the same 64 bits in both APIs, but etcd's are signed. */
export function ownLease(id: bigint): bigint {
  return id < 0n ? BigInt.asUintN(64, id) : id;
}

export function etcdLease(id: bigint): bigint {
  return BigInt.asIntN(64, id);
}
