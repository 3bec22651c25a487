/**
 * Missing permissions, disk space and file descriptors at every disk call: the node stops with the cause, and leaves no
 * trace of the problem.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NodeFailedError } from './errors.js';
import { codes, Host, KIB, ways } from './testing/troubled-host.js';

for (const [name, way] of Object.entries(ways)) {
  test(`with ${name}: a problem while a node runs stops it with the cause, and it returns with everything acknowledged`, async () => {
    const host = new Host(way);
    let written = 0;
    for (const [at, [code, cause]] of codes.entries()) {
      const node = await host.start();
      await node.ready();
      host.trouble(code, 1 + 5 * at);
      const value = 'x'.repeat(KIB);
      await assert.rejects(async () => {
        for (;;) {
          await node.put(`key-${written}`, value);
          written += 1;
        }
      });
      await assert.rejects(node.closed, (error) => {
        assert.ok(error instanceof NodeFailedError && error.kind === 'disk', String(error));
        assert.match(error.message, cause);
        return true;
      });
      host.recover();
    }
    const node = await host.start();
    await node.ready();
    for (let i = 0; i < written; i += 1) assert.ok((await node.get(`key-${i}`)).kv !== undefined, `key-${i}`);
    await node.close();
    assert.deepEqual(host.marks(), []);
  });
}
