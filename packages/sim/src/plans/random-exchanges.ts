/** Placement by bytes alone, because simulated shards are too small for it. Moves end at once, and must stop. */
import type { BrokenPlan } from '@kvorum/server/internal/autopilot/testing/plan-world.js';
import { planExchange } from '@kvorum/server/internal/placement/exchange.js';
import { createKeyspace } from '@kvorum/server/internal/placement/keyspace-changes.js';
import { replan } from '@kvorum/server/internal/placement/replan.js';
import { EMPTY_PLACEMENT, type ShardRow } from '@kvorum/server/internal/registry/placement.js';
import type { NodeRow } from '@kvorum/server/internal/registry/registry.js';
import { integerIn, pick, spread, stream } from '../world/chance.js';

const ROUNDS_MAX = 100;

export function runExchanges(seed: number): BrokenPlan | undefined {
  const random = stream(seed, 'exchanges');
  const blank = {
    incarnation: '',
    peerAddress: '',
    clientAddress: '',
    version: '',
    zone: '',
    state: 'active',
  } as const;
  const ids = Array.from({ length: integerIn(random, 4, 7) }, (_, at) => at + 1);
  const nodes = new Map<number, NodeRow>(ids.map((nodeId) => [nodeId, { ...blank, nodeId }]));
  const wanted = { name: 'k', id: 1, replicas: integerIn(random, 1, 3), shards: pick(random, [4, 8, 16]) };
  const created = createKeyspace({ nodes, placement: EMPTY_PLACEMENT }, wanted, () => true);
  const keyspaces = new Map(created?.keyspaces?.map((row) => [row.name, row]));
  const shards = new Map<number, ShardRow>();
  const registry = { nodes, placement: { ...EMPTY_PLACEMENT, keyspaces, shards } };
  let rows: readonly ShardRow[] = created?.shards?.map((row) => ({ ...row, bytes: spread(random, 1e6, 1e9) })) ?? [];
  for (let round = 0; round < ROUNDS_MAX; round += 1) {
    for (const row of rows)
      shards.set(row.id, { ...row, wanted: row.planned, holders: row.planned, voters: row.planned });
    rows = replan(registry);
    if (rows.length === 0) rows = planExchange(registry);
    if (rows.length === 0) return undefined;
  }
  return { checker: 'the cluster settles', message: `${wanted.shards} shards still move after ${ROUNDS_MAX} rounds` };
}
