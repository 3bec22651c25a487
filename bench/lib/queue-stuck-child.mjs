/** A worker process whose jobs never end. It sends a message when it is full, and waits to be killed. */
import { openQueue } from './queue-systems.mjs';

const { server, name, concurrency } = JSON.parse(process.argv[2]);
let begun = 0;
process.once('disconnect', () => process.exit());
const run = () => {
  begun += 1;
  if (begun === concurrency) process.send('full');
  return new Promise(() => undefined);
};
await (await openQueue(server, name)).work(run, { concurrency });
