import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PeerIdentities } from './peer-identities.js';
import { encodeChecksummed, ChecksummedFileError } from '../checksummed-file.js';

const OWN = '0000000000000001';
const SECOND = '2222222222222222';
const THIRD = '3333333333333333';
const owner = { nodeId: 1, incarnation: OWN, configuredNodes: [1, 2, 3] };

/** A file whose saves wait for the test. */
function slowFile() {
  const saves: { content: Uint8Array; finish: () => void; fail: (error: Error) => void }[] = [];
  const save = (content: Uint8Array) =>
    new Promise<void>((finish, fail) => {
      saves.push({ content, finish, fail });
    });
  return { saves, save };
}

const turn = () => new Promise((resolve) => setImmediate(resolve));

test('an incarnation counts only when synced, and one save includes all waiting changes', async () => {
  const { saves, save } = slowFile();
  const identities = new PeerIdentities(owner, save);
  assert.deepEqual(
    [1, 2, 3, 4].map((node) => identities.lookup(node)),
    [OWN, undefined, undefined, 'unknownNode'],
  );
  const first = identities.register(2, SECOND);
  await turn();
  const others = [
    identities.register(2, SECOND),
    identities.register(3, THIRD),
    identities.confirm(2),
    identities.confirm(3),
  ];
  await turn();
  assert.equal(saves.length, 1);
  assert.equal(identities.lookup(2), undefined);
  saves[0]?.finish();
  await first;
  assert.deepEqual([identities.lookup(2), identities.lookup(3), identities.isConfirmed(2)], [SECOND, undefined, false]);
  await turn();
  assert.equal(saves.length, 2);
  assert.equal(identities.isComplete(), false);
  saves[1]?.finish();
  await Promise.all(others);
  assert.equal(identities.isComplete(), true);
  assert.equal(saves.length, 2);
  const again = new PeerIdentities(owner, save, saves[1]?.content);
  assert.deepEqual([again.lookup(2), again.lookup(3), again.isComplete()], [SECOND, THIRD, true]);
  await again.register(2, SECOND);
  await again.confirm(2);
  assert.equal(saves.length, 2, 'nothing new, nothing written');
});

test('after a failed save every later call fails, and nothing new counts', async () => {
  const { saves, save } = slowFile();
  const identities = new PeerIdentities(owner, save);
  const failed = identities.register(2, SECOND);
  await turn();
  saves[0]?.fail(new Error('EIO'));
  await assert.rejects(failed, /EIO/);
  await assert.rejects(identities.register(3, THIRD), /EIO/);
  await assert.rejects(identities.register(2, SECOND), /EIO/);
  assert.equal(identities.lookup(2), undefined);
  assert.equal(saves.length, 1);
});

test('wrong use is an assertion failure', async () => {
  const identities = new PeerIdentities(owner, () => Promise.resolve());
  await assert.rejects(identities.register(1, OWN), /not configured/);
  await assert.rejects(identities.register(9, OWN), /not configured/);
  await assert.rejects(identities.register(2, 'short'), /16 hex/);
  await assert.rejects(identities.confirm(2), /not registered/);
  await identities.register(2, SECOND);
  await assert.rejects(identities.register(2, THIRD), /another incarnation/);
});

test('a single node is complete; one that left the configuration keeps its line', async () => {
  assert.equal(new PeerIdentities({ ...owner, configuredNodes: [1] }, () => Promise.resolve()).isComplete(), true);
  const identities = new PeerIdentities(owner, () => Promise.resolve());
  await identities.register(3, THIRD);
  const fewer = new PeerIdentities({ ...owner, configuredNodes: [1, 2] }, () => Promise.resolve(), identities.encode());
  assert.equal(fewer.lookup(3), 'unknownNode');
  const back = new PeerIdentities(owner, () => Promise.resolve(), fewer.encode());
  assert.equal(back.lookup(3), THIRD);
});

test('a damaged registry is refused, whichever byte is wrong', async () => {
  const identities = new PeerIdentities(owner, () => Promise.resolve());
  await identities.register(2, SECOND);
  const good = identities.encode();
  const open = (bytes: Uint8Array) => new PeerIdentities(owner, () => Promise.resolve(), bytes);
  open(good);
  for (let at = 0; at < good.length; at += 1) {
    for (const flip of [1, 0x80]) {
      const bad = good.slice();
      bad[at] = (bad[at] ?? 0) ^ flip;
      assert.throws(() => open(bad), ChecksummedFileError);
    }
    assert.throws(() => open(good.slice(0, at)), ChecksummedFileError);
  }
  const node = { nodeId: 2, incarnation: SECOND, isConfirmed: true };
  const contents = [
    { format: 2, owner: OWN, nodes: [] },
    { format: 1, owner: SECOND, nodes: [] },
    { format: 1, owner: OWN, nodes: {} },
    { format: 1, owner: OWN, nodes: [null] },
    { format: 1, owner: OWN, nodes: [node, node] },
    { format: 1, owner: OWN, nodes: [{ ...node, nodeId: 0 }] },
    { format: 1, owner: OWN, nodes: [{ ...node, isConfirmed: 1 }] },
  ];
  for (const content of contents) assert.throws(() => open(encodeChecksummed(content)), ChecksummedFileError);
});
