/** Starts a node, prints `node` and its id or the error, and stops it. Argument: its options as JSON. */
import { NodeFailedError } from '../node/errors.js';
import { type StartOptions, startServer } from '../node/start.js';

const options: StartOptions = JSON.parse(process.argv[2] ?? '{}');
try {
  const node = await startServer(options);
  await node.ready(60_000);
  process.stdout.write(`node ${node.status().nodeId}\n`);
  await node.close();
} catch (error) {
  const kind = error instanceof NodeFailedError ? error.kind : 'other';
  process.stdout.write(`${kind}: ${String(error)}\n`);
}
