/** Reads the elections of all shards from the logs of the nodes. */
import { logEvents } from '../../../packages/server/dist/shard/log-events.js';

/**
 * The elections that have begun since this time of the wall clock. `isHandover`: the leader asked for it, so it has no
 * pre-vote. Any other election means that the leader was lost.
 */
export function electionsSince(lab, sinceMs) {
  const elections = [];
  for (const node of lab.cluster.ids) {
    const roles = new Map();
    for (const { shard, role, time } of lab.loggedEvents(node, logEvents.roleChanged)) {
      if (role === 'candidate' && Date.parse(time) >= sinceMs)
        elections.push({ node, shard, time, isHandover: roles.get(shard) !== 'preCandidate' });
      roles.set(shard, role);
    }
  }
  return elections;
}
