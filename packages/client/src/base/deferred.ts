/** Like `Promise.withResolvers`, but if the promise rejects and nobody awaits it, nothing happens. */
export class Deferred<T> {
  readonly promise: Promise<T>;
  readonly resolve: (value: T) => void;
  readonly reject: (error: unknown) => void;

  constructor() {
    ({ promise: this.promise, resolve: this.resolve, reject: this.reject } = Promise.withResolvers<T>());
    this.promise.catch(() => undefined);
  }
}
