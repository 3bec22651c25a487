/** For errors that end thousands of calls at once: a stack costs more than a call that succeeds. */
export function withoutStack<T extends Error>(create: () => T): T {
  const { stackTraceLimit } = Error;
  // Unlike an assignment, this does not throw if `Error` is frozen.
  Reflect.set(Error, 'stackTraceLimit', 0);
  try {
    return create();
  } finally {
    Reflect.set(Error, 'stackTraceLimit', stackTraceLimit);
  }
}
