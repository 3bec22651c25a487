/** Imported before the `kvorum` command: the process then answers messages about its memory. */
import { readFileSync } from 'node:fs';
import { Session } from 'node:inspector/promises';
import { createRequire } from 'node:module';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { getHeapCodeStatistics, getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

setFlagsFromString('--expose-gc');
// Otherwise a function gets its type feedback only after many calls, so the heap grows for as long as rare ones warm up.
setFlagsFromString('--no-lazy-feedback-allocation');
const collect = runInNewContext('gc');
const require = createRequire(import.meta.url);

process.on('message', async ({ type, path }) => {
  if (type === 'memory') process.send({ type, ...(await memory(require(path))) });
  if (type === 'classes') process.send({ type, classes: await countObjects() });
  if (type === 'steady') {
    // V8 goes on optimizing and discarding code for hours, which changes more memory than a small leak does.
    for (const flag of ['--no-turbofan', '--no-maglev', '--no-sparkplug', '--no-flush-bytecode'])
      setFlagsFromString(flag);
    process.send({ type });
  }
});

async function memory(bytesInUse) {
  // The first collection finds the dead buffers, but they are freed in the background.
  collect();
  await nextTurn();
  collect();
  // This walks the heap, and so ends the sweeping, before which the used size is not exact.
  const compiled = getHeapCodeStatistics();
  const { heapUsed, external } = process.memoryUsage();
  const code = compiled.code_and_metadata_size + compiled.bytecode_and_metadata_size;
  const anonymous = Number(/^RssAnon:\s+(\d+) kB/m.exec(readFileSync('/proc/self/status', 'latin1'))[1]) * 1024;
  // The young generation has a fixed limit, and shrinks and grows by 30 MiB with the load.
  const young = getHeapSpaceStatistics().find((space) => space.space_name === 'new_space').physical_space_size;
  return {
    heap: heapUsed - code,
    buffers: external,
    code,
    heapPages: getHeapStatistics().total_physical_size - young,
    native: bytesInUse(),
    anonymous: anonymous - young,
    handles: process.getActiveResourcesInfo().length,
  };
}

/** The number of live objects, by class. The session is within the process, and opens no port. */
async function countObjects() {
  const session = new Session();
  session.connect();
  const root = await session.post('Runtime.evaluate', { expression: 'Object.prototype' });
  const { objects } = await session.post('Runtime.queryObjects', { prototypeObjectId: root.result.objectId });
  const { result, exceptionDetails } = await session.post('Runtime.callFunctionOn', {
    objectId: objects.objectId,
    functionDeclaration: String(countByClass),
    returnByValue: true,
  });
  session.disconnect();
  if (exceptionDetails !== undefined) throw new Error(result.description);
  return result.value;
}

/**
 * `this` has all objects. Three kinds are left out, which grow with time up to a fixed size: the dashboard's last hour,
 * the marks of `TimeMarks`, and what `Counters` has of the last minute.
 */
function countByClass() {
  const { types } = process.getBuiltinModule('node:util');
  const classOf = (object) => Object.getPrototypeOf(object)?.constructor?.name;
  const history = new Set([this.find((object) => classOf(object) === 'Telemetry').since(0)]);
  for (const object of history)
    for (const value of Object.values(object)) if (value instanceof Object) history.add(value);
  const isMark = (object) => Array.isArray(object) && object.length === 3 && object.every(Number.isFinite);
  const isCounter = (object) => Object.hasOwn(object, 'work') && Object.hasOwn(object, 'missed');
  const counted = this.filter((object) => !history.has(object) && !isMark(object) && !isCounter(object));
  const counts = {};
  for (const name of counted.map(classOf)) counts[name] = (counts[name] ?? 0) + 1;
  // These can keep numbers and strings, which are no objects.
  const collections = this.filter((object) => types.isMap(object) || types.isSet(object));
  const entries = collections.reduce((sum, { size }) => sum + size, 0);
  // Each counter is one entry.
  counts['entries of maps and sets'] = entries - this.filter(isCounter).length;
  return counts;
}
