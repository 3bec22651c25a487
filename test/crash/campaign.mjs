/** Rounds of load, an incident, recovery and checks on one cluster. */
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../lib/until.mjs';
import { nodesWith } from './lib/bugs.mjs';
import { runIncident } from './lib/incidents.mjs';
import { startCluster, wearOf } from './lib/nodes.mjs';
import { verify } from './verify.mjs';
import { Ledger } from './workload/ledger.mjs';
import { StoreClient } from './workload/store-client.mjs';
import { Traffic } from './workload/traffic.mjs';

const FORM_MS = 20_000;
const RECOVER_MS = 20_000;
/** Writes that must be acknowledged after a recovery before the round continues. */
const RECOVERED_WRITES = 100;

/**
 * Runs one incident of `plan` per round, and stops after the first round with a problem. `onRound(round)` is called
 * after each. Resolves with the ledger, the kills by kind, the last hash and other work of the nodes; if something is
 * wrong and `keepsData` is set, also with the folder of the nodes' data and logs.
 */
export async function runCampaign({ plan, chance, testSwitch, keepsData, onRound, onStarted }) {
  const ledger = new Ledger();
  const onEnded = (text) => ledger.report('ended', text);
  const cluster = await startCluster({ onEnded, ...nodesWith(testSwitch) });
  const stopCleanup = onStarted(() => cluster.close());
  const client = new StoreClient({ http: cluster.http, ledger, ports: () => cluster.ports });
  const campaign = { cluster, client, ledger, chance, models: [], kills: new Map(), hash: undefined, wear: undefined };
  try {
    if ((await cluster.leader(FORM_MS)) === undefined)
      ledger.report('stuck', `no leader ${FORM_MS} ms after the start`);
    let number = 0;
    for (const kind of plan) {
      if (!ledger.isClean) break;
      onRound(await runRound(campaign, { number: ++number, kind }));
    }
    // A node that repairs itself may have no log.
    if (ledger.isClean) campaign.wear = wearOf(cluster);
  } finally {
    await cluster.close({ keepsData: keepsData && !ledger.isClean });
    stopCleanup();
  }
  return {
    ledger,
    kills: campaign.kills,
    hash: campaign.hash,
    wear: campaign.wear,
    folder: keepsData && !ledger.isClean ? cluster.root : undefined,
  };
}

async function runRound(campaign, { number, kind }) {
  const { cluster, client, ledger, chance, models, kills } = campaign;
  const before = { acknowledged: ledger.acknowledged.length, unknown: ledger.unknown };
  const startedMs = performance.now();
  const traffic = new Traffic({ client, ledger, nodes: cluster.ids, chance: chance.fork() }, `round-${number}`);
  traffic.start();
  await sleep(chance.integer(300, 1200));
  const killed = await runIncident(kind, cluster, chance.fork());
  await cluster.startMissing();
  const recoveredMs = await recovery(ledger);
  await sleep(chance.integer(0, 400));
  await traffic.stop();
  models.push(...traffic.models);
  campaign.hash = await verify(campaign);
  const sum = kills.get(kind) ?? { rounds: 0, killed: 0 };
  kills.set(kind, { rounds: sum.rounds + 1, killed: sum.killed + killed });
  return {
    number,
    kind,
    killed,
    acknowledged: ledger.acknowledged.length - before.acknowledged,
    unknown: ledger.unknown - before.unknown,
    lost: ledger.lost.size,
    recoveredMs,
    seconds: (performance.now() - startedMs) / 1000,
    hash: campaign.hash,
  };
}

/** Milliseconds until writes are acknowledged again; undefined if this takes too long. */
async function recovery(ledger) {
  const startedMs = performance.now();
  const wanted = ledger.acknowledged.length + RECOVERED_WRITES;
  const isBack = await until(RECOVER_MS, () => (ledger.acknowledged.length >= wanted ? true : undefined));
  if (isBack === undefined)
    ledger.report('stuck', `fewer than ${RECOVERED_WRITES} writes in ${RECOVER_MS} ms after all nodes were started`);
  return isBack && performance.now() - startedMs;
}
