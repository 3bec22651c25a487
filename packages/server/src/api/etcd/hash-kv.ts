/**
 * Maintenance.HashKV. The hash says something about all values, so it needs the same right as a backup.
 *
 * HashKV is always computed anew, also at the compacted revision. A negative revision is the newest. Hash is HashKV at
 * the newest revision, so it does not cover leases and users.
 */
import type { Init } from '@kvorum/protocol';
import type { HashKVRequest, HashKVResponse } from '@kvorum/protocol/etcd/maintenance.js';
import { operations } from '../../service/operations/operations.js';
import type { MethodCall } from '../grpc/method-row.js';
import { header } from './etcd-call.js';

export const hashKvRow = {
  access: 'backup',
  async answer(request: HashKVRequest, call: MethodCall): Promise<Init<HashKVResponse>> {
    const wanted = { revision: request.revision > 0 ? request.revision : undefined };
    const { hash, hashRevision, compactRevision, revision } = await call.execute(operations.hashRecords, '', wanted);
    return { header: header(call, revision), hash, hashRevision, compactRevision: compactRevision || -1 };
  },
} as const;
