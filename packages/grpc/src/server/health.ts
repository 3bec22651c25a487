/**
 * The health service `grpc.health.v1.Health`: whether a service, or with an empty name the whole server, is serving.
 * Check returns the status once, Watch reports each change. A slow watcher only gets the newest status, so no queue is
 * needed.
 */
import type { Codec } from '../grpc/codec.js';
import { GrpcError, Status } from '../grpc/status.js';
import { bytesField, intField, readFields, textOf } from './protobuf.js';
import { serverStream, type ServiceTable, serviceTable, unary } from './service.js';

/** Longest name in a watch, in UTF-16 units: a watch of an unknown service keeps the name in memory. */
export const WATCHED_NAME_LENGTH_MAX = 1_024;

/** The values of `HealthCheckResponse.ServingStatus`. */
export const ServingStatus = { UNKNOWN: 0, SERVING: 1, NOT_SERVING: 2, SERVICE_UNKNOWN: 3 } as const;

/** The status of a service. Only watchers get SERVICE_UNKNOWN. */
export type ServingStatus = (typeof ServingStatus)[keyof typeof ServingStatus];

/** The full name of the service. */
export const healthServiceName = 'grpc.health.v1.Health';

const knownStatuses = new Map<number, ServingStatus>(Object.values(ServingStatus).map((status) => [status, status]));

/** Encodes a `HealthCheckRequest` from its service name. */
export const healthRequestCodec: Codec<string> = {
  encode: (service) => (service === '' ? new Uint8Array(0) : bytesField(1, service)),
  decode(bytes) {
    let service = '';
    for (const field of readFields(bytes)) if (field.number === 1) service = textOf(field.bytes);
    return service;
  },
};

/** Encodes a `HealthCheckResponse` from its status. */
export const healthResponseCodec: Codec<ServingStatus> = {
  encode: (status) => intField(1, status),
  decode(bytes) {
    let status: ServingStatus = ServingStatus.UNKNOWN;
    for (const field of readFields(bytes)) if (field.number === 1) status = knownStatuses.get(field.int) ?? status;
    return status;
  },
};

/** The statuses of one server, and the methods to query them. */
export class HealthService {
  readonly #statuses = new Map<string, ServingStatus>([['', ServingStatus.SERVING]]);
  readonly #watches = new Map<string, Set<StatusWatch>>();
  #isShutDown = false;

  /** The methods, for a server. */
  readonly table: ServiceTable = serviceTable({
    [healthServiceName]: {
      Check: unary(healthRequestCodec, healthResponseCodec, (service) => this.#check(service)),
      Watch: serverStream(healthRequestCodec, healthResponseCodec, (service) => this.#watch(service)),
    },
  });

  /** Sets the status of a service; an empty name means the whole server. Does nothing after `shutDown`. */
  setStatus(service: string, status: ServingStatus): void {
    if (!this.#isShutDown) this.#change(service, status);
  }

  /**
   * Sets all services to NOT_SERVING, because the server is about to drain. Watches end after reporting this; otherwise
   * they would never end.
   */
  shutDown(): void {
    this.#isShutDown = true;
    for (const service of this.#statuses.keys()) this.#change(service, ServingStatus.NOT_SERVING);
    for (const watches of this.#watches.values()) for (const watch of watches) watch.end();
  }

  /** Number of open watches. */
  get watches(): number {
    let sum = 0;
    for (const watches of this.#watches.values()) sum += watches.size;
    return sum;
  }

  #change(service: string, status: ServingStatus): void {
    if (this.#statuses.get(service) === status) return;
    this.#statuses.set(service, status);
    for (const watch of this.#watches.get(service) ?? []) watch.notify(status);
  }

  #check(service: string): ServingStatus {
    const status = this.#statuses.get(service);
    if (status === undefined) throw new GrpcError(Status.NOT_FOUND, `unknown service "${service}"`);
    return status;
  }

  #watch(service: string): StatusWatch {
    if (service.length > WATCHED_NAME_LENGTH_MAX) {
      throw new GrpcError(
        Status.INVALID_ARGUMENT,
        `the service name in the gRPC health check is too long; allowed: up to ${WATCHED_NAME_LENGTH_MAX} characters`,
      );
    }
    const all = this.#watches.get(service) ?? new Set();
    this.#watches.set(service, all);
    const watch = new StatusWatch(() => {
      all.delete(watch);
      if (all.size === 0) this.#watches.delete(service);
    });
    all.add(watch);
    watch.notify(this.#statuses.get(service) ?? ServingStatus.SERVICE_UNKNOWN);
    if (this.#isShutDown) watch.end();
    return watch;
  }
}

/** Returns the newest status that a watcher has not seen yet. */
class StatusWatch implements AsyncIterableIterator<ServingStatus, undefined, undefined> {
  readonly #onReturn: () => void;
  #newest: ServingStatus | undefined;
  #last: ServingStatus | undefined;
  /** No more changes will follow. */
  #isEnding = false;
  #isOver = false;
  #wake: (() => void) | undefined;

  constructor(onReturn: () => void) {
    this.#onReturn = onReturn;
  }

  notify(status: ServingStatus): void {
    this.#newest = status;
    this.#wake?.();
  }

  /** The reader gets an unseen status, then the end. */
  end(): void {
    this.#isEnding = true;
    this.#wake?.();
  }

  async next(): Promise<IteratorResult<ServingStatus, undefined>> {
    // If a status has changed and changed back since the last read, there is nothing to report.
    while (!this.#isOver && !this.#isEnding && this.#newest === this.#last) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    if (this.#isOver || this.#newest === undefined || this.#newest === this.#last) return this.return();
    this.#last = this.#newest;
    return { done: false, value: this.#newest };
  }

  return(): Promise<IteratorReturnResult<undefined>> {
    if (!this.#isOver) {
      this.#isOver = true;
      this.#onReturn();
      this.#wake?.();
    }
    return Promise.resolve({ done: true, value: undefined });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }
}
