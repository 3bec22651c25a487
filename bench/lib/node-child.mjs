/**
 * One node of a measured cluster. Ends on request or with its parent. Between the messages `begin` and `end` it
 * measures its event loop and memory. It answers `memory` with its resident set and the size of its indexes.
 */
import { dedicateHeap, startServer } from '../../packages/server/dist/index.js';
import { sampleLoopDelay } from './loop-delay.mjs';

// As in `kvorum serve`.
dedicateHeap();

let endSampling;
let shards;

function begin() {
  endSampling = sampleLoopDelay();
  process.send({ ownBytes: ownBytes() });
}

function finish() {
  process.send({ ownBytes: ownBytes(), delay: endSampling() });
}

/**
 * Memory of heap and buffers. Cached pages of the store's file are not counted, since the operating system can free
 * them.
 */
function ownBytes() {
  const { heapTotal, external } = process.memoryUsage();
  return heapTotal + external;
}

function memory() {
  const indexBytes = [...shards.all].reduce((sum, { machine }) => sum + (machine?.indexBytes ?? 0), 0);
  process.send({ residentBytes: process.memoryUsage.rss(), indexBytes });
}

try {
  const inspect = (loop) => {
    shards = loop;
  };
  const node = await startServer(JSON.parse(process.argv[2]), { inspect });
  process.send({ clientAddress: node.clientAddress });
  const end = async () => {
    await node.close();
    process.exit(0);
  };
  process.on('message', (message) => {
    if (message === 'begin') begin();
    else if (message === 'end') finish();
    else if (message === 'memory') memory();
    else void end();
  });
  process.on('disconnect', end);
} catch (error) {
  process.send({ error: String(error) });
}
