/** etcd's service Lease. Its times are in seconds. */
import { Buffer } from 'node:buffer';
import { LEASE_TTL_MS_MAX } from '@kvorum/core/kv/command.js';
import { type Init, KvorumError } from '@kvorum/protocol';
import {
  type LeaseKeepAliveRequest,
  type LeaseKeepAliveResponse,
  leaseMethods,
  type LeaseTimeToLiveRequest,
} from '@kvorum/protocol/etcd/lease.js';
import { operations } from '../../service/operations/operations.js';
import type { MethodCall } from '../grpc/method-row.js';
import { etcdLease, etcdService, header, ownLease } from './etcd-call.js';
import { etcdError } from './etcd-errors.js';
import { ELECTION_WAIT_MS, LongCall } from './long-call.js';

/** Shorter ones are raised to this. */
const TTL_SECONDS_MIN = 2;
/** Keep-alives of one stream that run at a time. Further requests wait, held back by flow control. */
const KEEP_ALIVES_MAX = 1_000;

export const leaseRows = etcdService(leaseMethods, {
  leaseGrant: {
    access: 'user',
    isGated: true,
    audit: 'writes',
    async answer({ ID, TTL }, call) {
      const seconds = Math.max(TTL, TTL_SECONDS_MIN);
      if (seconds * 1000 > LEASE_TTL_MS_MAX) throw etcdError('leaseTtlTooLarge');
      const { id } = await call.execute(operations.grantLease, '', { id: ownLease(ID), ttlMs: seconds * 1000 });
      return { header: header(call), ID: etcdLease(id), TTL: seconds };
    },
  },
  leaseRevoke: {
    access: 'user',
    audit: 'writes',
    async answer({ ID }, call) {
      if (ID === 0n) throw etcdError('leaseNotFound');
      const { revision } = await call.execute(operations.revokeLease, '', { id: ownLease(ID) });
      return { header: header(call, revision) };
    },
  },
  leaseKeepAlive: { access: 'user', audit: 'never', answer: keepAlive },
  leaseTimeToLive: { access: 'user', isGated: true, answer: timeToLive },
  leaseLeases: { access: 'user', isGated: true, answer: listLeases },
});

/** Answers in order, but starts each request without waiting for those before it. */
async function* keepAlive(
  requests: AsyncIterable<LeaseKeepAliveRequest>,
  call: MethodCall,
): AsyncGenerator<Init<LeaseKeepAliveResponse>> {
  const input = requests[Symbol.asyncIterator]();
  const long = new LongCall(call);
  let running = 0;
  let hasRoom: (() => void) | undefined;
  // Each link starts its request and the reading of the next link, so the chain runs ahead of the loop below.
  const read = async (): Promise<KeepAliveLink | undefined> => {
    if (running >= KEEP_ALIVES_MAX) await new Promise<void>((resolve) => (hasRoom = resolve));
    const request = await input.next();
    if (request.done === true) return undefined;
    running += 1;
    return { answer: awaitedLater(keep(request.value.ID, call, long)), next: awaitedLater(read()) };
  };
  for (let link = await read(); link !== undefined; link = await link.next) {
    yield await link.answer;
    running -= 1;
    hasRoom?.();
  }
}

interface KeepAliveLink {
  readonly answer: Promise<Init<LeaseKeepAliveResponse>>;
  readonly next: Promise<KeepAliveLink | undefined>;
}

/** The first failure ends the stream, so nobody may be left to await those behind it. */
function awaitedLater<T>(promise: Promise<T>): Promise<T> {
  promise.catch(() => undefined);
  return promise;
}

async function keep(ID: bigint, call: MethodCall, long: LongCall): Promise<Init<LeaseKeepAliveResponse>> {
  const lease = await unlessMissing(ID, (id) =>
    long.retry(() => call.execute(operations.keepLease, '', { id }), ELECTION_WAIT_MS),
  );
  // Rounded up, because 0 means that the lease is gone.
  return { header: header(call), ID, TTL: Math.ceil((lease?.ttlMs ?? 0) / 1000) };
}

/** Long answers are encoded page by page: messages that follow each other are one message with the items of all. */
async function timeToLive({ ID, keys }: LeaseTimeToLiveRequest, call: MethodCall): Promise<Uint8Array> {
  const { encode } = leaseMethods.leaseTimeToLive.response;
  const parts = await unlessMissing(ID, async (id) => {
    const { lease, pages } = await call.execute(operations.listLeaseKeys, '', { id });
    const found = [encode({ TTL: Math.floor(lease.remainingMs / 1000), grantedTTL: Math.ceil(lease.ttlMs / 1000) })];
    if (keys) for await (const page of pages) found.push(encode({ keys: page }));
    return found;
  });
  return Buffer.concat([encode({ header: header(call), ID }), ...(parts ?? [encode({ TTL: -1 })])]);
}

async function listLeases(_request: unknown, call: MethodCall): Promise<Uint8Array> {
  const { encode } = leaseMethods.leaseLeases.response;
  const parts: Uint8Array[] = [];
  for await (const { leases } of await call.execute(operations.listLeases, '', {}))
    parts.push(encode({ leases: leases.map(({ id }) => ({ ID: etcdLease(id) })) }));
  return Buffer.concat([encode({ header: header(call) }), ...parts]);
}

/** Undefined if there is no such lease. */
async function unlessMissing<T>(id: bigint, use: (id: bigint) => Promise<T>): Promise<T | undefined> {
  try {
    return id === 0n ? undefined : await use(ownLease(id));
  } catch (error) {
    if (error instanceof KvorumError && error.code === 'LEASE_NOT_FOUND') return undefined;
    throw error;
  }
}
