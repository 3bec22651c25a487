import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatAddress } from '../options/address.js';
import { PeerIdentities } from '../storage/directory/peer-identities.js';
import { nobodyToMeet } from '../storage/directory/member-directory.js';
import { encodeChecksummed, ChecksummedFileError } from '../storage/checksummed-file.js';
import { decodeNodes, encodeNodes, type KnownNodes, nodesOfPeers, nodesOfRows } from './known-nodes.js';
import { NodeDirectory } from './node-directory.js';
import { EMPTY_REGISTRY, type NodeRow, type Registry } from '../registry/registry.js';

const incarnation = (of: number): string => of.toString(16).padStart(16, '0');

function rowOf(nodeId: number, peerAddress = `n${nodeId}:2380`): NodeRow {
  const rest = { clientAddress: '', zone: '', version: '1', state: 'active' } as const;
  return { nodeId, incarnation: incarnation(nodeId), peerAddress, ...rest };
}

function registry(rows: readonly NodeRow[], removed: readonly number[] = []): Registry {
  return {
    ...EMPTY_REGISTRY,
    cluster: { format: 1, name: 'kvorum', wantedVoters: 3, firstVoters: [1], minimumVoters: 0 },
    nodes: new Map(rows.map((row) => [row.nodeId, row])),
    removed: new Map(removed.map((nodeId) => [nodeId, { nodeId, incarnation: incarnation(nodeId), why: 'left' }])),
  };
}

/** Node 1's directory, and the content of its file. */
function rig(known: KnownNodes, introductions = nobodyToMeet(incarnation(1))) {
  const file: { content: Uint8Array | undefined } = { content: undefined };
  const deps = {
    nodeId: 1,
    incarnation: incarnation(1),
    introductions,
    save: async (content: Uint8Array) => {
      await Promise.resolve();
      file.content = content;
    },
    fail: (error: unknown) => assert.fail(String(error)),
  };
  const directory = new NodeDirectory(deps, known);
  const addresses = () => [...directory.peers()].map(([id, address]) => `${id}=${address && formatAddress(address)}`);
  const restart = (): NodeDirectory => {
    assert.ok(file.content !== undefined);
    return new NodeDirectory(deps, decodeNodes(incarnation(1), file.content));
  };
  return { directory, addresses, file, restart };
}

test('the latest address wins; a repeated old address is ignored, unless it identifies its current node', () => {
  const { directory, addresses } = rig(nodesOfRows([rowOf(1), rowOf(2)]));
  let changes = 0;
  const end = directory.onChange(() => (changes += 1));
  const steps: readonly [() => void, string][] = [
    [() => undefined, '2=n2:2380'],
    [() => directory.hint(2, incarnation(2), 'a:1'), '2=a:1'],
    [() => directory.learn(registry([rowOf(1), rowOf(2)])), '2=a:1'],
    [() => directory.learn(registry([rowOf(1), rowOf(2, 'b:2')])), '2=b:2'],
    // A registry that catches up reports former addresses.
    [() => directory.hint(2, incarnation(2), 'a:1'), '2=a:1'],
    [() => directory.learn(registry([rowOf(1), rowOf(2, 'b:2')])), '2=a:1'],
    [() => directory.hint(2, incarnation(2), 'c:3'), '2=c:3'],
    [() => directory.hint(2, incarnation(9), 'liar:1'), '2=c:3'],
    [() => directory.hint(2, incarnation(2), 'no port'), '2=c:3'],
    [() => directory.configure(new Map([[2, { host: 'd', port: 4 }]])), '2=d:4'],
  ];
  for (const [step, expected] of steps) {
    step();
    assert.deepEqual(addresses(), [expected]);
  }
  assert.equal(changes, 5);
  end();
  directory.hint(2, incarnation(2), 'e:5');
  assert.equal(changes, 5);
});

test('an address without the node gives way to other sources, however often gossip repeats it', () => {
  const { directory, addresses } = rig(nodesOfRows([rowOf(1), rowOf(2, 'old:1')]));
  const gossip = (): void => directory.hint(2, incarnation(2), 'old:1');
  directory.onChange(gossip);
  gossip();
  directory.learn(registry([rowOf(1), rowOf(2, 'new:2')]));
  assert.deepEqual(addresses(), ['2=old:1'], 'gossip says that it lives there');
  const fail = (host: string, port: number): void => directory.dialFailed(2, { host, port });
  fail('elsewhere', 1);
  assert.deepEqual(addresses(), ['2=old:1']);
  fail('old', 1);
  assert.deepEqual(addresses(), ['2=new:2']);
  gossip();
  assert.deepEqual(addresses(), ['2=new:2']);
  directory.configure(new Map([[2, { host: 'file', port: 3 }]]));
  const seen = new Set<string>();
  for (let dial = 0; dial < 6; dial += 1) {
    const [at = ''] = addresses();
    seen.add(at);
    const [host = '', port] = at.slice(2).split(':');
    fail(host, Number(port));
  }
  assert.deepEqual([...seen].sort(), ['2=file:3', '2=new:2', '2=old:1'], 'all are tried in turn');
});

test('a removed node stays removed, even if somebody has an address of it', () => {
  const { directory, addresses } = rig(nodesOfRows([rowOf(1), rowOf(2), rowOf(3)]));
  directory.learn(registry([rowOf(1), rowOf(2)], [3]));
  directory.hint(3, incarnation(3), 'n3:2380');
  assert.deepEqual(addresses(), ['2=n2:2380']);
  assert.deepEqual(
    [1, 2, 3].map((id) => directory.lookup(id)),
    [incarnation(1), incarnation(2), 'removed'],
  );
});

test('a node becomes known from the registry or a reliable member, never from gossip; known identities stay', async () => {
  const { directory, addresses, restart } = rig(nodesOfRows([rowOf(1), rowOf(2)]));
  directory.hint(4, incarnation(4), 'liar:1');
  assert.deepEqual([directory.lookup(4), addresses()], ['unknownNode', ['2=n2:2380']]);
  await assert.rejects(directory.register(4, incarnation(4)), /not configured/);
  directory.learn(registry([rowOf(1), rowOf(2)], [3]));
  const introduced = [rowOf(1, 'x:1'), { ...rowOf(2, 'x:1'), incarnation: incarnation(9) }, rowOf(3), rowOf(4)];
  directory.meet(introduced);
  assert.deepEqual(addresses(), ['2=n2:2380', '4=n4:2380']);
  assert.deepEqual(
    [1, 2, 3, 4].map((id) => directory.lookup(id)),
    [incarnation(1), incarnation(2), 'removed', incarnation(4)],
  );
  directory.hint(4, incarnation(4), 'a:1');
  assert.deepEqual(addresses(), ['2=n2:2380', '4=a:1']);
  assert.deepEqual(directory.witnesses(), ['n2:2380', 'n4:2380'], 'gossip has no part in that');
  const sure = [1, 2, 4].map((nodeId) => ({
    nodeId,
    incarnation: incarnation(nodeId),
    peerAddress: `n${nodeId}:2380`,
  }));
  assert.deepEqual(directory.reported(), sure);
  await new Promise(setImmediate);
  assert.equal(restart().lookup(4), incarnation(4));
  directory.learn(registry([rowOf(1), rowOf(2), { ...rowOf(4), incarnation: incarnation(8) }], [3]));
  assert.equal(directory.lookup(4), incarnation(8), 'the registry knows better');
  assert.ok(directory.isComplete() && directory.isConfirmed(4));
});

test('the list survives a restart', async () => {
  const { directory, restart } = rig(nodesOfRows([rowOf(1), rowOf(2)]));
  directory.hint(2, incarnation(2), 'a:1');
  await new Promise(setImmediate);
  const again = restart();
  assert.deepEqual(again.peers(), new Map([[2, { host: 'a', port: 1 }]]));
  // An outdated address is still ignored after a restart.
  again.learn(registry([rowOf(1), rowOf(2)]));
  assert.equal(again.peers().get(2)?.host, 'a');
});

test('nodes in the options become known when they connect; others from the registry', async () => {
  const owner = { nodeId: 1, incarnation: incarnation(1), configuredNodes: [1, 2] };
  const introductions = new PeerIdentities(owner, () => Promise.resolve());
  const { directory, addresses } = rig(nodesOfPeers(new Map([[2, { host: 'n2', port: 1 }]])), introductions);
  assert.deepEqual([directory.lookup(2), directory.lookup(3)], [undefined, 'unknownNode']);
  directory.hint(2, incarnation(2), 'liar:1');
  directory.hint(3, incarnation(3), 'n3:1');
  assert.deepEqual(addresses(), ['2=n2:1']);
  assert.equal(directory.isComplete(), false);
  await directory.register(2, incarnation(2));
  assert.equal(directory.isConfirmed(2), false);
  await directory.confirm(2);
  assert.ok(directory.isComplete() && introductions.isComplete());
  directory.learn(registry([rowOf(1), rowOf(2), rowOf(3)]));
  assert.deepEqual(
    [2, 3, 4].map((id) => directory.lookup(id)),
    [incarnation(2), incarnation(3), 'unknownNode'],
  );
});

test('a file of another directory, with another format or an invalid line is refused', () => {
  const owner = incarnation(1);
  const whole = {
    format: 1,
    owner,
    isManaged: true,
    nodes: [{ nodeId: 2, peerAddress: 'a:1', told: { other: 'x' } }],
  };
  assert.deepEqual(decodeNodes(owner, encodeChecksummed(whole)).nodes, [
    { nodeId: 2, incarnation: undefined, peerAddress: 'a:1', addressFrom: {} },
  ]);
  const wrong = [
    { ...whole, format: 2 },
    { ...whole, owner: incarnation(2) },
    { ...whole, nodes: undefined },
    { ...whole, nodes: [{ nodeId: 0, peerAddress: 'a:1', told: {} }] },
    { ...whole, nodes: [{ nodeId: 2, peerAddress: 'a:1' }] },
  ];
  for (const content of wrong)
    assert.throws(() => decodeNodes(owner, encodeChecksummed(content)), ChecksummedFileError);
});

test('the file keeps the names of its fields, which older versions read', () => {
  const owner = incarnation(1);
  const nodes = [{ nodeId: 2, peerAddress: 'a:1', addressFrom: { gossip: 'a:1' } }];
  const stored = [{ nodeId: 2, peerAddress: 'a:1', told: { gossip: 'a:1' } }];
  assert.deepEqual(
    encodeNodes(owner, { hasRegistry: true, nodes }),
    encodeChecksummed({ format: 1, owner, isManaged: true, nodes: stored }),
  );
});
