/** The `kvorum` command, which also answers the message `memory` with the bytes that survive a garbage collection. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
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
  process.send({ type, liveBytes: heapUsed + external });
});

await import('../../../packages/cli/dist/main.js');
