/** Every route that builds JSON from stored values, with values whose JSON is far larger than they are. */
import assert from 'node:assert/strict';
import { Buffer } from 'node:buffer';
import { once } from 'node:events';
import { type IncomingMessage, request, ServerResponse } from 'node:http';
import { test } from 'node:test';
import { WATCH_HEARTBEAT_MS } from './limits.js';
import { startTestApi, type TestApi } from './testing/test-api.js';

/** One chunk, and one piece of a value with its escapes. */
const WRITE_CHARS_MAX = 64 * 1024 + 6 * 16 * 1024;

const COORDINATES = `[${Array.from({ length: 50_000 }, (_, at) => `[${at % 90},"😀"]`).join()},9007199254740993]`;
const ESCAPES = `\uFEFF${'\0\0"\n😀語'.repeat(40_000)}`;
const binary = Buffer.alloc(400_001, 0xfe);

/** Reads to the end, or to the last event of a watch that has `events` of them. Heartbeats are due all the time. */
async function read(api: TestApi, path: string, body?: object, events = Number.POSITIVE_INFINITY): Promise<string> {
  const sent = request({ host: '127.0.0.1', port: api.port, path, method: body ? 'POST' : 'GET', agent: false });
  const [response]: IncomingMessage[] = await once(sent.end(body && JSON.stringify(body)), 'response');
  assert.equal(response?.statusCode, 200, path);
  let text = '';
  for await (const chunk of response.setEncoding('utf8')) {
    text += chunk;
    api.beat(WATCH_HEARTBEAT_MS);
    api.beat(WATCH_HEARTBEAT_MS);
    if ((text.match(/^event: put\n.*\n.*\n\n/gm)?.length ?? 0) >= events) break;
  }
  return text;
}

for (const [kind, stored, field, inJob] of [
  ['JSON', COORDINATES, `"value":${JSON.stringify(COORDINATES)}`, COORDINATES],
  ['other text', ESCAPES, `"value":${JSON.stringify(ESCAPES)}`, JSON.stringify(ESCAPES)],
  ['bytes', binary, `"valueBase64":"${binary.toString('base64')}"`, JSON.stringify(binary.toString())],
] as const) {
  test(`large ${kind} arrives unchanged, and no answer holds all of it as JSON`, async (t) => {
    const api = await startTestApi(t);
    const put = async (key: string, value: string | Buffer = stored) =>
      (await api.node.kv.put(Buffer.from(key), Buffer.from(value))).revision;
    const [first, second] = [await put('k'), await put('k')];
    await put('queues/q/jobs/1');
    await put('queues/q/results/2');
    const revision = await put('queues/q/dead/3', `{"value":${inJob},"error":"failed"}`);
    const before = `${field},"modRevision":${first},"createRevision":${first},"version":1`;
    const now = `${field},"modRevision":${second},"createRevision":${first},"version":2`;
    const row = `{"key":"k",${now}}`;
    const txn = (results: string) => `{"succeeded":true,"revision":${revision},"results":[${results}]}\n`;
    const table: readonly (readonly [path: string, expected: string, body?: object | undefined, events?: number])[] = [
      ['/queues/q/job?id=1', `{"id":"1","state":"waiting","priority":0,"attemptsMade":0,"value":${inJob}}\n`],
      ['/queues/q/result?id=2', `{"id":"2","done":true,"result":${inJob}}\n`],
      ['/queues/q/job?id=3', `{"id":"3","state":"dead","priority":0,"error":"failed","value":${inJob}}\n`],
      ['/kv/?prefix=k', `${row}\n`],
      ['/kv/?prefix=k&lifetimes', `${row}\n`],
      ['/txn', txn(`null,${row}`), JSON.parse('{"then":[{"get":"none"},{"get":"k"}]}')],
      ['/txn', txn(`{"rows":[${row}],"more":false}`), JSON.parse('{"then":[{"list":"k"}]}')],
      [`/kv/k?watch&prev&from=${second}`, `{"key":"k",${now},"prev":{${before}}}`, undefined, 1],
    ];
    const writes = (['write', 'end'] as const).map((name) => t.mock.method(ServerResponse.prototype, name).mock);
    for (const [path, expected, body, events] of table) {
      const text = await read(api, path, body, events);
      const got = events === undefined ? text : /^event: put\n.*\ndata: (.*)\n\n/m.exec(text)?.[1];
      assert.ok(got === expected, `${path}: ${got?.slice(0, 100)} … ${got?.slice(-100)}`);
      const sizes = writes.flatMap(({ calls }) => calls.map((call) => String(call.arguments[0]).length));
      assert.ok(Math.max(...sizes) <= WRITE_CHARS_MAX, `${path} wrote ${Math.max(...sizes)} characters at once`);
    }
  });
}
