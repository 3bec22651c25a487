/** The feature level of a cluster after its upgrade. */
import assert from 'node:assert/strict';
import { FEATURE_LEVEL_MAX } from '../../../packages/core/dist/kv/feature-level.js';
import { until } from '../../lib/until.mjs';

/** Every replica reaches the feature level of this version. */
export async function requireNewestLevel(lab) {
  let levels;
  const isSo = await until(30_000, async () => {
    const statuses = [...(await lab.cluster.statuses()).values()];
    levels = statuses.flatMap(({ shards }) => shards.map(({ featureLevel }) => featureLevel));
    return levels.every((level) => level === FEATURE_LEVEL_MAX) || undefined;
  });
  assert.ok(isSo, `feature levels after the upgrade: ${levels}`);
}
