// One of many workers is the leader.
// `node main.mjs NAME [address of a node]`
import { once } from 'node:events';
import { connect } from 'kvorum/client';

const [name = `process ${process.pid}`, address] = process.argv.slice(2);
const kv = await connect(address);

async function lead({ signal }) {
  console.log(`${name} leads`);
  const work = setInterval(() => console.log(`${name} works`), 1_000);
  // Another worker may soon be the leader: stop. The next campaign begins by itself.
  await once(signal, 'abort');
  clearInterval(work);
}

await kv.withLeadership('example', lead, { value: name, ttl: '3s' });
