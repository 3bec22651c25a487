// A step of a test script.

const MINUTES_MAX = 15;

/** Prints one line, and the error if `work` rejects or hangs. Resolves with whether it has passed. */
export async function step(name, work) {
  const started = performance.now();
  let timer;
  const limit = new Promise((_resolve, reject) => {
    timer = setTimeout(() => reject(new Error(`it did not end within ${MINUTES_MAX} minutes`)), MINUTES_MAX * 60_000);
  });
  const error = await Promise.race([work(), limit]).then(
    () => undefined,
    (cause) => cause,
  );
  clearTimeout(timer);
  const seconds = ((performance.now() - started) / 1000).toFixed(1);
  console.log(`${error === undefined ? 'ok    ' : 'FAILED'} ${name} (${seconds} s)`);
  if (error !== undefined) console.log(error.stack);
  return error === undefined;
}
