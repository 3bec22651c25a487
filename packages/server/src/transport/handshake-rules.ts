/**
 * Checks whether another node may connect to this one; each refusal has a sentence that says what is wrong and what to
 * do. Pure.
 */
import type { Hello, Refusal, RefusalReason } from './handshake-codec.js';
import type { Identity } from './transport.js';

/**
 * Checks a hello; undefined means that it is accepted.
 *
 * @param expected the node that was dialed; undefined at the acceptor
 * @param registered what is known about the node: its incarnation, nothing, or why it is refused
 */
export function judgeHello(
  own: Identity,
  hello: Hello,
  expected: number | undefined,
  registered: string | undefined | 'unknownNode' | 'removed',
): Refusal | undefined {
  const { nodeId } = hello;
  if (hello.protocolMax < own.protocolMin) return { ...refuse('protocolVersion', tooOld(hello, own)), isTooOld: true };
  if (own.protocolMax < hello.protocolMin) return refuse('protocolVersion', tooOld(own, hello));
  if (hello.clusterId !== own.clusterId) {
    return refuse(
      'otherCluster',
      `node ${nodeId} belongs to cluster ${hello.clusterId}, but node ${own.nodeId} belongs to cluster ${own.clusterId}: the option peers must be the same on both nodes, and neither may use a data directory from another cluster. After a restore, all nodes need the same backup and the same --bump-revision; nodes that were restored separately are different clusters`,
    );
  }
  if (hello.epoch !== own.epoch) {
    const older = hello.epoch < own.epoch ? nodeId : own.nodeId;
    return refuse(
      'otherEpoch',
      `node ${older} has data from before kvorum recover: move its data directory aside, and start it with an empty one and --join`,
    );
  }
  if (nodeId === own.nodeId && hello.incarnation === own.incarnation) {
    return refuse(
      'wrongNode',
      `node ${nodeId} found itself, or a copy of its data directory, at the address of another node. If node ${nodeId} has just rejoined with a new id, this resolves itself; otherwise give each node its own address and data directory, and correct the option peers`,
    );
  }
  if (nodeId === own.nodeId) return refuse('sameNodeId', `two nodes have the id ${nodeId}: give each node its own id`);
  if (registered === 'removed') {
    return refuse(
      'removed',
      `node ${nodeId} was removed from the cluster; at its next start, it joins again with a new id`,
    );
  }
  if (registered === 'unknownNode') {
    return refuse(
      'unknownNode',
      `node ${own.nodeId} does not know node ${nodeId}. If you use the option peers, set the same list on all nodes. If node ${nodeId} has just joined, wait a moment`,
    );
  }
  if (expected !== undefined && nodeId !== expected) {
    return refuse(
      'wrongNode',
      `node ${own.nodeId} tried to connect to node ${expected}, but found node ${nodeId} at that address. If you use the option peers, correct it on node ${own.nodeId}; otherwise this resolves itself`,
    );
  }
  if (registered !== undefined && registered !== hello.incarnation) return wiped(own, hello, registered);
  return undefined;
}

function tooOld(older: Identity, newer: Identity): string {
  const name = ({ nodeId, version }: Identity) => `node ${nodeId}${version === '' ? '' : ` (kvorum ${version})`}`;
  return `${name(older)} is too old: it has peer protocol ${older.protocolMax}, but ${name(newer)} needs at least ${newer.protocolMin}. Upgrade node ${older.nodeId} to the version of node ${newer.nodeId}; it keeps its data`;
}

function wiped(own: Identity, hello: Hello, registered: string): Refusal {
  return refuse(
    'incarnation',
    `the data directory of node ${hello.nodeId} was wiped or replaced, so the cluster continues without that node (node ${own.nodeId} expects the directory id ${registered}, not ${hello.incarnation}). Restart node ${hello.nodeId}: with its original directory if you still have it (never an older copy), or else as it is, to join with a new id`,
  );
}

function refuse(reason: RefusalReason, message: string): Refusal {
  return { reason, message };
}
