import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ConfState } from '@kvorum/core/raft/snapshot.js';
import * as fc from 'fast-check';
import { EMPTY_REGISTRY, type NodeRow } from '../registry/registry.js';
import type { MemberView } from './member-views.js';
import { type PlanEvent, planEvents, PlanWorld } from './testing/plan-world.js';
import { planStep } from './plan-step.js';
import type { PlanView } from './plan-view.js';

/**
 * Nodes as text, one word each: `V` voter, `L` learner or `-` no member; the id; then flags: `b` behind, `s` silent,
 * `d` dead, `x` leaving, `!` lost, `?` without a row, `u` with an unreadable row, `v` or `l` pinned, `@a` in zone a,
 * `f` with a full disk, `w` waiting for a snapshot. The first voter leads.
 */
function view(text: string, wantedVoters = 3, joint: Partial<ConfState> = {}): PlanView {
  const nodes = new Map<number, NodeRow>();
  const members = new Map<number, MemberView>();
  const unreadable = new Set<number>();
  const voters: number[] = [];
  const learners: number[] = [];
  for (const word of text.split(' ')) {
    const [, kind, id, flags = '', zone = ''] = /^([VL-])(\d+)([bsdx!?uvlfw]*)(?:@(\w+))?$/.exec(word) ?? [];
    const nodeId = Number(id);
    const has = (flag: string): boolean => flags.includes(flag);
    if (kind === 'V') voters.push(nodeId);
    if (kind === 'L') learners.push(nodeId);
    if (has('u')) unreadable.add(nodeId);
    const row = { nodeId, incarnation: '', peerAddress: '', clientAddress: '', version: '', zone };
    const state = has('x') ? 'leaving' : has('!') ? 'lost' : 'active';
    const pin = has('v') ? 'voter' : has('l') ? 'learner' : undefined;
    if (!has('?') && !has('u')) nodes.set(nodeId, { ...row, state, pin, isShortOfSpace: has('f') || undefined });
    const isMissing = has('s') || has('d') || has('w');
    if (kind === '-') continue;
    members.set(nodeId, {
      state: has('d') ? 'dead' : has('s') ? 'silent' : 'heard',
      isLive: !isMissing,
      isCaughtUp: !isMissing && !has('b'),
    });
  }
  const confState = { voters, learners, votersOutgoing: [], learnersNext: [], autoLeave: false, ...joint };
  const cluster = { format: 1, name: 'kvorum', wantedVoters, firstVoters: [1], minimumVoters: 0 } as const;
  return {
    isSystemShard: true,
    leader: voters[0] ?? 0,
    confState,
    registry: { ...EMPTY_REGISTRY, cluster, nodes, unreadable },
    members,
    preferred: [],
    held: [],
  };
}

function prefer(preferred: readonly number[], of: PlanView): PlanView {
  return { ...of, isSystemShard: false, preferred };
}

const signs = { addVoter: '+', addLearner: '~', remove: '-', update: '=' } as const;

function stepText(of: PlanView): string {
  const step = planStep(of);
  if (step === undefined) return 'nothing';
  const changes = step.changes.map(({ type, nodeId }) => `${signs[type]}${nodeId}`);
  return [step.reason, ...changes, ...(step.staysJoint === true ? ['staysJoint'] : [])].join(' ');
}

const cases: readonly (readonly [what: string, of: PlanView, expected: string])[] = [
  ['all is as wanted', view('V1 V2 V3'), 'nothing'],
  // Joint configurations.
  [
    'a joint configuration leaves itself',
    view('V1 V2 V4 -5', 3, { votersOutgoing: [1, 2, 3], autoLeave: true }),
    'nothing',
  ],
  ['one that does not is left first', view('V1 V2 V4 L6? -5', 3, { votersOutgoing: [1, 2, 3] }), 'leaveJoint'],
  // Unwanted learners.
  ['a learner without a row goes', view('V1 L2 L3? -4'), 'dropLearner -3'],
  ['a learner that leaves goes', view('V1 L2x L3'), 'dropLearner -2'],
  ['a learner that is lost goes', view('V1 L2 L3!d'), 'dropLearner -3'],
  ['not as long as another shard has it', { ...view('V1 L2x L3x'), held: [2] }, 'dropLearner -3'],
  ['a learner that is dead stays', view('V1 L2d'), 'nothing'],
  ['a learner whose row can not be read stays, and gets no seat', view('V1 L2u L3'), 'nothing'],
  // New nodes.
  ['a node that is no member becomes a learner', view('V1 -3 -2'), 'addLearner ~3'],
  ['one that leaves or is lost does not', view('V1 -2x -3!'), 'nothing'],
  // Replacement.
  ['a dead voter gives its seat to a learner, and becomes one', view('V1 V2 V3d L4 L5'), 'replaceVoter +4 ~3'],
  ['a silent one has its grace time', view('V1 V2 V3s L4'), 'nothing'],
  ['a lost one goes, before a leaving one, before a dead one', view('V1 V2d V3! V4x V5 L6', 5), 'replaceVoter +6 ~3'],
  ['then the leaving one', view('V1 V2d V3 V4x V5 L6', 5), 'replaceVoter +6 ~4'],
  ['a voter without a row goes like a lost one', view('V1 V2 V3? L4'), 'replaceVoter +4 ~3'],
  ['without a learner a dead voter stays', view('V1 V2 V3d'), 'nothing'],
  ['a learner that is behind is none', view('V1 V2 V3! L4b'), 'nothing'],
  ['one that is pinned as a learner is none', view('V1 V2 V3! L4l'), 'nothing'],
  ['a pin does not hold a dead voter', view('V1 V2 V3dv L4'), 'replaceVoter +4 ~3'],
  ['the seat goes to an empty zone', view('V1@a V2@b V3!@c L4@a L5@c L6@c'), 'replaceVoter +5 ~3'],
  ['or to a learner that is pinned', view('V1@a V2@b V3!@c L4v@a L5@c'), 'replaceVoter +4 ~3'],
  ['a leader that leaves goes like others', view('V1x V2 V3 L4'), 'replaceVoter +4 ~1'],
  ['also when it is dead', view('V1 V2 V3ud L4'), 'nothing'],
  ['also when fewer are wanted', view('V1 V2 V3u V4u V5'), 'fewerVoters ~5 ~2'],
  ['an only voter hands over while the configuration is joint', view('V1x L2'), 'replaceVoter +2 ~1 staysJoint'],
  ['a voter whose row can not be read stays', view('V1 V2 V3u L4'), 'nothing'],
  // Fewer voters.
  ['two voters too many become learners, not the leader', view('V1 V2 V3 V4 V5'), 'fewerVoters ~5 ~4'],
  ['of an even number one', view('V1 V2 V3 V4'), 'fewerVoters ~4'],
  ['lost, leaving and dead ones first', view('V1 V2x V3d V4 V5'), 'fewerVoters ~2 ~3'],
  ['then those pinned as learners', view('V1 V2 V3l V4s V5'), 'fewerVoters ~4 ~3'],
  ['those of the fullest zone', view('V1@a V2@b V3@b V4@c V5@a'), 'fewerVoters ~5 ~3'],
  ['not those pinned as voters', view('V1 V2 V3v V4v V5v', 1), 'fewerVoters ~2 ~1'],
  ['nobody where too few may go', view('V1v V2v V3v', 1), 'nothing'],
  ['nobody where that leaves too few alive', view('V1 V2 V3 V4sv V5sv', 3), 'fewerVoters ~5 ~4'],
  ['one of two that leave stays for now where the third is silent', view('V1x V2x V3s', 1), 'fewerVoters ~2 ~3'],
  ['or dead, of five', view('V1 V2x V3x V4s V5d', 3), 'fewerVoters ~3 ~5'],
  ['not where the row of the silent one can not be read', view('V1x V2x V3us', 1), 'nothing'],
  // More voters.
  ['one learner is too few for three voters', view('V1 L2'), 'nothing'],
  ['two become voters at once', view('V1 L2 L3 L4'), 'moreVoters +2 +3'],
  ['two more for five', view('V1 V2 V3 L4 L5', 5), 'moreVoters +4 +5'],
  ['an even number takes one', view('V1 V2 L3 L4'), 'moreVoters +3'],
  ['one in each zone', view('V1@a L2@a L3@b L4@b L5@c'), 'moreVoters +3 +5'],
  ['those who are behind wait', view('V1 L2 L3b'), 'nothing'],
  // Pins.
  ['a pinned learner takes the seat of a voter that is not pinned', view('V1 V2 V3v L4v'), 'pin +4 ~2'],
  ['of a silent one first, of the leader last', view('V1 V2s V3 L4v'), 'pin +4 ~2'],
  ['of nobody when all are pinned', view('V1v V2v V3v L4v'), 'nothing'],
  ['a voter pinned as a learner gives its seat away', view('V1 V2l V3 L4'), 'pin +4 ~2'],
  ['or keeps it when nobody wants it', view('V1 V2l V3 L4l'), 'nothing'],
  // Voters of the system shard are preferred.
  ['they get seats first', prefer([1, 4, 5], view('V1 L2 L3 L4 L5')), 'moreVoters +4 +5'],
  ['they lose them last', prefer([4, 5], view('V1 V2 V3 V4 V5')), 'fewerVoters ~3 ~2'],
  ['they take those of others, one by one', prefer([1, 4, 5], view('V1 V2 V3 L4 L5')), 'prefer +4 ~3'],
  ['not of the pinned', prefer([1, 4, 5], view('V1 V2v V3v L4 L5')), 'nothing'],
  // Zones and full disks.
  ['a new zone gets a vote', view('V1@a V2@a V3@a L4@b L5@c'), 'betterNode +4 ~3'],
  ['and so does the next', view('V1@a V2@a V4@b L3@a L5@c'), 'betterNode +5 ~2'],
  ['two zones are as even as they can be', view('V1@a V2@a V3@b L4@b'), 'nothing'],
  ['five votes in three zones', view('V1@a V2@a V3@a V4@b V5@c L6@c', 5), 'betterNode +6 ~3'],
  ['pins overrule zones', view('V1v@a V2v@a V3@b L4@c'), 'nothing'],
  ['a leader moves for a zone if no other can', view('V1@a V2v@a V3@b L4@c'), 'betterNode +4 ~1'],
  ['zones wait for a silent voter', view('V1@a V2@a V3s@b L4@c'), 'nothing'],
  ['the default shard waits for the system shard', prefer([], view('V1@a V2@a V3@a L4@b')), 'nothing'],
  ['a full voter gives its vote away, also to a zone that has one', view('V1@a V2f@b V3@c L4@a'), 'betterNode +4 ~2'],
  ['a full learner takes no vote for its zone', view('V1@a V2@a V3@b L4f@c'), 'nothing'],
  ['a full learner comes last', view('V1 V2 V3d L4f L5'), 'replaceVoter +5 ~3'],
  ['but it votes if no other can', view('V1 V2 V3d L4f'), 'replaceVoter +4 ~3'],
  // Snapshots.
  ['a voter that waits for a snapshot keeps its vote', view('V1 V2 V3w L4'), 'nothing'],
  ['it goes like a silent one if fewer are wanted', view('V1 V2x V3w V4w V5x'), 'fewerVoters ~5 ~4'],
  ['but it is no part of a live quorum', view('V1 V2w V3d L4'), 'nothing'],
  // Without a quorum of live nodes on both sides, nothing is proposed.
  ['no quorum is alive', view('V1 V2s V3s -4'), 'nothing'],
  ['no quorum would be alive afterwards', view('V1 V2 V3s V4s V5 L6v', 5), 'pin +6 ~4'],
];

for (const [what, of, expected] of cases) test(`plan: ${what}`, () => assert.equal(stepText(of), expected));

test('without a registry there is no plan', () => {
  const of = view('V1 V2 V3 -4');
  assert.equal(stepText({ ...of, registry: { ...of.registry, cluster: undefined } }), 'nothing');
});

const events = fc.array(fc.record({ kind: fc.constantFrom(...planEvents), number: fc.nat(1000) }), {
  maxLength: 80,
  size: 'max',
});
const histories = fc.tuple(fc.integer({ min: 1, max: 7 }), events);

function run([nodes, list]: readonly [nodes: number, events: readonly PlanEvent[]]): PlanWorld {
  const world = new PlanWorld(nodes);
  for (const event of list) world.apply(event);
  return world;
}

test('each step keeps a live quorum on both sides and all seats; without further events, the steps reach the wanted state', () =>
  fc.assert(
    fc.property(histories, (history) => {
      const world = run(history);
      assert.ok(world.settle(), `no end: ${world.describe()}`);
      assert.equal(world.broken, undefined);
      if (world.view() === undefined) return;
      const { voters, learners, nodes, wantedVoters } = world;
      const rowOf = (id: number) => nodes.get(id)?.row;
      const ready = learners.filter((id) => nodes.get(id)?.isCaughtUp === true && rowOf(id)?.pin !== 'learner');
      const missing = voters.filter((id) => rowOf(id)?.state !== 'active' || nodes.get(id)?.state === 'dead');
      const all = [...voters, ...learners].sort((a, b) => a - b);
      assert.deepEqual(all, [...nodes.keys()], world.describe());
      assert.ok(missing.length === 0 || ready.length === 0, `a seat is not given away: ${world.describe()}`);
      if (voters.length < wantedVoters) assert.ok(ready.length < 2, `too few voters: ${world.describe()}`);
      const unpreferred = voters.filter((id) => !world.preferred.includes(id) && rowOf(id)?.pin !== 'voter');
      const wanting = ready.filter((id) => world.preferred.includes(id));
      assert.ok(unpreferred.length === 0 || wanting.length === 0, `the preferred have no seat: ${world.describe()}`);
      if (world.preferred.length === 0 && voters.every((id) => nodes.get(id)?.state === 'heard')) {
        const isFull = (id: number) => rowOf(id)?.isShortOfSpace === true;
        const inZoneOf = (id: number) => voters.filter((voter) => rowOf(voter)?.zone === rowOf(id)?.zone).length;
        for (const voter of voters.filter((id) => rowOf(id)?.pin !== 'voter')) {
          const better = ready.filter((id) => !isFull(id) && (isFull(voter) || inZoneOf(voter) > inZoneOf(id) + 1));
          assert.deepEqual(better, [], `better nodes than ${voter} have no vote: ${world.describe()}`);
        }
      }
      const pinned = voters.filter((id) => rowOf(id)?.pin === 'voter').length;
      if (voters.length > wantedVoters) assert.ok(pinned > voters.length - 2, `too many voters: ${world.describe()}`);
    }),
    { numRuns: 1000 },
  ));
