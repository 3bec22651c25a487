// A cluster of three nodes in one process, for example for tests.
// `node main.mjs [port port port]`: the nodes' peer ports
import { startNode } from 'kvorum';

const given = process.argv.slice(2);
const ports = given.length === 3 ? given : ['23801', '23802', '23803'];
const peers = Object.fromEntries(ports.map((port, at) => [at + 1, `127.0.0.1:${port}`]));

// Start all nodes before waiting for one: a new cluster needs all of them.
const nodes = await Promise.all([1, 2, 3].map((nodeId) => startNode({ nodeId, peers, storage: 'memory' })));
await Promise.all(nodes.map((node) => node.ready(30_000)));
console.log(`${nodes.length} nodes are ready`);

// Any node accepts any request. Reads see all acknowledged writes.
await nodes[0].set('greeting', 'hello');
for (const node of nodes) console.log(`node ${node.status().nodeId} reads ${(await node.get('greeting'))?.text()}`);

// Two of three nodes are a majority, so the cluster survives the loss of its leader.
const leader = nodes.find((node) => node.status().members.some(({ isSelf, isLeader }) => isSelf && isLeader));
await leader?.close();
console.log('the leader has left');
const rest = nodes.filter((node) => node !== leader);
await rest[0].set('greeting', 'hello again');
for (const node of rest) console.log(`a remaining node reads ${(await node.get('greeting'))?.text()}`);

await Promise.all(rest.map((node) => node.close()));
