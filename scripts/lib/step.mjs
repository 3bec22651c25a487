// A step of a test script.

/** Prints one line, and the error if `work` rejects. Resolves with whether it has passed. */
export async function step(name, work) {
  const started = performance.now();
  const error = await work().then(
    () => undefined,
    (cause) => cause,
  );
  const seconds = ((performance.now() - started) / 1000).toFixed(1);
  console.log(`${error === undefined ? 'ok    ' : 'FAILED'} ${name} (${seconds} s)`);
  if (error !== undefined) console.log(error.stack);
  return error === undefined;
}
