/**
 * etcd's service Maintenance.
 *
 * Status has the size of keys and history as `dbSize`, or 1 without `observe`. A node reports only its own alarms,
 * which end with their cause.
 */
import { GrpcError, Status } from '@kvorum/grpc';
import type { Init } from '@kvorum/protocol';
import { maintenanceMethods, type SnapshotResponse } from '@kvorum/protocol/etcd/maintenance.js';
import { AlarmAction, type AlarmMember, AlarmType, type StatusResponse } from '@kvorum/protocol/etcd/status.js';
import { DEFAULT_KEYSPACE } from '../../service/execute.js';
import type { NodeStatus } from '../../service/kv-service.js';
import { EtcdEnding } from '../../storage/snapshots/etcd-ending.js';
import type { MethodCall, PortServices } from '../grpc/method-row.js';
import { etcdService, header } from './etcd-call.js';
import { etcdError, unsupported } from './etcd-errors.js';
import { hashKvRow } from './hash-kv.js';

/** The version of etcd whose API this is. Clients choose features by it, and some accept only numbers. */
export const ETCD_VERSION = '3.7.0';

const changeAlarm = unsupported('changing alarms', 'they end with their cause; to see it: kvorum health');

export const maintenanceRows = etcdService(maintenanceMethods, {
  status: { access: 'user', answer: (_, call) => statusOf(call) },
  alarm: {
    access: 'user',
    answer: ({ action, alarm, memberID }, call) => {
      const alarms = alarmsOf(call).filter((own) => alarm === AlarmType.NONE || own.alarm === alarm);
      // Scripts free space and then disarm. By then, the alarm has ended by itself.
      const hasEnded = alarms.length === 0 && (memberID === 0n || memberID === header(call).memberId);
      if (action !== AlarmAction.GET && !(action === AlarmAction.DEACTIVATE && hasEnded)) return changeAlarm();
      return { header: header(call), alarms };
    },
  },
  // Stores are rewritten automatically.
  defragment: { access: 'operate', answer: (_, call) => ({ header: header(call) }) },
  hashKV: hashKvRow,
  snapshot: { access: 'backup', answer: (_, call) => snapshot(call) },
  moveLeader: {
    access: 'operate',
    answer: async ({ targetID }, call) => {
      const { members } = call.info.status();
      if (!members.some(({ isSelf, isLeader }) => isSelf && isLeader)) throw etcdError('notLeader');
      const target = members.find(({ nodeId }) => BigInt(nodeId) === targetID);
      if (target?.membership !== 'voter') throw etcdError('badTransferee');
      await call.services.cluster.transferLeader(target.nodeId);
      return { header: header(call) };
    },
  },
  hash: { access: hashKvRow.access, answer: (_, call) => hashKvRow.answer({ revision: 0 }, call) },
  downgrade: {
    access: 'operate',
    answer: unsupported(
      'Downgrade',
      'until the last node is upgraded, each can go back to its old version; see them with: kvorum members',
    ),
  },
});

function statusOf(call: MethodCall): Init<StatusResponse> {
  const { shards, members } = call.info.status();
  const shard = shards.find(({ keyspace }) => keyspace === DEFAULT_KEYSPACE);
  if (shard === undefined) throw new GrpcError(Status.UNAVAILABLE, 'this node is starting; try again in a moment');
  // It would show the sizes of others' values. Never 0, because clients divide by it.
  const size = Math.max(1, call.has('observe') ? shard.liveBytes + shard.historyBytes : 0);
  const alarms = alarmsOf(call).map(
    ({ memberID, alarm }) => `memberID:${memberID} alarm:${alarm === AlarmType.NOSPACE ? 'NOSPACE' : 'CORRUPT'}`,
  );
  return {
    header: header(call),
    version: ETCD_VERSION,
    storageVersion: ETCD_VERSION,
    dbSize: size,
    dbSizeInUse: size,
    leader: BigInt(shard.leader ?? 0),
    raftIndex: shard.commitIndex,
    raftTerm: shard.term,
    raftAppliedIndex: shard.appliedIndex,
    errors: shard.leader === undefined ? [etcdError('noLeader').message, ...alarms] : alarms,
    isLearner: members.some(({ isSelf, membership }) => isSelf && membership !== 'voter'),
    downgradeInfo: {},
  };
}

/** Those of this node. */
function alarmsOf({ info, services }: MethodCall): readonly AlarmMember[] {
  const status = info.status();
  return alarmNames(status, services).map((name) => ({ memberID: BigInt(status.nodeId), alarm: AlarmType[name] }));
}

export function alarmNames(
  { shards }: NodeStatus,
  { isDiskFull }: Pick<PortServices, 'isDiskFull'>,
): ('NOSPACE' | 'CORRUPT')[] {
  const isCorrupt = shards.some(
    ({ keyspace, corruption }) => keyspace === DEFAULT_KEYSPACE && corruption !== undefined,
  );
  return [...(isDiskFull?.() ? ['NOSPACE' as const] : []), ...(isCorrupt ? ['CORRUPT' as const] : [])];
}

/** A backup of all keyspaces. Its size is not known in advance, so `remainingBytes` is an estimate until it is 0. */
async function* snapshot(call: MethodCall): AsyncGenerator<Init<SnapshotResponse>> {
  const { revision, bytesEstimate, chunks, close } = await call.services.backups.open({}, call.caller);
  const common = { header: header(call, revision), version: ETCD_VERSION };
  const ending = new EtcdEnding();
  try {
    for await (const blob of chunks) {
      ending.add(blob);
      yield { ...common, blob, remainingBytes: Math.max(1, Math.round(bytesEstimate) - ending.bytesBefore) };
    }
    yield { ...common, blob: ending.bytes() };
  } finally {
    close();
  }
}
