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

/** The rows of one of etcd's services. A call that {@link wantsLeader} fails at once without one. */
export function etcdService<Methods extends Record<keyof Methods, MethodShape<unknown, unknown>>>(
  methods: Methods,
  rows: NoInfer<ServiceRows<Methods>>,
): MethodRow[] {
  return serviceRows(methods, (error, _, server) => etcdStatus(error, server), rows).map((row) => {
    const answer = (input: never, call: MethodCall): unknown => {
      call.info.noteEtcdCall?.();
      if (call.info.position().leader === undefined && wantsLeader(call)) throw etcdError('noLeader');
      return row.answer(input, call);
    };
    // The function takes and returns what that of the row does.
    return { ...row, answer, deadlineMsMax: DEADLINE_MS_MAX } as MethodRow;
  });
}

export function wantsLeader(call: MethodCall): boolean {
  return call.server.metadata.get('hasleader') === 'true';
}

/** @param revision default: the newest on this node */
export function header(call: Pick<MethodCall, 'info'>, revision?: number): Init<ResponseHeader> {
  const position = call.info.position();
  return {
    clusterId: BigInt(`0x0${position.clusterId}`),
    memberId: BigInt(position.nodeId),
    revision: revision ?? position.revision,
    raftTerm: position.term,
  };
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
