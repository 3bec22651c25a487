/**
 * Calls nodes' services for expiring keys. Each request goes to another node, because all must give the same answers.
 */
import type { Random } from '@kvorum/server/internal/env/env.js';
import type { Server } from '@kvorum/server/internal/node/server.js';
import type { KvService } from '@kvorum/server/internal/service/kv-service.js';
import type { Machine } from '../machine/machine.js';
import { pick } from '../world/chance.js';
import type { EventQueue } from '../world/event-queue.js';
import type { Life, LifeAnswer, LifeRequest } from './life-history.js';
import type { LifeClient } from './lives.js';
import { failure } from './perform.js';

export interface LifeNodesDeps {
  readonly queue: EventQueue;
  readonly random: Random;
  readonly machines: readonly Machine[];
  /** Default: the default keyspace. */
  readonly kvOf?: (node: Server) => KvService;
  readonly log: (what: string) => void;
}

/** If a node cannot answer within this time, another one is asked. */
const TIMEOUT_MS = 500;
/** A paused or lost node does not even return an error. */
const GIVE_UP_MS = 2 * TIMEOUT_MS;

const encoder = new TextEncoder();

export class LifeNodes implements LifeClient {
  readonly keepsLeases = false;
  readonly #deps: LifeNodesDeps;

  constructor(deps: LifeNodesDeps) {
    this.#deps = deps;
  }

  ask(request: LifeRequest, id: number): Promise<LifeAnswer> {
    const { queue, random, machines, log, kvOf = (node) => node.kv } = this.#deps;
    const up = machines.filter(({ isUp }) => isUp);
    const { name, node, processor, misreader } = up.length === 0 ? {} : pick(random, up);
    return new Promise((resolve) => {
      const finish = (answer: LifeAnswer): void => {
        giveUp.cancel();
        log(`told ${id} ${JSON.stringify(answer)}`);
        resolve(answer);
      };
      const giveUp = queue.after(GIVE_UP_MS, () => finish({ kind: 'unknown', code: 'NONE' }));
      log(`ask ${id} ${String(name)} ${JSON.stringify(request)}`);
      processor?.input(() => {
        void call(node && kvOf(node), request, id).then((answer) => {
          // A dead process sends no answers, and those of a corrupt replica are ignored.
          if (!processor.isDead && misreader?.hasMisread !== true) finish(answer);
        });
      });
    });
  }
}

/** Never rejects. */
async function call(kv: KvService | undefined, request: LifeRequest, id: number): Promise<LifeAnswer> {
  try {
    return kv === undefined ? { kind: 'refused', code: 'NO_NODE' } : await perform(kv, request, id);
  } catch (error) {
    const answer = failure(error, request.kind !== 'get');
    if (answer.kind !== 'refused' && answer.kind !== 'unknown') throw error;
    return answer.code === 'LEASE_NOT_FOUND' ? { kind: 'leaseNotFound' } : answer;
  }
}

async function perform(kv: KvService, request: LifeRequest, id: number): Promise<LifeAnswer> {
  const options = { timeoutMs: TIMEOUT_MS };
  switch (request.kind) {
    case 'put': {
      const lifetime = lifetimeOf(request.life);
      const put = await kv.put(encoder.encode(request.key), encoder.encode(`${id}`), { ...options, ...lifetime });
      return { kind: 'written', revision: put.revision, isNew: put.createRevision === put.revision };
    }
    case 'delete': {
      const { revision, deleted } = await kv.delete(encoder.encode(request.key), options);
      return { kind: deleted > 0 ? 'deleted' : 'absent', revision };
    }
    case 'get': {
      const { kv: found, revision } = await kv.get(encoder.encode(request.key), options);
      return found === undefined ? { kind: 'absent', revision } : { kind: 'found', modRevision: found.modRevision };
    }
    case 'grant':
      await kv.grantLease(request.ttlMs, BigInt(request.lease), options);
      return { kind: 'renewed' };
    case 'keepAlive':
      await kv.keepLease(BigInt(request.lease), options);
      return { kind: 'renewed' };
    case 'revoke':
      return { kind: 'deleted', revision: (await kv.revokeLease(BigInt(request.lease), options)).revision };
  }
}

function lifetimeOf(life: Life) {
  if (life === 'endless') return {};
  if (life === 'keep') return { ttlMs: life };
  return 'ttlMs' in life ? life : { lease: BigInt(life.lease) };
}
