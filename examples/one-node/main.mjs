// A durable store in this process: one node, no ports.
// `node main.mjs [data directory]`
import { startNode } from 'kvorum';

const dataDir = process.argv[2] ?? './one-node-data';
const kv = await startNode({ dataDir });
await kv.ready();

// Keys and values are text or bytes. When the call resolves, the value is on disk.
await kv.set('fruit/apple', 'red');
await kv.set('fruit/banana', 'yellow');
const apple = await kv.get('fruit/apple');
console.log(`apple is ${apple?.text()}`);

// Reads the value, adds one and writes it back. Retries if another write came in between.
const { value: runs } = await kv.json.update('runs', (count = 0) => count + 1);
console.log(`this program ran ${String(runs)} time${runs === 1 ? '' : 's'} on this directory`);

// All rows of a list are from the same moment.
for await (const row of kv.list({ prefix: 'fruit/' })) console.log(`${row.keyText()} = ${row.text()}`);

await kv.delete('fruit/banana');
const banana = await kv.get('fruit/banana');
console.log(`banana is ${banana === undefined ? 'gone' : 'still there'}`);

await kv.close();
