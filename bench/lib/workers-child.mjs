/** A process of `../workers.mjs` whose jobs do nothing: loops of take and done over HTTP, or one `work`. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createConnection } from 'node:net';

const [way, concurrency] = [process.argv[2], Number(process.argv[3])];
const addresses = process.env.KVORUM_ENDPOINTS.split(',');
const stop = new AbortController();
process.once('SIGTERM', () => stop.abort());

if (way === 'http') await Promise.all(Array.from({ length: concurrency }, takeAndEnd));
else {
  await using kv = await (await import(way)).connect(addresses);
  await kv.queue('work').work(() => undefined, { concurrency, signal: stop.signal });
}

async function takeAndEnd() {
  const [host, port] = addresses[0].split(':');
  const socket = createConnection({ host, port: Number(port), noDelay: true }).setEncoding('latin1');
  while (!stop.signal.aborted) {
    const job = await post(socket, 'take?wait=1s');
    if (job !== undefined) assert.ok((await post(socket, `done?receipt=${encodeURIComponent(job.receipt)}`)).held);
  }
  socket.destroy();
}

/** It costs far less than `node:http`, so that the figure is about the nodes. */
async function post(socket, route) {
  socket.write(`POST /queues/http/${route} HTTP/1.1\r\nHost: ${addresses[0]}\r\nContent-Length: 0\r\n\r\n`);
  for (let text = ''; ;) {
    text += (await once(socket, 'data'))[0];
    const start = text.indexOf('\r\n\r\n') + 4;
    if (start < 4) continue;
    if (text.startsWith('HTTP/1.1 204')) return undefined;
    assert.ok(text.startsWith('HTTP/1.1 200'), text);
    const [, length] = /^content-length: (\d+)/im.exec(text);
    if (text.length >= start + Number(length)) return JSON.parse(text.slice(start));
  }
}
