/** Chooses who becomes a voter and who stops being one. Pure, and the same input gives the same result. */
import { neighborsOf, pinOf, type PlanView, stateOf, wantedState } from './plan-view.js';

/** Smaller comes first; the first difference decides. */
type Rank = readonly number[];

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
 * Chooses `count` of `from` to join `voters`: pinned ones first, then preferred ones, then those of the zone with the
 * fewest voters. Undefined if there are fewer.
 */
export function chooseNewcomers(
  view: PlanView,
  from: readonly number[],
  voters: readonly number[],
  count: number,
): readonly number[] | undefined {
  return choose(from, count, (id, chosen) => [
    pinOf(view, id) === 'voter' ? 0 : 1,
    view.preferred.includes(id) ? 0 : 1,
    neighborsOf(view, id, [...voters, ...chosen]),
    id,
  ]);
}

/**
 * Chooses `count` of `from` to leave `voters`: lost ones first, then those that are leaving, dead, silent, pinned as
 * learners or not preferred; then those of the zone with the most voters. The leader comes last, because it has to
 * transfer leadership first. Nodes with an unreadable row stay.
 */
export function chooseLeavers(
  view: PlanView,
  from: readonly number[],
  voters: readonly number[],
  count: number,
): readonly number[] | undefined {
  const { unreadable } = view.registry;
  const movable = from.filter((id) => !unreadable.has(id));
  return choose(movable, count, (id, chosen) => {
    const staying = voters.filter((voter) => !chosen.includes(voter));
    const isPreferred = view.preferred.includes(id);
    return [leaveRank(view, id), isPreferred ? 1 : 0, id === view.leader ? 1 : 0, -neighborsOf(view, id, staying), -id];
  });
}

function leaveRank(view: PlanView, id: number): number {
  const wanted = wantedState(view, id);
  if (wanted !== 'active') return wanted === 'lost' ? 0 : 1;
  const state = stateOf(view, id);
  if (state !== 'heard') return state === 'dead' ? 2 : 3;
  return pinOf(view, id) === 'learner' ? 4 : 5;
}

/** One after the other, because each choice changes the zones for the next. */
function choose(
  from: readonly number[],
  count: number,
  rankOf: (id: number, chosen: readonly number[]) => Rank,
): readonly number[] | undefined {
  const chosen: number[] = [];
  while (chosen.length < count) {
    const [best] = from
      .filter((id) => !chosen.includes(id))
      .map((id) => ({ id, rank: rankOf(id, chosen) }))
      .sort((a, b) => compareRanks(a.rank, b.rank));
    if (best === undefined) return undefined;
    chosen.push(best.id);
  }
  return chosen;
}

function compareRanks(a: Rank, b: Rank): number {
  const at = a.findIndex((value, index) => value !== b[index]);
  return at < 0 ? 0 : (a[at] ?? 0) - (b[at] ?? 0);
}
