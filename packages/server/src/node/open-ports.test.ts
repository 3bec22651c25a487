/** A node does not start with a port that lets other machines in. No test here connects to such a port. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { resolveForStart } from '../options/resolve-options.js';
import { enable, startWithRights } from '../rights/testing/closed-node.js';
import { temporaryDirectory } from '../testing/temporary-directory.js';
import { checkFiles } from './check-files.js';
import { type StartOptions, startServer } from './start.js';

const TRUST =
  ', or set trustNetwork (for kvorum serve: KVORUM_TRUST_NETWORK=true) if only trusted machines can connect';
const RIGHTS_OFF = 'rights are off, so any machine that reaches the client port could read and change everything.\n';
const NO_ROOT = `${RIGHTS_OFF}Set rootPasswordFile to turn them on${TRUST}`;
const TURNED_OFF = `${RIGHTS_OFF}Start with clientAddress 127.0.0.1:2379 and run kvorum auth enable${TRUST}`;
const NO_PEER_TLS = `any machine that reaches the peer port 0.0.0.0:0 could join and copy all data.\nGive all nodes peer TLS (kvorum certs create; stop a running cluster first)${TRUST}`;

const openClient = { clientAddress: '0.0.0.0:0' };
const openPeer = { peerAddress: '0.0.0.0:0', advertisePeerAddress: '127.0.0.1:1' };
const gossip = { gossipAddress: '127.0.0.1:0' };

async function files() {
  const folder = await temporaryDirectory();
  writeFileSync(join(folder, 'password'), 'secret');
  return { dataDir: join(folder, 'data'), rootPasswordFile: join(folder, 'password') };
}

/** Undefined if the node starts. */
async function refusalOf(options: StartOptions): Promise<string | undefined> {
  try {
    await (await startServer({ storage: 'memory', clientAddress: 'off', ...options })).close();
    return undefined;
  } catch (error) {
    assert.ok(error instanceof Error && 'code' in error && error.code === 'INVALID_OPTION', String(error));
    return error.message;
  }
}

test('a new node with an open port starts only with trustNetwork', async () => {
  const { rootPasswordFile } = await files();
  const cases: readonly (readonly [StartOptions, string | undefined])[] = [
    [openClient, NO_ROOT],
    [{ ...openClient, rootPasswordFile }, undefined],
    [{ clientAddress: '127.0.0.1:0', opsAddress: '0.0.0.0:0' }, undefined],
    [openPeer, undefined],
    [{ ...openPeer, ...gossip, bootstrap: true }, NO_PEER_TLS],
    [{ ...openPeer, ...gossip, bootstrap: true, rootPasswordFile }, NO_PEER_TLS],
    [{ peerAddress: '0.0.0.0:0', peers: { 1: '127.0.0.1:1', 2: '127.0.0.1:2', 3: '127.0.0.1:3' } }, NO_PEER_TLS],
    [{ peerAddress: '127.0.0.1:0', ...gossip, bootstrap: true }, undefined],
  ];
  for (const [options, expected] of cases) {
    assert.equal(await refusalOf(options), expected, JSON.stringify(options));
    assert.equal(await refusalOf({ ...options, trustNetwork: true }), undefined, JSON.stringify(options));
    const { problems, warnings } = await checkFiles(resolveForStart({ storage: 'memory', ...options }));
    assert.equal(problems[0]?.message, expected === NO_PEER_TLS ? expected : undefined, 'config check');
    assert.equal(/starts only if rights are on/.test(warnings.join()), expected === NO_ROOT, 'config check');
  }
});

test('the data of a node decides whether its client port is open, and a refusal leaves them whole', async (t) => {
  const { dataDir, rootPasswordFile } = await files();
  const own = { storage: 'disk', dataDir } as const;
  const change = async (work: (started: Awaited<ReturnType<typeof startWithRights>>) => Promise<unknown>) => {
    const started = await startWithRights(t, own);
    await work(started);
    await started.node.close();
  };
  await change(({ node }) => node.put('key', 'value'));
  assert.equal(await refusalOf({ ...own, ...openClient }), NO_ROOT);
  await change(({ rights }) => enable(rights));
  assert.equal(await refusalOf({ ...own, ...openClient }), undefined);
  await change(({ rights }) => rights.change({ kind: 'disable' }));
  assert.equal(await refusalOf({ ...own, ...openClient }), TURNED_OFF);
  assert.equal(await refusalOf({ ...own, ...openClient, rootPasswordFile }), TURNED_OFF);
  await change(async ({ node }) => assert.notEqual(await node.get('key'), undefined));
});

test('a node that others may join needs peer TLS also without options for them', async () => {
  const own = { storage: 'disk', dataDir: (await files()).dataDir, ...gossip } as const;
  assert.equal(await refusalOf({ ...own, peerAddress: '127.0.0.1:0', bootstrap: true }), undefined);
  assert.equal(await refusalOf({ ...own, ...openPeer, gossipAddress: undefined }), NO_PEER_TLS);
});
