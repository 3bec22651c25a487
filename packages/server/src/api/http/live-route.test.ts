import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LIVE_MS } from './limits.js';
import { readUntil, startTestApi } from './testing/test-api.js';

/** Maximum network traffic per second of an open dashboard, with three nodes. */
const EVENT_BYTES_MAX = 3_000;

test('open dashboards share one small report a second', async (t) => {
  const api = await startTestApi(t);
  const startedMs = performance.now();
  const sockets = await Promise.all(Array.from({ length: 10 }, () => api.open()));
  const texts = await Promise.all(
    sockets.map((socket) => {
      const heard = readUntil(socket, (text) => text.split('event: cluster').length > 2 && text.endsWith('\n\n\r\n'));
      socket.write('GET /cluster/live HTTP/1.1\r\nHost: x\r\n\r\n');
      return heard;
    }),
  );
  const seconds = (performance.now() - startedMs) / LIVE_MS;
  for (const socket of sockets) socket.destroy();
  const reports = api.cluster.asked.length;
  assert.ok(reports >= 2 && reports <= seconds + 2, `${reports} reports in ${seconds} s`);
  for (const text of texts) {
    const events = text.split('event: cluster').length - 1;
    assert.ok(text.length / events < EVENT_BYTES_MAX, `${text.length} bytes in ${events} events`);
  }
});
