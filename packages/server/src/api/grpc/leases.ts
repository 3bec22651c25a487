/**
 * GetLease and ListLeases. A long response is encoded page by page, so that it does not block the node. In protobuf,
 * messages that follow each other are one message with the items of all.
 */
import { Buffer } from 'node:buffer';
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';
import type { GetLeaseRequest, ListLeasesRequest } from '@kvorum/protocol/kvorum/v1/lease.js';
import { operations } from '../../service/operations/operations.js';
import { refused } from '../../service/refused.js';
import { LEASE_KEYS_BYTES_MAX, LEASE_KEYS_PAGE_BYTES } from './limits.js';
import type { MethodCall } from './method-row.js';

export async function listLeases(
  { keyspace, cursor, limit, owners }: ListLeasesRequest,
  call: MethodCall,
): Promise<Uint8Array> {
  const { response } = kvMethods.listLeases;
  const parts: Uint8Array[] = [];
  let next: number | undefined;
  for await (const page of await call.execute(operations.listLeases, keyspace, { cursor, limit })) {
    const leases = page.leases.map(({ id, ttlMs, remainingMs, ownerId }) => ({
      lease: id,
      ttlMs,
      remainingMs,
      owner: owners ? call.ownerName(ownerId) : undefined,
    }));
    parts.push(response.encode({ leases }));
    next = page.cursor;
  }
  return Buffer.concat([...parts, response.encode({ cursor: next })]);
}

export async function getLease(request: GetLeaseRequest, call: MethodCall): Promise<Uint8Array> {
  const { response } = kvMethods.getLease;
  const wanted = { id: request.lease, start: Uint8Array.from(request.start) };
  const { lease, pages } = await call.execute(operations.listLeaseKeys, request.keyspace, wanted);
  const owner = call.ownerName(lease.ownerId);
  const parts = [response.encode({ lease: lease.id, ttlMs: lease.ttlMs, remainingMs: lease.remainingMs, owner })];
  if (!request.keys) return Buffer.concat(parts);
  const isPaged = request.limit > 0;
  let left = isPaged ? request.limit : Number.POSITIVE_INFINITY;
  let bytes = 0;
  for await (const page of pages) {
    const keys = isPaged && bytes >= LEASE_KEYS_PAGE_BYTES ? [] : page.slice(0, left);
    const more = keys.length < page.length;
    const part = response.encode({ keys: keys.map((key) => ({ key })), more });
    parts.push(part);
    if (more) break;
    left -= keys.length;
    bytes += part.length;
    if (bytes > LEASE_KEYS_BYTES_MAX) {
      const problem = 'the lease has too many keys for one answer: set limit, and continue with start';
      throw refused('limit', problem, `up to ${LEASE_KEYS_BYTES_MAX} bytes of keys`, 'REQUEST_TOO_LARGE');
    }
  }
  return Buffer.concat(parts);
}
