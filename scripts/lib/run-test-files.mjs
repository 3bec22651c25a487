// Runs test files one after the other in this process. `test-file.mjs` starts it and reads the output of
// `line-reporter.mjs`.
import { createHook } from 'node:async_hooks';
import { Server } from 'node:net';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { inspect } from 'node:util';
import { endOfFile, report } from './line-reporter.mjs';

/**
 * node:test uses hooks to follow every promise, to know which test an error belongs to. They slow down simulated
 * clusters by up to a fifth, so they are only active while a file is loaded and declares its tests.
 */
const hooks = new Set();
const prototype = Object.getPrototypeOf(createHook({}));
const { enable } = prototype;
prototype.enable = function enableAndNote() {
  hooks.add(this);
  return enable.call(this);
};

/** An error that no test has caught ends the process, as it would end a node. */
function fail(error) {
  report({ name: 'the file itself', state: 'failed', error: inspect(error, { depth: 5 }) });
  process.exit(1);
}

/** A test that forgets an address passes alone, and fails beside another one or a running node. So it always fails. */
function refuseDefaultPorts() {
  const listen = Reflect.get(Server.prototype, 'listen');
  Server.prototype.listen = function listenElsewhere(target, ...rest) {
    const port = target?.port ?? target;
    if ([2379, 2380, 7946].includes(port)) fail(new Error(`a test listens on the fixed port ${port}; use port 0`));
    return listen.call(this, target, ...rest);
  };
}

refuseDefaultPorts();

// For properties without a seed of their own.
if ((process.env.FC_SEED ?? '') !== '')
  (await import('fast-check')).configureGlobal({ seed: Number(process.env.FC_SEED) });

// The first test makes node:test enable its hooks.
await test(endOfFile);
prototype.enable = enable;
for (const name of ['uncaughtException', 'unhandledRejection']) process.on(name, fail);

for (const path of process.argv.slice(2)) {
  // Load the file in a new turn: otherwise its tests would become subtests of the previous one.
  await new Promise(setImmediate);
  for (const hook of hooks) hook.enable();
  await import(pathToFileURL(path).href).catch(fail);
  for (const hook of hooks) hook.disable();
  await test(endOfFile);
}
