// Expiring keys, transactions, counters and leases, in five ways with the same calls.
// `node main.mjs`
// Exit code 1 if an answer is not as expected.
import { startNode } from 'kvorum';
import { connect } from 'kvorum/client';
import { finish } from './answers.mjs';
import { useCommand } from './command.mjs';
import { useGrpc } from './grpc.mjs';
import { useHttp } from './http.mjs';
import { useKv } from './javascript.mjs';

const node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0' });
await node.ready();
const address = node.clientAddress;
const kv = await connect(address);

const ways = {
  'the command': () => useCommand(address),
  HTTP: () => useHttp(address),
  'gRPC, by @grpc/grpc-js': () => useGrpc(address),
  'the client': () => useKv(kv),
  'a node in this process, with the same calls': () => useKv(node),
};
for (const [name, use] of Object.entries(ways)) {
  console.log(`\n=== ${name}`);
  await use();
  await node.deletePrefix('');
}

await kv.close();
await node.close();
finish();
