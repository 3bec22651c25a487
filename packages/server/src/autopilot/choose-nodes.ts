/** Chooses who becomes a voter and who stops being one. Pure, and the same input gives the same result. */
import { nearest } from '../placement/distances.js';
import { type Cost, least, voteCost } from '../placement/node-choice.js';
import { isLive, pinOf, type PlanView, stateOf, wantedState } from './plan-view.js';

/** Learners that may become voters now. */
export function candidates(view: PlanView): readonly number[] {
  const { confState, members } = view;
  const { unreadable } = view.registry;
  const isReady = (id: number): boolean => members.get(id)?.isCaughtUp === true;
  return confState.learners.filter(
    // An unreadable row may say `learner`.
    (id) => isReady(id) && !unreadable.has(id) && wantedState(view, id) === 'active' && pinOf(view, id) !== 'learner',
  );
}

/**
 * Chooses `count` of `from` to join `voters`: pinned ones first, then preferred ones, then those with the lowest
 * {@link voteCost}, then near ones. Undefined if there are fewer.
 */
export function chooseNewcomers(
  view: PlanView,
  from: readonly number[],
  voters: readonly number[],
  count: number,
): readonly number[] | undefined {
  const near = nearest(view.registry.nodes, [...voters, ...from], from);
  return choose(from, count, (chosen) => [
    (id) => Number(pinOf(view, id) !== 'voter'),
    (id) => Number(!view.preferred.includes(id)),
    (id) => voteCost(view.registry.nodes, id, [...voters, ...chosen]),
    (id) => Number(!near.includes(id)),
    (id) => id,
  ]);
}

/**
 * Chooses `count` of `from` to leave `voters`: lost ones first, then those that are leaving, dead, silent, pinned as
 * learners, not live or not preferred; then those with the highest {@link voteCost}. Among equals the leader comes
 * last, because it has to transfer leadership first. Nodes with an unreadable row stay.
 */
export function chooseLeavers(
  view: PlanView,
  from: readonly number[],
  voters: readonly number[],
  count: number,
): readonly number[] | undefined {
  const { unreadable } = view.registry;
  const movable = from.filter((id) => !unreadable.has(id));
  return choose(movable, count, (chosen) => {
    const staying = voters.filter((voter) => !chosen.includes(voter));
    return [
      (id) => leaveRank(view, id),
      (id) => Number(view.preferred.includes(id)),
      (id) => -voteCost(view.registry.nodes, id, staying),
      (id) => Number(id === view.leader),
      (id) => -id,
    ];
  });
}

function leaveRank(view: PlanView, id: number): number {
  const wanted = wantedState(view, id);
  if (wanted !== 'active') return wanted === 'lost' ? 0 : 1;
  const state = stateOf(view, id);
  if (state !== 'heard') return state === 'dead' ? 2 : 3;
  if (pinOf(view, id) === 'learner') return 4;
  return isLive(view, id) ? 6 : 5;
}

/** One after the other, because each choice changes the zones for the next. */
function choose(
  from: readonly number[],
  count: number,
  costsAfter: (chosen: readonly number[]) => readonly Cost<number>[],
): readonly number[] | undefined {
  const chosen: number[] = [];
  while (chosen.length < count) {
    const free = from.filter((id) => !chosen.includes(id));
    const best = least(free, costsAfter(chosen));
    if (best === undefined) return undefined;
    chosen.push(best);
  }
  return chosen;
}
