/** Further cases of `undo.long.test.ts`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClientError } from '@kvorum/client';
import { KvView } from '@kvorum/client/internal/kv-view.js';
import { run, start } from '../testing/run.js';
import { createTestTerminal } from '../testing/test-terminal.js';
import { makeCertificateFolder, startTlsNode } from '../testing/tls-node.js';
import { inTerminal, lineIn, setUp, testUndoIn, type } from '../testing/undo-rig.js';

for (const shell of ['bash', 'zsh']) testUndoIn(shell);

test('the line has the files of TLS', async (t) => {
  const files = await makeCertificateFolder('127.0.0.1');
  const { cert, key } = files.client;
  const env = {
    KVORUM_ENDPOINTS: await startTlsNode(t, files),
    KVORUM_CA: files.ca,
    KVORUM_CERT: cert,
    KVORUM_KEY: key,
  };
  await run(['put', 'a', '1'], { env });
  const { err } = await run(['del', 'a', '--prefix'], { ...inTerminal, env });
  assert.match(await type(lineIn(err)), /^imported 1 key/);
});

test('it is printed after a partial failure and after Ctrl-C, but only to a terminal, and if keys are gone', async (t) => {
  const { node, endpoint } = await setUp(t);
  await node.setMany(Array.from({ length: 3000 }, (_, at) => [`a${at}`, 'old'] as const));
  const remove = Reflect.get(KvView.prototype, 'delete');
  for (const [fault, code] of [
    ['refusal', 8],
    ['signal', 130],
  ] as const) {
    const terminal = createTestTerminal(inTerminal);
    let count = 0;
    const failing = t.mock.method(
      KvView.prototype,
      'delete',
      function (this: KvView, ...call: Parameters<typeof remove>) {
        if (++count === 1500 && fault === 'refusal') return Promise.reject(new ClientError('PERMISSION_DENIED', 'no'));
        if (count === 1500) terminal.signal('SIGINT');
        return remove.apply(this, call);
      },
    );
    assert.equal(await start(['del', 'a', '--prefix', ...endpoint], terminal), code);
    failing.mock.restore();
    assert.ok((await node.count()) <= 2000);
    await type(lineIn(terminal.err()));
    assert.equal(await node.count(), 3000);
  }
  assert.equal((await run(['del', 'b', '--prefix', ...endpoint], inTerminal)).err, '');
  assert.equal((await run(['del', 'a', '--prefix', ...endpoint])).err, '');
});
