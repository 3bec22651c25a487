/**
 * The requests of a client: registers, compare-and-set, appended lists, reads of one or many keys, at old revisions or
 * with a maximum age, deletes and compactions. They depend on the client's own random stream and on what it has seen.
 */
import type { Random } from '@kvorum/server/internal/env/env.js';
import type { Knobs } from '../knobs.js';
import { chance, integerIn, spread } from '../world/chance.js';
import type { Answer, Operation, Request, SeenKey } from './history.js';
import { TxnSource } from './txn-source.js';
import { lifeWorkloads } from './lives.js';

/** At this length, a list is started again. */
const LIST_CHARS_MAX = 200;
/** Maximum ages of reads, in heartbeats: from rarely possible to almost always. */
const BOUND_HEARTBEATS = [0.5, 10] as const;
/** Maximum number of revisions that a compaction keeps. */
const COMPACT_BEHIND_MAX = 300;

type SingleKind = 'put' | 'cas' | 'append' | 'get' | 'list' | 'old' | 'bounded' | 'delete' | 'compact';
export type Kind = SingleKind | 'txn' | 'update' | 'increment';

type Mix = readonly (readonly [weight: number, kind: SingleKind])[];

/** Names under which acknowledged operations are counted. */
export const workloads = [
  'register',
  'compareAndSet',
  'listAppend',
  'multiKeyRead',
  'oldRevisionRead',
  'boundedRead',
  'boundedFollowerRead',
  'delete',
  'compaction',
  'transaction',
  'update',
  'increment',
  'sessionWrite',
  'sessionRetry',
  'apiCall',
  ...lifeWorkloads,
] as const;

export type Workload = (typeof workloads)[number];

export const workloadOf: Readonly<Record<Kind, Workload>> = {
  put: 'register',
  get: 'register',
  cas: 'compareAndSet',
  append: 'listAppend',
  list: 'multiKeyRead',
  old: 'oldRevisionRead',
  bounded: 'boundedRead',
  delete: 'delete',
  compact: 'compaction',
  txn: 'transaction',
  update: 'update',
  increment: 'increment',
};

/** A request, and the name under which it counts. */
export interface Drawn {
  readonly kind: Kind;
  readonly request: Request;
}

export class RequestSource {
  readonly #client: number;
  readonly #random: Random;
  readonly #knobs: Knobs;
  readonly #mix: Mix;
  readonly #txns: TxnSource;
  /**
   * Whether the last transaction was refused. A cluster that lost a member before all nodes had met refuses
   * transactions, after a wait.
   */
  #areTxnsRefused = false;
  /** The last state of the keys that this client saw. */
  readonly #seen = new Map<string, SeenKey>();
  /** Whether it is a real client, which cannot count or compact. */
  readonly #isApi: boolean;
  #newestRevision = 1;
  #puts = 0;

  constructor(client: number, random: Random, knobs: Knobs, { isApi = false }: { readonly isApi?: boolean } = {}) {
    this.#client = client;
    this.#isApi = isApi;
    this.#random = random;
    this.#knobs = knobs;
    this.#txns = new TxnSource(client, random, isApi);
    this.#mix = [
      [integerIn(random, 2, 8), 'put'],
      [integerIn(random, 1, 4), 'cas'],
      [integerIn(random, 0, 4), 'append'],
      [integerIn(random, 2, 8), 'get'],
      [integerIn(random, 0, 2), 'list'],
      [integerIn(random, 0, 2), 'old'],
      [integerIn(random, 0, 3), 'delete'],
      [chance(random, 0.5) && !isApi ? 0.2 : 0, 'compact'],
      [drawBoundedWeight(random, knobs), 'bounded'],
    ];
  }

  /** Remembers the answer, because later requests depend on it. */
  learn(operation: Operation): void {
    const { request, answer } = operation;
    this.#txns.learn(operation);
    if (request.kind === 'txn' || request.kind === 'increment') this.#areTxnsRefused = answer.kind === 'refused';
    if (answer.kind === 'unknown' || answer.kind === 'refused') return;
    if ('revision' in answer && !('revision' in request)) {
      this.#newestRevision = Math.max(this.#newestRevision, answer.revision);
    }
    if (request.kind === 'put' && answer.kind === 'written') {
      const { revision: modRevision, createRevision, version } = answer;
      this.#seen.set(request.key, { key: request.key, value: request.value, modRevision, createRevision, version });
    }
    if (request.kind === 'get' && isNothing(answer)) this.#seen.delete(request.key);
    if (answer.kind === 'seen') for (const key of answer.keys) this.#seen.set(key.key, key);
    if (answer.kind === 'conditionFailed' && request.kind !== 'compact' && 'key' in request) {
      this.#seen.delete(request.key);
    }
  }

  draw(): Drawn {
    const random = this.#random;
    const { transactions } = this.#knobs;
    if (transactions > 0 && chance(random, this.#areTxnsRefused ? transactions / 8 : transactions)) {
      const request = this.#txns.draw();
      return { kind: request.kind, request };
    }
    const key = `k${integerIn(random, 0, this.#knobs.keys - 1)}`;
    const isSerializable = chance(random, 0.15);
    const kind = weighted(random, this.#mix);
    return { kind, request: this.#requestOf(kind, key, isSerializable) };
  }

  #requestOf(kind: SingleKind, key: string, isSerializable: boolean): Request {
    const random = this.#random;
    const known = this.#seen.get(key);
    switch (kind) {
      case 'put':
        return { kind: 'put', key, value: this.#value('') };
      case 'cas':
        if (known === undefined) return { kind: 'put', key, value: this.#value(''), ifAbsent: true };
        return { kind: 'put', key, value: this.#value(''), ifModRevision: known.modRevision };
      case 'append': {
        if (known === undefined) return { kind: 'get', key, isSerializable: false };
        const list = known.value.startsWith('[') && known.value.length < LIST_CHARS_MAX ? known.value : '[';
        return { kind: 'put', key, value: this.#value(list), ifModRevision: known.modRevision };
      }
      case 'get':
        return { kind: 'get', key, isSerializable };
      case 'list': {
        if (chance(random, 0.2) && !this.#isApi) return { kind: 'count', prefix: 'k' };
        return { kind: 'list', prefix: chance(random, 0.5) ? 'k' : key.slice(0, 2), isSerializable };
      }
      case 'old': {
        const revision = Math.max(1, this.#newestRevision - integerIn(random, 0, 100));
        if (chance(random, 0.5)) return { kind: 'get', key, isSerializable, revision };
        return { kind: 'list', prefix: 'k', isSerializable, revision };
      }
      case 'bounded': {
        const maxStalenessMs = Math.ceil(this.#knobs.heartbeatMs * spread(random, ...BOUND_HEARTBEATS));
        const read = { isSerializable: true, maxStalenessMs } as const;
        return chance(random, 0.8) ? { kind: 'get', key, ...read } : { kind: 'list', prefix: 'k', ...read };
      }
      case 'delete':
        if (known !== undefined && chance(random, 0.4))
          return { kind: 'delete', key, ifModRevision: known.modRevision };
        return { kind: 'delete', key };
      case 'compact':
        return {
          kind: 'compact',
          revision: Math.max(1, this.#newestRevision - integerIn(random, 0, COMPACT_BEHIND_MAX)),
        };
    }
  }

  /** A value that no other write has. */
  #value(list: string): string {
    this.#puts += 1;
    const random = this.#random;
    const mark = `${list}${this.#client}.${this.#puts},`;
    const bytes = list === '' && chance(random, 0.3) ? integerIn(random, 0, this.#knobs.valueBytesMax) : 0;
    return mark + 'x'.repeat(bytes);
  }
}

/** Clients that mostly make bounded reads do not wait for slow links, so they see the data of a node behind one. */
function drawBoundedWeight(random: Random, { boundedReaders }: Knobs): number {
  if (boundedReaders === 0) return 0;
  return chance(random, boundedReaders) ? 20 : integerIn(random, 0, 3);
}

function isNothing(answer: Answer): boolean {
  return answer.kind === 'absent' || (answer.kind === 'seen' && answer.keys.length === 0);
}

function weighted<T>(random: Random, options: readonly (readonly [number, T])[]): T {
  let left = random.float() * options.reduce((sum, [weight]) => sum + weight, 0);
  for (const [weight, option] of options) {
    left -= weight;
    if (left < 0) return option;
  }
  throw new RangeError('no weight');
}
