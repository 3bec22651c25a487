/**
 * Five nodes are upgraded, then split shards, die and lose disks, under a light load of old and new clients. Nothing
 * may be lost or keep growing. A run is long, so it goes on after a problem.
 */
import assert from 'node:assert/strict';
import { Problems } from '../../failover/problems.mjs';
import { requireNewestLevel } from '../lib/feature-level.mjs';
import { LAST_RELEASE } from '../lib/old-version.mjs';
import { Programs } from '../lib/programs.mjs';
import { hasSeenAll, startWitness } from '../lib/witness.mjs';
import { seconds } from '../lib/words.mjs';
import { backupFlags, keepAtRest, keepUnderLoad, requireRestore, requireSchedule } from '../soak/backups.mjs';
import { EtcdWatch } from '../soak/etcd-watch.mjs';
import { incidentAt, KINDS, requireSettled } from '../soak/incidents.mjs';
import { Ledger } from '../soak/ledger.mjs';
import { LASTING, SHARDED, setUp, startUntilReady, upgrade, VICTIMS } from '../soak/set-up.mjs';
import { attempt, LASTING_TTL_MS, pause, retry } from '../soak/timeouts.mjs';
import { describeSample, heldBy, judgeUsage, usageOf } from '../soak/usage.mjs';
import { kindsOfWork } from '../soak/work.mjs';

const MINUTE_MS = 60_000;
/** A round has a sample, and every second one an incident. */
const ROUNDS_MIN = 2 * KINDS;
/** The first third must be enough for the first splits, and to fill the history, the log and the caches. */
const JUDGED_MINUTES_MIN = 30;
/** Not a multiple of a round, so that backups meet incidents at different moments. */
const BACKUP_MS_MAX = 130_000;
const PROGRAMS = { pauseMs: 12_000, ttl: LASTING_TTL_MS };
/** Steps of the ledgers before each node is upgraded. */
const STEPS_PER_UPGRADE = 2;
const PRINTED_MAX = 10;

export const soak = {
  name: 'soak',
  about: `5 nodes of ${LAST_RELEASE} with TLS and rights are upgraded; then splits, kills, new disks and backups`,
  needs: ['linux', LAST_RELEASE],
  limitMs: ({ minutes }) => (minutes + 45) * MINUTE_MS,
  async run(lab, versions, { minutes }) {
    lab.problems = new PrintedProblems();
    say(`data and logs are in ${lab.root}`);
    const parts = await setUp(lab, versions[LAST_RELEASE], say);
    const reader = await parts.newClient();
    const { ledgers, finish } = await startClients(parts, reader);
    const roundMs = Math.min(MINUTE_MS, (minutes * MINUTE_MS) / ROUNDS_MIN);
    const backupMs = Math.min(BACKUP_MS_MAX, (minutes * MINUTE_MS) / 3);
    for (const id of lab.chance.shuffled(lab.cluster.ids)) {
      await Promise.all(ledgers.map((ledger) => ledger.more(STEPS_PER_UPGRADE)));
      await upgrade(parts, id, backupFlags(lab, id, backupMs));
      say(`upgraded node ${id}`);
    }
    await retry(() => requireNewestLevel(lab));

    const [samples, underLoad] = await Promise.all([
      runRounds(parts, reader, minutes, roundMs),
      pause((minutes * MINUTE_MS) / 2, lab.signal).then(() =>
        attempt(lab, 'backups', () => keepUnderLoad(lab, ledgers)),
      ),
    ]);
    const { table, failures } = judgeUsage(samples, LASTING);
    console.log(table.join('\n'));
    const isJudged = minutes >= JUDGED_MINUTES_MIN;
    if (isJudged) for (const failure of failures) lab.problems.report('grows', failure);

    const done = await finish();
    await parts.stalls.close();
    say(`the clients have ended; the whole machine paused for ${Math.round(parts.stalls.pausedMs / 1000)} s in all`);
    await attempt(lab, 'left over', () => requireNothingLeft(lab, reader, ledgers[0].versions.size));
    await attempt(lab, 'replicas', () => lab.requireEqualReplicas());
    const written = await attempt(lab, 'backups', () => requireSchedule(lab, (minutes * MINUTE_MS) / backupMs));
    const atRest = await attempt(lab, 'backups', () => keepAtRest(parts, reader));
    await reader.close();
    for (const backup of [atRest, underLoad].filter(Boolean)) {
      say(`restoring ${backup.path}`);
      await attempt(lab, 'restore', () => requireRestore(parts, backup));
    }
    reportLoggedBugs(lab);
    const note = isJudged ? '' : `; growth is judged only from ${JUDGED_MINUTES_MIN} minutes on`;
    return `${[...done, written && `${written} backups`].filter(Boolean).join(', ')}${note}`;
  },
};

/** Resolves with the `ledgers`, and with `finish`, which checks and closes all clients, and says what they have done. */
async function startClients(parts, reader) {
  const { lab, old, newClient } = parts;
  const clients = [await newClient(old), await newClient()];
  const kvs = { old: clients[0].keyspace(SHARDED), new: clients[1].keyspace(SHARDED) };
  const witnesses = await Promise.all(Object.entries(kvs).map(([name, kv]) => startWitness(lab, name, kv)));
  for (const witness of witnesses) await witness.lock(LASTING_TTL_MS);
  const etcdWatches = [LASTING, VICTIMS, VICTIMS.toReversed()].map((ids) => new EtcdWatch(parts, ids));
  const ledgers = ['default', SHARDED].map((keyspace) => new Ledger(keyspace, clients));
  for (const ledger of ledgers) await ledger.fill();
  const programs = await Programs.start(kvs, lab.problems, PROGRAMS);
  const end = new AbortController();
  const working = kindsOfWork.map((work) =>
    work({ ...parts, ledgers, signal: end.signal }).catch((error) => lab.problems.report(work.name, error.stack)),
  );
  const attemptEach = (name, items, step) => Promise.all(items.map((item) => attempt(lab, name, () => step(item))));
  const finish = async () => {
    end.abort();
    const done = await Promise.all([
      ...kindsOfWork.map(({ name }, at) => attempt(lab, name, () => working[at])),
      attempt(lab, 'programs', async () => `${await programs.finish()} rounds of every kind of call`),
    ]);
    await attemptEach('ledgers', ledgers, (ledger) => ledger.require(reader));
    await attemptEach('lasting lock', witnesses, (witness) => witness.requireLock());
    await attemptEach('watch', [...witnesses, ...etcdWatches], ({ kv = reader, seen }) =>
      retry(async () => assert.ok(await hasSeenAll({ kv, seen }), 'a watch has seen all changes')),
    );
    await attemptEach('close', [...witnesses, ...etcdWatches], (watch) => watch.close());
    await attemptEach('close', clients, (client) => client.close());
    const sum = (field) => etcdWatches.reduce((total, watch) => total + watch[field], 0);
    return [...done, `${sum('events')} etcd events in ${sum('streams')} streams`];
  };
  return { ledgers, finish };
}

/** Resolves with the samples. They are taken between incidents, so that each has all nodes and replicas. */
async function runRounds(parts, reader, minutes, roundMs) {
  const { lab } = parts;
  const startMs = performance.now();
  const minute = () => (performance.now() - startMs) / MINUTE_MS;
  const samples = [];
  const progress = setInterval(() => {
    const problems = [...lab.problems.byKind].map(([kind, { count }]) => `${count} × ${kind}`).join(', ');
    say(
      `minute ${Math.round(minute())} of ${minutes}, ${problems || 'no problem'}; ${describeSample(samples.at(-1) ?? [])}`,
    );
  }, MINUTE_MS);
  for (let round = 0; (round < ROUNDS_MIN || minute() < minutes) && !lab.signal.aborted; round += 1) {
    const beganMs = performance.now();
    for (const node of lab.cluster.nodes.filter(({ isRunning }) => !isRunning))
      await attempt(lab, 'restart', () => startUntilReady(lab, node));
    await attempt(lab, 'sample', async () => {
      const sample = [];
      for (const node of lab.cluster.nodes) sample.push(await usageOf(lab, node, reader));
      samples.push(sample);
    });
    if (round % 2 === 0) await runIncident(parts, incidentAt(round / 2));
    await pause(beganMs + roundMs - performance.now(), lab.signal);
  }
  clearInterval(progress);
  return samples;
}

function runIncident(parts, incident) {
  return attempt(parts.lab, incident.name, async () => {
    const beganMs = performance.now();
    const text = await incident(parts);
    await requireSettled(parts.lab);
    say(`${text}; settled after ${seconds(performance.now() - beganMs)}`);
  }).finally(() => parts.faults.end());
}

/** `default` has only `keys`. All clients have gone, except `reader` with at most one connection to each node. */
function requireNothingLeft(lab, reader, keys) {
  return retry(async () => {
    for (const node of lab.cluster.nodes) {
      const held = await heldBy(lab, node, reader);
      const left = { ...held, keys: held.keys - keys, connections: Math.max(0, held.connections - 1) };
      const nothing = { keys: 0, leases: 0, calls: 0, connections: 0 };
      assert.deepEqual(left, nothing, `left on node ${node.id}: ${JSON.stringify(left)}`);
    }
  });
}

/** An error in a call between nodes, or in one that is retried, reaches no client. */
function reportLoggedBugs(lab) {
  for (const id of lab.cluster.ids) {
    for (const line of lab.logLines(id).filter((each) => /bug in kvorum|"replicaCorrupt"|"dataDamaged"/.test(each)))
      lab.problems.report('log', `node ${id}: ${line}`);
  }
}

/** Prints the first problems of each kind at once. */
class PrintedProblems extends Problems {
  report(kind, text) {
    super.report(kind, text);
    if (this.byKind.get(kind).count <= PRINTED_MAX) say(`PROBLEM, ${kind}: ${text}`);
  }
}

/** With the time in UTC, as in the logs of the nodes. */
function say(text) {
  console.log(`  soak ${new Date().toISOString().slice(11, 19)} ${text}`);
}
