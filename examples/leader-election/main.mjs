// One of many workers is the leader.
// `node main.mjs NAME [address of a node]`
import { once } from 'node:events';
import { connect } from 'kvorum/client';

const [name = `process ${process.pid}`, address] = process.argv.slice(2);
const client = await connect(address);

for (;;) {
  const { signal } = await client.elect('example', name, { ttl: '3s' });
  console.log(`${name} leads`);
  const work = setInterval(() => console.log(`${name} works`), 1_000);
  // No node can be reached, so another worker may soon be the leader: stop, and campaign again.
  await once(signal, 'abort');
  clearInterval(work);
}
