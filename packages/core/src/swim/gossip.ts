/**
 * Sends pending broadcasts to a few random members per interval. Members that died recently are included, so that one
 * that is wrongly declared dead learns it and can refute.
 */
import type { MemberRecord } from './member-list.js';
import type { SwimState } from './swim-state.js';

/** Tolerance for rounding errors, as a fraction of the gossip interval. */
const BEAT_TOLERANCE = 1e-6;

/**
 * Schedules this node's next turn, if there is news and another member. Turns are at `phaseMs` plus whole intervals.
 */
export function scheduleGossip(state: SwimState, nowMs: number, phaseMs: number): void {
  if (state.gossipTimer !== undefined || !state.outputs.hasNews || state.members.size === 1) return;
  const { gossipIntervalMs } = state.options.timings;
  state.gossipTimer = state.timers.add(nextTurnMs(nowMs, phaseMs, gossipIntervalMs), { type: 'gossip' });
}

/**
 * The next turn after now. Because of rounding, the current turn can seem to be in the future; without the tolerance it
 * would be repeated forever.
 */
export function nextTurnMs(nowMs: number, phaseMs: number, intervalMs: number): number {
  const turns = Math.floor((nowMs - phaseMs) / intervalMs + BEAT_TOLERANCE) + 1;
  return phaseMs + turns * intervalMs;
}

export function gossip(state: SwimState, nowMs: number): void {
  const { members, options, outputs, own } = state;
  const { gossipNodes, gossipToTheDeadMs } = options.timings;
  state.gossipTimer = undefined;
  const hears = (one: MemberRecord): boolean => {
    if (one === own || one.state === 'left') return false;
    return one.state !== 'dead' || nowMs - one.sinceMs <= gossipToTheDeadMs;
  };
  for (const member of members.draw(gossipNodes, 1, hears)) outputs.sendNews(member);
}
