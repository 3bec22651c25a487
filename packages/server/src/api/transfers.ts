/** Keeps the large bodies of both protocols of the client port within the node's memory. */
import { KvorumError } from '@kvorum/protocol';
import type { Clock, Timer } from '../env/env.js';
import { AnswerRoom } from '../service/answer-room.js';
import type { Ticket } from '../service/gate/ticket.js';
import { ignore } from '../service/streams.js';
import type { NodeBudget } from '../shard/node-budget.js';
import { type Release, ROOM_MS_MAX, secondAccount, TransferPool } from '../shard/transfer-pool.js';

/** After this time, a large request counts no longer as running: it may wait for a lock, or for a shard that is down. */
export const RUNNING_MS_MAX = 5_000;

/** A gRPC call, or an HTTP exchange. */
export interface ClientCall {
  readonly connection: object;
  readonly place?: Pick<Ticket, 'leave'> | undefined;
}

/** A request whose body is arriving. */
interface Upload {
  /** Stops its sender. Returns how many bytes can still arrive. */
  pause(): number;
  resume(): void;
  refuse(error: KvorumError): void;
}

interface TransfersDeps {
  readonly budget: Pick<NodeBudget, 'uploads' | 'answers'>;
  readonly requestQueueBytes: number;
  readonly clock: Clock;
  /** For whom a connection's bodies count. */
  readonly userOf: (connection: object) => number;
  readonly disconnect: (connection: object) => void;
}

export class Transfers {
  readonly answers: TransferPool;
  readonly #uploads: TransferPool;
  readonly #running: TransferPool;
  readonly #turn = new TransferPool(1);
  readonly #clock: Clock;
  readonly #userOf: (connection: object) => number;
  readonly #disconnect: (connection: object) => void;
  readonly #rooms = new WeakMap<ClientCall, AnswerRoom>();
  /** The latest of each stream. */
  readonly #itemRooms = new WeakMap<ClientCall, AnswerRoom>();

  constructor({ budget, requestQueueBytes, clock, userOf, disconnect }: TransfersDeps) {
    this.answers = budget.answers;
    this.#uploads = budget.uploads;
    this.#running = new TransferPool(requestQueueBytes);
    this.#clock = clock;
    this.#userOf = userOf;
    this.#disconnect = disconnect;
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

  /**
   * Runs a whole upload when its user's earlier ones leave room in the queue of requests, which would refuse a burst.
   * Until then it keeps the memory from `takeUpload`.
   */
  admit({ connection }: ClientCall, bytes: number, run: () => void): Release {
    const pool = this.#running;
    const user = this.#userOf(connection);
    let release: Release | undefined;
    let timer: Timer | undefined;
    const take = (): void => {
      release = pool.take(user, bytes);
      timer = this.#clock.setTimer(RUNNING_MS_MAX, release);
    };
    if (pool.hasRoom(user)) {
      take();
      run();
    } else {
      release = pool.wait(user, 0, () => {
        take();
        this.#clock.defer(() => {
          if (release !== undefined) run();
        });
      });
    }
    return () => {
      timer?.cancel();
      release?.();
      release = undefined;
    };
  }

  /** For the reads of a call. The caller must close it. */
  openRoom(call: ClientCall, readMsMax?: number): AnswerRoom {
    const room = new AnswerRoom(this.answers, this.#turn, this.#payerOf(call, false), this.#clock, readMsMax);
    this.#rooms.set(call, room);
    return room;
  }

  /** The same for a page of a list, or a batch of a watch. Streams have their own account, so reads do not stop them. */
  openItemRoom(call: ClientCall): AnswerRoom {
    const room = new AnswerRoom(this.answers, this.#turn, this.#payerOf(call, true), this.#clock);
    this.#itemRooms.set(call, room);
    return room;
  }

  /** Counts an encoded answer until it is sent. If it has not waited for room, it cannot be read again, and goes at once. */
  takeAnswer(call: ClientCall, bytes: number): Release {
    if (this.#itemRooms.get(call)?.isHolding === true) return ignore;
    const reserved = this.#rooms.get(call)?.handOver(bytes);
    if (reserved !== undefined) return reserved;
    const payer = this.#payerOf(call, true);
    const release = this.answers.take(payer.account, bytes, payer);
    this.answers.takeBack();
    return release;
  }

  #payerOf({ connection, place }: ClientCall, isStream: boolean) {
    const user = this.#userOf(connection);
    const disconnect = (): void => this.#disconnect(connection);
    const onWait = (): void => place?.leave();
    if (isStream) return { account: secondAccount(user), connection, disconnect, onWait };
    return { account: user, disconnect, onWait };
  }
}

function noRoomForUpload(): KvorumError {
  const message = 'too many large requests are arriving for the memory of this node; try again in a moment';
  return new KvorumError('TOO_MANY_REQUESTS', message, { mayHaveHappened: false });
}
