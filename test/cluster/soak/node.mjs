/** The `kvorum` command, which also answers the message `memory` with its bytes after a garbage collection. */
import { readFileSync } from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { getHeapCodeStatistics, getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

setFlagsFromString('--expose-gc');
const collect = runInNewContext('gc');

process.on('message', async ({ type }) => {
  if (type !== 'memory') return;
  // The first collection finds the dead buffers, but they are freed in the background.
  collect();
  await nextTurn();
  collect();
  const { heapUsed, external } = process.memoryUsage();
  const compiled = getHeapCodeStatistics();
  const code = compiled.code_and_metadata_size + compiled.bytecode_and_metadata_size;
  const anonymous = Number(/^RssAnon:\s+(\d+) kB/m.exec(readFileSync('/proc/self/status', 'latin1'))[1]) * 1024;
  const young = getHeapSpaceStatistics().find((space) => space.space_name === 'new_space').physical_space_size;
  process.send({ type, objects: heapUsed - code, buffers: external, code, anonymous, young });
});

await import('../../../packages/cli/dist/main.js');
