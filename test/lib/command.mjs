/**
 * Runs a test of real processes as a command: reads numbers from the command line, sets the exit code, and leaves no
 * node behind.
 */
import { preparePackage } from '../../scripts/lib/prepare.mjs';

/**
 * Builds, then runs `run(options, onStarted)`. Exit code 0 if it resolves with true, 1 if not or if a signal ends it, 2
 * after an error. `onStarted(close)` registers how to end the running nodes; it returns a function to call when they
 * have ended.
 */
export async function runCommand({ readOptions, usage, run }) {
  const nothing = async () => undefined;
  let cleanUp = nothing;
  const onStarted = (close) => {
    cleanUp = close;
    return () => {
      cleanUp = nothing;
    };
  };
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) {
    process.once(signal, () => {
      console.log(`\n${signal}: ending the nodes`);
      void cleanUp().finally(() => process.exit(1));
    });
  }
  try {
    const options = readOptions(process.argv.slice(2));
    if (options.isHelp) {
      console.log(usage);
      return;
    }
    await preparePackage();
    process.exitCode = (await run(options, onStarted)) ? 0 : 1;
  } catch (error) {
    await cleanUp();
    console.error(error.code?.startsWith('ERR_PARSE_ARGS') ? `${error.message}\n${usage}` : error);
    process.exitCode = 2;
  }
}

/** Parses a number; throws an Error with a message for users. */
export function readInteger(name, text, min, max) {
  const number = Number(text);
  if (/^\d+$/.test(text) && number >= min && number <= max) return number;
  throw new Error(`${name} is "${text}"; allowed is an integer from ${min} to ${max}`);
}

/** The value of `--seed`, or a random seed. */
export function readSeed(text) {
  return text === undefined ? Math.floor(Math.random() * 2 ** 32) : readInteger('--seed', text, 0, 2 ** 32 - 1);
}
