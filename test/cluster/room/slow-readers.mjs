/**
 * Readers of all keys that go only as fast as their caller. Each function resolves once its reader has begun, with
 * `readTo(share)`, which reads that share of the expected bytes or keys, and `finish()`, which reads the rest.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { nodeEnvironment, SCRIPT } from '../../lib/node-process.mjs';

const PAGE_KEYS = 100;

/** A command that prints about `bytes`. `finish` resolves with the chunks of its output. */
export async function slowCommand(lab, words, { endpoint, bytes }) {
  const env = nodeEnvironment({ KVORUM_ENDPOINTS: endpoint });
  // If the scenario fails, the command ends with its nodes or its pipe.
  const child = spawn(process.execPath, [SCRIPT, ...words], { env, stdio: ['ignore', 'pipe', 'pipe'] });
  lab.signal.addEventListener('abort', () => child.kill('SIGKILL'));
  const ended = Promise.all([once(child, 'exit'), text(child.stderr)]);
  const output = child.stdout[Symbol.asyncIterator]();
  const chunks = [];
  let readBytes = 0;
  const readBytesTo = async (wanted) => {
    while (readBytes < wanted) {
      const { done, value } = await output.next();
      if (done) break;
      chunks.push(value);
      readBytes += value.length;
    }
    if (readBytes >= wanted) return;
    const [[code], errors] = await ended;
    assert.equal(code, 0, `kvorum ${words.join(' ')} has ended after ${readBytes} bytes: ${errors}`);
  };
  await readBytesTo(1);
  return {
    readTo: (share) => readBytesTo(share * bytes),
    finish: () => readBytesTo(Number.POSITIVE_INFINITY).then(() => chunks),
  };
}

/**
 * Lists `prefix` through etcd's API as Kubernetes does: the first page names the revision of all others. `finish`
 * resolves with the pairs of key and value.
 */
export async function slowPages(lab, prefix, { endpoint, keys }) {
  const pairs = [];
  let revision;
  let hasMore = true;
  const readKeysTo = async (wanted) => {
    while (hasMore && pairs.length < wanted) {
      const from = pairs.length === 0 ? prefix : `${pairs.at(-1)[0]}\0`;
      const range = { key: btoa(from), range_end: btoa(`${prefix}\xff`), limit: PAGE_KEYS, revision };
      const request = { method: 'POST', path: '/v3/kv/range', body: Buffer.from(JSON.stringify(range)) };
      const { kind, status, body } = await lab.http.send(endpoint, request);
      if (status !== 200) assert.fail(`the page of etcd's API after ${pairs.length} keys: ${kind} ${body}`);
      const { header, kvs, more = false } = JSON.parse(body);
      revision ??= header.revision;
      hasMore = more;
      for (const { key, value } of kvs) pairs.push([key, value].map((each) => Buffer.from(each, 'base64').toString()));
    }
  };
  await readKeysTo(1);
  return {
    readTo: (share) => readKeysTo(share * keys),
    finish: () => readKeysTo(Number.POSITIVE_INFINITY).then(() => pairs),
  };
}
