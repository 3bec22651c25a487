/** Keeps the large bodies of both protocols of the client port within the node's memory. */
import { KvorumError } from '@kvorum/protocol';
import type { Clock } from '../env/env.js';
import { AnswerRoom, noRoomForAnswer } from '../service/answer-room.js';
import type { NodeBudget } from '../shard/node-budget.js';
import { type Release, ROOM_MS_MAX, secondAccount, type TransferPool } from '../shard/transfer-pool.js';

/** A gRPC call, or an HTTP exchange. */
interface ClientCall {
  readonly connection: object;
}

/** A request whose body is arriving. */
interface Upload {
  /** Stops its sender. Returns how many bytes can still arrive. */
  pause(): number;
  resume(): void;
  refuse(error: KvorumError): void;
}

export class Transfers {
  readonly answers: TransferPool;
  readonly #uploads: TransferPool;
  readonly #clock: Clock;
  readonly #userOf: (connection: object) => number;
  readonly #rooms = new WeakMap<ClientCall, AnswerRoom>();

  /** @param userOf for whom a connection's bodies count */
  constructor(budget: Pick<NodeBudget, 'uploads' | 'answers'>, clock: Clock, userOf: (connection: object) => number) {
    this.answers = budget.answers;
    this.#uploads = budget.uploads;
    this.#clock = clock;
    this.#userOf = userOf;
  }

  /**
   * Takes memory for the whole body, so that every upload that runs can finish. The upload is paused until there is
   * some. Undefined if it was refused at once. Each protocol has its own queue.
   */
  takeUpload(
    { connection }: ClientCall,
    protocol: 'http' | 'grpc',
    bytes: number,
    upload: Upload,
  ): Release | undefined {
    const pool = this.#uploads;
    const user = this.#userOf(connection);
    const account = protocol === 'http' ? user : secondAccount(user);
    if (pool.hasRoom(account)) return pool.take(account, bytes);
    if (!pool.mayWait(account)) {
      upload.refuse(noRoomForUpload());
      return undefined;
    }
    const endWait = (): void => {
      leave();
      timer.cancel();
      upload.resume();
    };
    let release = endWait;
    const timer = this.#clock.setTimer(ROOM_MS_MAX, () => {
      endWait();
      upload.refuse(noRoomForUpload());
    });
    const leave = pool.wait(account, Math.min(bytes, upload.pause()), () => {
      release = pool.take(account, bytes);
      endWait();
    });
    return () => release();
  }

  /** The caller must close it. */
  openRoom(call: ClientCall, readMsMax?: number): AnswerRoom {
    const room = new AnswerRoom(this.answers, this.#userOf(call.connection), this.#clock, readMsMax);
    this.#rooms.set(call, room);
    return room;
  }

  /**
   * Counts an encoded answer until it is sent. One whose reads have taken room is never refused. The others, such as
   * those of watches and lists, have their own account: waiting reads take all that becomes free in theirs.
   */
  takeAnswer(call: ClientCall, bytes: number, mayBeWrite: boolean): Release | KvorumError {
    const { answers } = this;
    const reserved = this.#rooms.get(call)?.handOver(bytes);
    if (reserved !== undefined) return reserved;
    const account = secondAccount(this.#userOf(call.connection));
    if (mayBeWrite ? answers.mayExceed(account) : answers.hasRoom(account)) return answers.take(account, bytes);
    return noRoomForAnswer(mayBeWrite ? { mayHaveHappened: true } : {});
  }
}

function noRoomForUpload(): KvorumError {
  const message = 'too many large requests are arriving for the memory of this node; try again in a moment';
  return new KvorumError('TOO_MANY_REQUESTS', message, { mayHaveHappened: false });
}
