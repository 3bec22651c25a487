import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { createRealEnv } from '../env/real-env.js';
import { silentLog } from '../env/silent-log.js';
import type { NodeOptions } from '../options/node-options.js';
import { resolveOptions } from '../options/resolve-options.js';
import { temporaryDirectory } from '../testing/temporary-directory.js';
import { ADDRESSES, joinAddressOf, lastAddresses, saveAddresses } from './last-addresses.js';

const row = { clientAddress: 'a.test:1', peerAddress: 'a.test:2' };

test('a recovery finds the addresses of the last start, and they are valid options without peers', async () => {
  const { disk } = createRealEnv({ log: silentLog });
  const path = await temporaryDirectory();
  const directory = {
    read: (name: string) => readFile(join(path, name)).catch(() => undefined),
    write: (name: string, content: Uint8Array) => writeFile(join(path, name), content),
  };
  const start = async (options: NodeOptions) => {
    await saveAddresses(silentLog, directory, resolveOptions(options));
    const addresses = await lastAddresses(disk, path, row);
    resolveOptions({ ...addresses, bootstrap: true });
    return [addresses, joinAddressOf(addresses)];
  };
  assert.deepEqual(await start({ ...row, bootstrap: true }), [row, 'a.test:7946']);
  assert.equal(await directory.read(ADDRESSES), undefined);
  const more = { ...row, clientAddress: 'off', gossipAddress: 'a.test:3', opsAddress: 'a.test:4' };
  assert.deepEqual(await start({ ...more, bootstrap: true }), [more, 'a.test:3']);
  const wildcard = { clientAddress: '0.0.0.0:1', peerAddress: '0.0.0.0:2' };
  const told = { advertisePeerAddress: 'a.test:2', advertiseGossipAddress: 'a.test:7946' };
  assert.deepEqual(await start({ ...wildcard, nodeId: 1, peers: '1=a.test:2,2=b.test:2,3=c.test:2' }), [
    { ...wildcard, gossipAddress: '0.0.0.0:7946', ...told },
    'a.test:7946',
  ]);
  await directory.write(ADDRESSES, Buffer.from('damaged'));
  assert.deepEqual(await lastAddresses(disk, path, row), row);
  assert.deepEqual(await lastAddresses(disk, path, undefined), {});
});
