/** `kvorum top` against a scripted cluster. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { test } from 'node:test';
import { startTestApi } from '@kvorum/server/internal/api/http/testing/test-api.js';
import { fakeHealth } from '@kvorum/server/internal/membership/testing/fake-cluster-service.js';
import { run, start } from '../testing/run.js';
import { createTestTerminal } from '../testing/test-terminal.js';

const sample = {
  atMs: 1_000,
  requestsPerS: 12.3,
  writesPerS: 4,
  requestP50Ms: 0.5,
  requestP99Ms: 2.5,
  syncP99Ms: 1,
  loopDelayMs: 1,
  behindEntries: 0,
  memoryBytes: 100 * 2 ** 20 + 5,
  dataBytes: 0,
};

test('top prints load and events once to a file, and live to a terminal', async (t) => {
  const api = await startTestApi(t);
  const atMs = new Date('2026-01-01T12:00:00').getTime();
  const line = (after: number, fields: Record<string, string>) =>
    ({ atMs: atMs + after, level: 'info', message: 'disk changed', fields }) as const;
  const lines = [line(0, { shard: '0' }), line(1_000, { shard: '1', role: 'a\nb' }), line(2_000, {})];
  api.cluster.histories = [
    { nodeId: 1, startedMs: 1, samples: [sample], lines, error: undefined },
    {
      nodeId: 2,
      startedMs: 1,
      samples: [{ ...sample, requestsPerS: 0, requestP99Ms: 0 }],
      lines: [],
      error: undefined,
    },
  ];
  const at = ['-e', `127.0.0.1:${api.port}`];
  const { code, out } = await run(['top', ...at]);
  assert.equal(code, 0);
  assert.equal(
    out.slice(out.indexOf('NODE  REQ')),
    `NODE  REQUESTS/S  WRITES/S  P99     MEMORY
1     12          4         2.5 ms  100MiB
2     0           4         -       100MiB
3     -           -         -       -

12:00:02  node 1  Disk changed
12:00:01  node 1  "Disk changed, role: a\\nb"
`,
  );
  const terminal = createTestTerminal({ isTty: true });
  const running = start(['top', ...at], terminal);
  await terminal.printed('\u001b[H\u001b[J');
  api.cluster.report = { ...api.cluster.report, nodes: [fakeHealth(1, { error: 'no answer in time' })] };
  await terminal.printed('no answer');
  terminal.signal('SIGINT');
  assert.equal(await running, 0);
});

test('in a small terminal, top cuts events and leaves out the oldest', async (t) => {
  const api = await startTestApi(t);
  const lines = Array.from({ length: 10 }, (_, at) => ({
    ...{ atMs: at * 1_000, level: 'info' as const, message: `event ${at}` },
    fields: { reason: 'long '.repeat(30) },
  }));
  api.cluster.histories = [{ nodeId: 1, startedMs: 1, samples: [sample], lines, error: undefined }];
  const terminal = createTestTerminal({ isTty: true });
  Object.assign(terminal.terminal.stdout, { columns: 60, rows: 16 });
  const running = start(['top', '-e', `127.0.0.1:${api.port}`], terminal);
  await terminal.printed('Event 9');
  terminal.signal('SIGINT');
  assert.equal(await running, 0);
  const shown = terminal.out().split('\n');
  assert.equal(shown.length, 16);
  assert.match(shown[0] ?? '', /NODE/);
  const events = shown.filter((line) => line.includes('Event'));
  assert.ok(events.length > 0 && events.length < 10, shown.join('\n'));
  for (const line of events) assert.match(line, /^.{59}…$/);
});

test('top quits on q', async (t) => {
  const api = await startTestApi(t);
  const terminal = createTestTerminal({ isTty: true, stdin: 'xq' });
  assert.equal(await start(['top', '-e', `127.0.0.1:${api.port}`], terminal), 0);
});

test('if no node answers, top says how to specify one', async (t) => {
  const silent = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  t.after(() => silent.close());
  await once(silent, 'listening');
  const { port } = silent.address() as AddressInfo;
  const terminal = createTestTerminal({ isTty: true });
  const running = start(['top', '-e', `127.0.0.1:${port}`], terminal);
  await terminal.printed('--endpoint is its client address');
  terminal.signal('SIGINT');
  assert.equal(await running, 0);
});
