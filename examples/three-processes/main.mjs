// Three processes that find each other, form a cluster and share data. Start it in three terminals:
// node examples/three-processes/main.mjs 1        and with 2, and with 3
// If you kill one, the others continue, and it rejoins when you start it again.
// Optional arguments: a directory, and three gossip ports.
import { join } from 'node:path';
import { startNode } from 'kvorum';

const [name = '1', directory = '.kvorum/three-processes', ...given] = process.argv.slice(2);
const ports = given.length > 0 ? given : ['7946', '7947', '7948'];

console.log(`process ${name} looks for the others`);
const node = await startNode({
  clusterName: 'three-processes',
  dataDir: join(directory, name),
  // On three machines, use their names instead, the same list on all of them.
  join: ports.map((port) => `127.0.0.1:${port}`),
  gossipAddress: `127.0.0.1:${ports[Number(name) - 1]}`,
  peerAddress: '127.0.0.1:0',
  // If three nodes find no cluster, they create one.
  bootstrapExpect: 3,
});

await node.ready(60_000);
await node.set(`here/${name}`, `process ${name}`);

// Each process gets every change once, in the same order, including earlier ones.
const watch = node.watch({ prefix: 'here/', fromRevision: 1 });
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => watch.close());
const here = new Set();
for await (const { events } of watch) {
  for (const { kv } of events) here.add(kv.text());
  if (events.length > 0) console.log(`${name} sees ${[...here].sort().join(', ')}`);
}

// Stopping is not leaving: the node stays a member, and can come back.
await node.close();
