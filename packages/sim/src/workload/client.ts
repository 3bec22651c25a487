/**
 * One client that calls nodes' services directly, one request after the other. It stays with a node until that fails.
 */
import type { Random } from '@kvorum/server/internal/env/env.js';
import type { Server } from '@kvorum/server/internal/node/server.js';
import type { KvService, WriteSession } from '@kvorum/server/internal/service/kv-service.js';
import { DEFAULT_SHARD } from '@kvorum/server/internal/registry/placement.js';
import type { Knobs } from '../knobs.js';
import type { Machine } from '../machine/machine.js';
import { chance, exponential, pick } from '../world/chance.js';
import type { EventQueue } from '../world/event-queue.js';
import type { Answer, History, Operation, Request } from './history.js';
import { isWrite, perform } from './perform.js';
import { performWhole } from './whole-txns.js';
import { type Kind, RequestSource, type Workload, workloadOf } from './requests.js';

export interface ClientDeps {
  readonly queue: EventQueue;
  readonly random: Random;
  readonly history: History;
  readonly machines: readonly Machine[];
  /** Default: the default keyspace. */
  readonly kvOf?: (node: Server) => KvService;
  readonly log: (who: string, what: string) => void;
  /** Whether the run has had too little activity so far; if so, clients pause less. */
  readonly isQuiet: () => boolean;
  /** An operation was acknowledged. */
  readonly onDone: (workload: Workload) => void;
}

/** Fraction of the usual pause between requests, used while the run has had too little activity. */
const HURRIED_SHARE = 0.02;

/** How long a client waits for an answer from a node that is gone. */
const GIVE_UP_MS = 6000;
/** Attempts at one write of a session. */
const ATTEMPTS_MAX = 8;

/** Errors that depend on the request: every other node would return the same. */
const codesOfRequests: ReadonlySet<string> = new Set(['COMPACTED', 'FUTURE_REVISION', 'SESSION_EXPIRED']);

/** One operation, which may take several attempts. */
interface Asked {
  readonly operation: Operation;
  readonly kind: Kind;
  readonly session: WriteSession | undefined;
  attempts: number;
  /** An earlier attempt may have been executed. */
  mayHaveHappened: boolean;
}

export class Client {
  readonly #id: number;
  readonly #deps: ClientDeps;
  readonly #knobs: Knobs;
  readonly #requests: RequestSource;
  #machine: Machine | undefined;
  /** Machines whose last answer to this client was a failure. */
  readonly #failing = new Set<Machine>();
  #isStopped = false;
  readonly #wantsSession: boolean;
  #sessionId: number | undefined;
  #sequence = 0;

  constructor(id: number, deps: ClientDeps, knobs: Knobs) {
    this.#id = id;
    this.#deps = deps;
    this.#knobs = knobs;
    const { random } = deps;
    this.#requests = new RequestSource(id, random, knobs);
    this.#wantsSession = chance(random, 0.6);
  }

  start(): void {
    this.#thinkThenAsk();
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** The next call goes to any node. */
  changeNode(): void {
    this.#machine = undefined;
  }

  #thinkThenAsk(): void {
    const { queue, random, isQuiet } = this.#deps;
    const meanMs = this.#knobs.thinkMs * (isQuiet() ? HURRIED_SHARE : 1);
    queue.after(exponential(random, meanMs), () => this.#ask());
  }

  #ask(): void {
    if (this.#isStopped) return;
    const machine = this.#chooseMachine();
    if (machine === undefined) {
      this.#thinkThenAsk();
      return;
    }
    if (this.#wantsSession && this.#sessionId === undefined) {
      this.#openSession(machine);
      return;
    }
    const { queue, history } = this.#deps;
    const { kind, request } = this.#requests.draw();
    const asked = { client: this.#id, node: machine.id, process: machine.starts, request, invokedMs: queue.nowMs };
    const operation = history.invoke(asked);
    const session = isWrite(request) && request.kind !== 'compact' ? this.#stamp() : undefined;
    this.#send({ operation, kind, session, attempts: 0, mayHaveHappened: false });
  }

  /** One attempt. */
  #send(asked: Asked): void {
    if (this.#isStopped) return;
    const machine = this.#chooseMachine();
    const { node, processor } = machine ?? {};
    const { queue, log } = this.#deps;
    if (machine === undefined || node === undefined || processor === undefined) {
      queue.after(this.#knobs.thinkMs, () => this.#send(asked));
      return;
    }
    const { request } = asked.operation;
    asked.attempts += 1;
    asked.operation.node = machine.id;
    asked.operation.process = machine.starts;
    log(`c${this.#id}`, `ask ${machine.name} ${describe(request)}`);
    let isDone = false;
    const finish = (answer: Answer): void => {
      isDone = true;
      giveUp.cancel();
      this.#judge(machine, request, answer);
      this.#answered(asked, answer, isFollower(machine));
    };
    const giveUp = queue.after(GIVE_UP_MS + this.#knobs.requestTimeoutMs, () => {
      log(`c${this.#id}`, 'gave up');
      finish({ kind: 'unknown', code: 'NONE' });
    });
    processor.input(() => {
      // etcd's API has no sessions, and only the default keyspace.
      const isWhole =
        request.kind === 'txn' && !this.#wantsSession && this.#deps.kvOf === undefined && this.#id % 2 === 0;
      void (isWhole ? performWhole(node, request) : perform(this.#kvOf(node), request, asked.session)).then(
        (answer) => {
          // A dead process sends no answers.
          if (isDone || processor.isDead) return;
          log(`c${this.#id}`, `told ${JSON.stringify(answer)}`);
          finish(trusted(machine, answer));
        },
      );
    });
  }

  #answered(asked: Asked, answer: Answer, isFollower: boolean): void {
    const { operation, kind, session } = asked;
    const isFailed = answer.kind === 'refused' || answer.kind === 'unknown';
    const isUnheard = answer.kind === 'unknown' && answer.code === 'NONE';
    asked.mayHaveHappened ||= answer.kind === 'unknown';
    const isBug = answer.kind === 'refused' && answer.code.startsWith('BUG');
    if (session !== undefined && isFailed && !isBug && asked.attempts < ATTEMPTS_MAX) {
      this.#deps.queue.after(exponential(this.#deps.random, this.#knobs.thinkMs), () => this.#send(asked));
      return;
    }
    if (answer.kind === 'refused' && answer.code === 'SESSION_EXPIRED') this.#sessionId = undefined;
    if (!isUnheard) {
      // The refusal of one attempt says nothing about earlier ones.
      const outcome: Answer =
        answer.kind === 'refused' && asked.mayHaveHappened ? { kind: 'unknown', code: answer.code } : answer;
      this.#deps.history.answer(operation, outcome, this.#deps.queue.nowMs);
      this.#requests.learn(operation);
    }
    if (!isFailed) this.#count(kind, asked, isFollower);
    this.#thinkThenAsk();
  }

  #count(kind: Kind, { session, attempts }: Asked, isFollower: boolean): void {
    const { onDone } = this.#deps;
    onDone(workloadOf[kind]);
    if (kind === 'bounded' && isFollower) onDone('boundedFollowerRead');
    if (session !== undefined) onDone(attempts > 1 ? 'sessionRetry' : 'sessionWrite');
  }

  /** Opens a session for this client's writes; without one, it tries again soon. */
  #openSession(machine: Machine): void {
    const { node, processor } = machine;
    const { queue, log } = this.#deps;
    let isDone = false;
    const finish = (): void => {
      if (isDone) return;
      isDone = true;
      giveUp.cancel();
      if (this.#sessionId === undefined) this.#leave(machine);
      this.#thinkThenAsk();
    };
    const giveUp = queue.after(GIVE_UP_MS, finish);
    processor?.input(() => {
      if (node === undefined) return;
      void this.#kvOf(node)
        .openSession()
        .then(
          ({ id }) => {
            if (isDone || processor.isDead) return;
            log(`c${this.#id}`, `session ${id}`);
            this.#sessionId = id;
            this.#sequence = 0;
            finish();
          },
          () => finish(),
        );
    });
  }

  #kvOf(node: Server): KvService {
    return this.#deps.kvOf?.(node) ?? node.kv;
  }

  #stamp(): WriteSession | undefined {
    if (this.#sessionId === undefined) return undefined;
    this.#sequence += 1;
    return { id: this.#sessionId, sequence: this.#sequence, firstUnacknowledged: this.#sequence };
  }

  #chooseMachine(): Machine | undefined {
    const { random, machines, isQuiet } = this.#deps;
    if (this.#machine?.isUp !== true || chance(random, 0.02)) {
      const up = machines.filter(({ isUp }) => isUp);
      // Avoid failing machines, or the client would mostly wait at a replica that was removed and does not know it.
      const sound = isQuiet() ? up.filter((machine) => !this.#failing.has(machine)) : [];
      this.#machine = up.length === 0 ? undefined : pick(random, sound.length === 0 ? up : sound);
    }
    return this.#machine;
  }

  /** Decides whether to stay with this machine. */
  #judge(machine: Machine, request: Request, answer: Answer): void {
    const isFailed = answer.kind === 'refused' || answer.kind === 'unknown';
    // If the node only cannot prove that its data is fresh, the client stays: this is where stale reads may happen.
    const wantsNews = 'maxStalenessMs' in request && isFailed && answer.code === 'UNAVAILABLE';
    if (isFailed && !wantsNews && !codesOfRequests.has(answer.code)) this.#leave(machine);
    else this.#failing.delete(machine);
  }

  #leave(machine: Machine): void {
    this.#failing.add(machine);
    this.#machine = undefined;
  }
}

/** Whether the machine answers for a shard that another one leads. */
function isFollower({ shards }: Machine): boolean {
  return shards?.shard(DEFAULT_SHARD)?.isLeader === false;
}

/** A corrupt replica may return wrong data until it is detected, so its answers are ignored. */
function trusted({ misreader }: Machine, answer: Answer): Answer {
  return misreader.hasMisread && answer.kind === 'seen' ? { kind: 'refused', code: 'FROM_WRONG_STATE' } : answer;
}

function describe(request: Request): string {
  return JSON.stringify(request);
}
