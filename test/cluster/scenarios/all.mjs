/** Every scenario, in the order in which they run. */
import { catchUp } from './catch-up.mjs';
import { dns } from './dns.mjs';
import { dull } from './dull.mjs';
import { etcdMutex } from './etcd-mutex.mjs';
import { failedNodes } from './failed-node.mjs';
import { farNode, farUpgrade, fullLines } from './far-apart.mjs';
import { floods } from './flood.mjs';
import { keyspaces } from './keyspaces.mjs';
import { queueClear, queueKills, queueResults } from './large-queue.mjs';
import { queueCancels } from './queue-cancels.mjs';
import { queueGroups } from './queue-groups.mjs';
import { lostZone } from './lost-zone.mjs';
import { manySessions } from './many-sessions.mjs';
import { crash, join, move, removed, replace, wipe } from './membership.mjs';
import { nearlyFull } from './nearly-full.mjs';
import { offSite } from './off-site.mjs';
import { overload, overloadOfApplication } from './overload.mjs';
import { overwrite } from './overwrite.mjs';
import { deafLeader, muteLeader, oneFollower, partition } from './partitions.mjs';
import { python } from './python.mjs';
import { recover } from './recover.mjs';
import { rollingRestart, stopAll } from './restarts.mjs';
import { shards, shardsOffline } from './shards.mjs';
import { soak } from './soak.mjs';
import { failover, idle } from './speed.mjs';
import { splits } from './splits.mjs';
import { lastStreamId } from './stream-ids.mjs';
import { upgradeShards } from './upgrades.mjs';

/**
 * Each has a `name`; `about`, what it does; `needs`: `network`, `linux`, `cgroups`, `python`, `LAST_RELEASE` or programs; `limitMs`,
 * a number or a function of the sizes; and `run(lab, versions, sizes)`, which fails or
 * resolves with its measurements as text. The sizes are what `readOptions` returns.
 */
export const scenarios = [
  join,
  crash,
  replace,
  wipe,
  removed,
  move,
  dns,
  dull,
  farNode,
  fullLines,
  farUpgrade,
  stopAll,
  recover,
  keyspaces,
  shards,
  shardsOffline,
  splits,
  ...offSite,
  rollingRestart,
  upgradeShards,
  lastStreamId,
  queueKills,
  queueGroups,
  queueCancels,
  queueResults,
  queueClear,
  python,
  partition,
  muteLeader,
  deafLeader,
  oneFollower,
  failover,
  ...floods,
  overload,
  overloadOfApplication,
  ...failedNodes,
  ...nearlyFull,
  lostZone,
  manySessions,
  idle,
  catchUp,
  overwrite,
  soak,
  etcdMutex,
];
