/** The lease methods of kvorum.v1. */
import { Buffer } from 'node:buffer';
import type { Method } from '@kvorum/grpc';
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';
import type {
  GetLeaseRequest,
  KeepAliveLeaseRequest,
  KeepAliveLeaseResponse,
  ListLeasesRequest,
} from '@kvorum/protocol/kvorum/v1/lease.js';
import type { KvService } from '../../service/kv-service.js';
import { refused } from '../../service/refused.js';
import { LEASE_KEYS_BYTES_MAX, LEASE_KEYS_PAGE_BYTES } from './limits.js';
import { checkKeyspace } from './requests.js';
import type { ServedCalls } from './served-calls.js';

/** Methods by path. */
export function leaseMethods(kv: KvService, calls: ServedCalls): [string, Method][] {
  const { grantLease, keepAliveLease, revokeLease, getLease, listLeases } = kvMethods;
  return [
    [
      grantLease.path,
      calls.unary('GrantLease', grantLease, async ({ keyspace, ttlMs, lease }, timeoutMs) => {
        checkKeyspace(keyspace, true);
        const granted = await kv.grantLease(ttlMs, lease, { timeoutMs });
        return { lease: granted.id, ttlMs: granted.ttlMs };
      }),
    ],
    [
      keepAliveLease.path,
      calls.unary('KeepAliveLease', keepAliveLease, (request, timeoutMs) => keepLease(kv, request, timeoutMs)),
    ],
    [
      revokeLease.path,
      calls.unary('RevokeLease', revokeLease, ({ keyspace, lease }, timeoutMs) => {
        checkKeyspace(keyspace, true);
        return kv.revokeLease(lease, { timeoutMs });
      }),
    ],
    [getLease.path, calls.unary('GetLease', { ...getLease, response: inParts }, (request) => leaseParts(kv, request))],
    [
      listLeases.path,
      calls.unary('ListLeases', { ...listLeases, response: inParts }, (request) => listParts(kv, request)),
    ],
  ];
}

export function keepLease(
  kv: Pick<KvService, 'keepLease'>,
  { keyspace, lease }: KeepAliveLeaseRequest,
  timeoutMs: number | undefined,
): Promise<KeepAliveLeaseResponse> {
  checkKeyspace(keyspace, true);
  return kv.keepLease(lease, { timeoutMs });
}

/**
 * A long response is encoded page by page, so that it does not block the node. In protobuf, messages that follow each
 * other are one message with the items of all.
 */
const inParts = { encode: (parts: readonly Uint8Array[]): Uint8Array => Buffer.concat(parts) };

async function listParts(kv: KvService, { keyspace, cursor, limit }: ListLeasesRequest): Promise<Uint8Array[]> {
  checkKeyspace(keyspace, false);
  const { response } = kvMethods.listLeases;
  const parts: Uint8Array[] = [];
  let next: number | undefined;
  for await (const page of await kv.listLeases({ cursor, limit })) {
    const leases = page.leases.map(({ id, ttlMs, remainingMs }) => ({ lease: id, ttlMs, remainingMs }));
    parts.push(response.encode({ leases }));
    next = page.cursor;
  }
  return [...parts, response.encode({ cursor: next })];
}

async function leaseParts(kv: KvService, request: GetLeaseRequest): Promise<Uint8Array[]> {
  checkKeyspace(request.keyspace, false);
  const { response } = kvMethods.getLease;
  const { lease, pages } = await kv.listLeaseKeys(request.lease, Uint8Array.from(request.start));
  const parts = [response.encode({ lease: lease.id, ttlMs: lease.ttlMs, remainingMs: lease.remainingMs })];
  if (!request.keys) return parts;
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
  return parts;
}
