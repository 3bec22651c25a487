import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterMember } from '@kvorum/server/internal/membership/cluster-service.js';
import { unsettled } from './unsettled.js';

type MemberView = Pick<ClusterMember, 'nodeId' | 'membership'> & Partial<Pick<ClusterMember, 'state' | 'pin'>>;

const voter = (nodeId: number, more: Partial<MemberView> = {}): MemberView => ({
  nodeId,
  membership: 'voter',
  ...more,
});
const learner = (nodeId: number, more: Partial<MemberView> = {}): MemberView => ({
  nodeId,
  membership: 'learner',
  ...more,
});

/** What is missing with these members, this number of wanted voters, and these running nodes. */
function missing(
  views: readonly MemberView[],
  wantedVoters: number,
  running: readonly number[],
  systemLearners = running,
): string | undefined {
  const members = views.map((one): ClusterMember => {
    const row = {
      incarnation: '',
      peerAddress: '',
      clientAddress: '',
      zone: '',
      version: '',
      state: 'active',
    } as const;
    return { ...row, isLeader: false, isConnected: true, gossip: 'alive', ...one };
  });
  const view = { clusterId: 'c', name: 'c', epoch: 1, wantedVoters, revision: 1, members, removed: [] };
  const [runs, learns] = [new Set(running), new Set(systemLearners)];
  return unsettled(view, { running: runs, sound: runs, systemLearners: learns });
}

test('a cluster is settled if it has the wanted number of voters, or as many as its nodes allow', () => {
  assert.equal(missing([voter(1), voter(2), voter(3), learner(4)], 3, [1, 2, 3, 4]), undefined);
  assert.equal(missing([voter(1), learner(2)], 3, [1, 2]), undefined, 'one learner alone would make two voters');
  assert.equal(missing([voter(1), voter(2), voter(3)], 3, [1, 2]), undefined, 'nobody can take the seat');
  assert.equal(missing([voter(1), voter(2), voter(3), learner(4, { pin: 'learner' })], 3, [1, 2, 4]), undefined);
  const leaving = { membership: 'none', state: 'leaving' } as const;
  assert.equal(missing([voter(1), voter(2, leaving)], 3, [1, 2]), undefined, 'its seat in the system shard is wanted');
  assert.match(missing([voter(1), voter(2, leaving), learner(3)], 3, [1, 2, 3]) ?? '', /node 2 is leaving/);
  const sitting = missing([voter(1), voter(2, leaving), learner(3)], 3, [1, 2, 3], []);
  assert.equal(sitting, undefined, 'node 3 has a seat there itself');
  const pinned = { pin: 'voter' } as const;
  assert.equal(missing([voter(1, pinned), voter(2, pinned), voter(3, pinned)], 1, [1, 2, 3]), undefined);
});

test('a cluster is not settled if a lost node has a seat, voters are too few or too many, or a node is no member', () => {
  const three = [voter(1), voter(2), voter(3)];
  assert.match(missing([...three, learner(4)], 3, [1, 2, 4]) ?? '', /node 3 is gone and keeps its seat/);
  assert.match(missing([...three, learner(4)], 5, [1, 2, 3, 4]) ?? 'settled', /settled/, 'four voters are no better');
  assert.match(missing([...three, learner(4), learner(5)], 5, [1, 2, 3, 4, 5]) ?? '', /5 are wanted/);
  assert.match(missing(three, 1, [1, 2, 3]) ?? '', /1 are wanted/);
  assert.match(missing(three, 3, [1, 2, 3, 7]) ?? '', /node 7 runs and is no member/);
  assert.match(missing([...three, learner(4, { state: 'leaving' })], 3, [1, 2, 3]) ?? '', /node 4 is leaving/);
});
