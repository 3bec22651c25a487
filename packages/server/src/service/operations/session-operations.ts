/** Operations on sessions, which make retries of writes safe. */
import {
  encodeCloseSession,
  encodeJoinSession,
  encodeKeepSession,
  encodeOpenSession,
  encodeStartSession,
} from '@kvorum/core/kv/command.js';
import { HISTORY_ID_LEVEL } from '@kvorum/core/kv/feature-level.js';
import { SESSION_IDLE_MS, SESSIONS_MAX } from '@kvorum/core/kv/session-codec.js';
import { KvorumError, slotCount } from '@kvorum/protocol';
import { randomId } from '../../env/random-ids.js';
import { definite } from '../../shard/outcome.js';
import type { SessionInfo, SlotOptions } from '../kv-service.js';
import type { Slots } from '../merged/cursor.js';
import { defineOperation, type Untimed } from '../operation.js';
import { failureError, notWritten, outcomeError } from '../public-errors.js';
import { refused } from '../refused.js';
import { checkRevision, checkSlotKey } from '../request-checks.js';
import type { ShardKvService } from '../shard-kv-service.js';

export interface SessionPlace extends Untimed<SlotOptions> {
  /** Those of the key's shard, as the caller knows it. Default: its original range. */
  readonly slots?: Slots | undefined;
}

export interface SessionRequest extends SessionPlace {
  readonly id: number;
}

export const sessionOperations = {
  /** Never with an `id` from a client: a session that came back after its end could run a write twice. */
  openSession: defineOperation<SessionPlace & { readonly id?: number }, SessionInfo>({
    name: 'openSession',
    isAudited: false,
    access: 'write',
    needs: 'user',
    hasSpan: false,
    ranges: () => [],
    slotKey: ({ key }) => key,
    check: checkPlace,
    spread: ({ slots }, { id }) => ({ request: { id }, slots }),
    async run(service, { id }, timeoutMs, owner) {
      const command = id === undefined ? await openingCommand(service, timeoutMs) : encodeJoinSession(id, SESSIONS_MAX);
      const outcome = await service.propose(command, timeoutMs, owner);
      if (outcome.kind !== 'sessionOpened') throw outcomeError(outcome);
      return { id: outcome.session, idleMs: SESSION_IDLE_MS, historyId: service.reader.machine(true).historyId };
    },
  }),

  keepSession: defineOperation<SessionRequest, void>({
    name: 'keepSession',
    isAudited: false,
    access: 'write',
    needs: 'user',
    hasSpan: false,
    ranges: () => [],
    slotKey: ({ key }) => key,
    check: checkSessionRequest,
    spread: ({ id, slots }) => ({ request: { id }, slots }),
    async run(service, { id }, timeoutMs, owner) {
      const outcome = await service.propose(encodeKeepSession(id), timeoutMs, owner);
      if (outcome.kind !== 'sessionKept') throw outcomeError(outcome);
    },
  }),

  closeSession: defineOperation<SessionRequest, void>({
    name: 'closeSession',
    isAudited: false,
    access: 'write',
    needs: 'user',
    hasSpan: false,
    ranges: () => [],
    slotKey: ({ key }) => key,
    check: checkSessionRequest,
    spread: ({ id, slots }) => ({ request: { id }, slots }),
    async run(service, { id }, timeoutMs, owner) {
      const outcome = await service.propose(encodeCloseSession(id), timeoutMs, owner);
      if (outcome.kind !== 'sessionsEnded') throw outcomeError(outcome);
    },
  }),
};

function checkSessionRequest(request: SessionRequest): void {
  checkRevision(request.id, 'session.id');
  checkPlace(request);
}

function checkPlace({ key, slots }: SessionPlace): void {
  checkSlotKey({ key });
  if (slots !== undefined && !(slots[0] < slots[1] && slots[1] <= slotCount))
    throw refused('endSlot', 'invalid range of slots', `above the first slot, and at most ${slotCount}`);
}

async function openingCommand(service: ShardKvService, timeoutMs: number | undefined): Promise<Uint8Array> {
  const isRandom = await hasRandomSessions(service, timeoutMs);
  return isRandom
    ? encodeStartSession(randomId(service.random.float()), SESSIONS_MAX)
    : encodeOpenSession(SESSIONS_MAX);
}

/**
 * Whether the shard takes session ids from its nodes. Below that level they come from log indexes, which repeat in
 * every history, so make sure that this replica is not just behind, and the cluster not just new.
 */
async function hasRandomSessions({ reader, shard }: ShardKvService, timeoutMs: number | undefined): Promise<boolean> {
  if (reader.machine().featureLevel >= HISTORY_ID_LEVEL) return true;
  const hasWaited = await reader.barrier(timeoutMs).catch((error: unknown) => {
    // Without a leader, say what a write would say.
    const isLate = error instanceof KvorumError && error.code === 'TIMEOUT';
    throw isLate && !shard.hasLeader() ? failureError(definite('noLeader'), true) : error;
  });
  if (reader.machine().featureLevel >= HISTORY_ID_LEVEL) return true;
  if (hasWaited) return false;
  throw notWritten('TIMEOUT', 'the cluster is new, and could not open a session within the request timeout; try again');
}
