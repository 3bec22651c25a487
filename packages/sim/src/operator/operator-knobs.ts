/** The knobs of a run with an operator, and the cluster with which it begins. */
import type { CreateKeyspaceOptions } from '@kvorum/server/internal/membership/keyspace-service.js';
import { withIncidentKnobs } from '../incidents/incident-knobs.js';
import { definedOf, drawKnobs, type FixedKnobs, type Knobs } from '../knobs.js';
import { withRoomKnobs } from '../room/room-knobs.js';
import { shapeOf, withTroubleKnobs } from '../troubles/trouble-knobs.js';
import { chance, integerIn, pick, spread, stream } from '../world/chance.js';

export const operatorKnobs: FixedKnobs = { operatorActions: 8 };

export const RESERVE_BYTES = 16 * 1024 * 1024;
/** Time for the cluster to reach a state. */
export const WAIT_MS_MAX = 120_000;

export interface Layout {
  /** The other machines are spare. */
  readonly firstNodes: number;
  readonly hasRights: boolean;
  /** A number stands for a cluster from before `auto`. */
  readonly voters: 3 | 'auto';
  readonly keyspaces: readonly (CreateKeyspaceOptions & { readonly name: string; readonly replicas: number })[];
}

/** In some runs the grace time never passes, so a replaced disk must be recognized without it. */
export function drawOperatorKnobs(seed: number, fixed: FixedKnobs): Knobs {
  const random = stream(seed, 'knobs of the operator');
  const heartbeatMs = integerIn(random, 150, 300);
  return {
    ...drawKnobs(seed, { nodes: 7 }),
    ...{ founding: 'bootstrap', gossipPreset: pick(random, ['lan', 'local'] as const) },
    ...{ heartbeatMs, electionTimeoutMs: Math.round(heartbeatMs * spread(random, 4, 8)), requestTimeoutMs: 5000 },
    ...{ zones: pick(random, [0, 3, 4]), shards: pick(random, [2, 2, 4] as const) },
    deadNodeGraceMs: chance(random, 0.3) ? 100 * WAIT_MS_MAX : Math.round(spread(random, 2000, 20_000)),
    ...{ quietAfterTicks: integerIn(random, 1, 20), compareMs: 10_000, storeCheckMs: 0, thinkMs: 500 },
    ...{ faults: [], sureFaults: [], failpoints: [], splitProbability: 0, datagramLoss: 0, apiClients: 0 },
    ...definedOf(fixed.incidents ? withIncidentKnobs(seed, fixed) : {}),
    ...definedOf(fixed.fillings ? withRoomKnobs(seed, fixed) : fixed),
    ...definedOf(fixed.troubles ? withTroubleKnobs(seed, fixed) : {}),
  };
}

export function drawLayout(seed: number, knobs: Knobs): Layout {
  const { nodes, shards, fillings, incidents, troubles } = knobs;
  if (fillings) return { firstNodes: nodes, hasRights: false, voters: 'auto', keyspaces: [] };
  if (troubles)
    return {
      firstNodes: nodes - (shapeOf(knobs)?.spares ?? 0),
      hasRights: false,
      voters: 'auto',
      // Each of several shards is filled below one tag, which no split divides.
      keyspaces: [{ name: 'orders', replicas: 3, shards, ...(shards > 1 && { splitAt: 'off' }) }],
    };
  const random = stream(seed, 'layout');
  const firstNodes = Math.min(nodes, pick(random, [3, 3, 3, 4, 5, 5, 6]));
  const replicas = firstNodes >= 5 ? pick(random, [3, 5, 5]) : 3;
  const small = chance(random, 0.15) && !incidents ? [{ name: 'small', replicas: integerIn(random, 1, 2) }] : [];
  const keyspaces = [{ name: 'orders', replicas, ...(shards > 0 && { shards }) }, ...small];
  return { firstNodes, hasRights: chance(random, 0.4), voters: chance(random, 0.3) ? 3 : 'auto', keyspaces };
}
