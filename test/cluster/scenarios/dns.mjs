/** Nodes that find and reach each other by name, as pods do, while the addresses behind the names change. */
import assert from 'node:assert/strict';
import { realNames } from '@kvorum/server/internal/env/real-names.js';
import { NameServer } from '../lib/name-server.mjs';
import { NETWORK_HOST } from '../lib/network.mjs';
import { seconds } from '../lib/words.mjs';
import { ended, identity } from './membership.mjs';

const IDS = [1, 2, 3];
/** The resolver's search list completes it. */
const HOST = 'peers.default.svc';
const SERVICE = `${HOST}.cluster.local`;
const GOSSIP_RECORDS = `_gossip._tcp.${SERVICE}`;
const SOME = 50;
/** Longer than the time without nodes. */
const PATIENT = { timeoutMs: 60_000 };

export const dns = {
  name: 'dns',
  about: 'nodes find each other by name; all restart, two with swapped addresses',
  needs: ['network'],
  limitMs: 180_000,
  async run(lab) {
    const places = await lab.places(4, { inNetwork: true });
    const names = new NameServer({ service: SERVICE, ports: new Map(Object.entries(places[0].ports)) });
    await names.start(NETWORK_HOST);
    return swapAddresses(lab, names, places).finally(() => names.close());
  },
};

async function swapAddresses(lab, names, [a, b, c, d]) {
  const startAt = async (places, join) => {
    for (const [at, place] of places.entries()) lab.replan(at + 1, { place, flags: flagsOf(at + 1, place, join) });
    names.publish(new Map(IDS.map((id) => [`node-${id}`, lab.place(id).host])));
    assert.ok(await lab.cluster.startMissing(), 'the nodes start');
    return (await lab.members(IDS, { voters: 3 })).members.map(identity);
  };
  for (const id of IDS) lab.addNode({ id, place: a, flags: [] });
  const before = await startAt([a, b, c], `dns+srv://${GOSSIP_RECORDS}`);
  await requireNames([a, b, c]);
  const load = await lab.load(PATIENT, { target: `${HOST}:${a.ports.client}` });
  await load.more(SOME);

  assert.deepEqual(await Promise.all(lab.cluster.nodes.map((node) => node.stop())), [0, 0, 0]);
  const startedMs = performance.now();
  assert.deepEqual(await startAt([b, a, d], `dns://${HOST}`), before);
  const tookMs = performance.now() - startedMs;
  await load.more(SOME);
  return `the same cluster after ${seconds(tookMs)}; ${await ended(lab, load)}`;
}

function flagsOf(id, { ports }, join) {
  const advertise = (kind) => [`--advertise-${kind}-address`, `node-${id}.${HOST}:${ports[kind]}`];
  return ['--join', join, '--bootstrap-expect', '3', ...advertise('client'), ...advertise('peer')];
}

/** A node's resolver returns all records, and reports a name that does not exist. */
async function requireNames(places) {
  assert.deepEqual((await realNames.addresses(HOST)).sort(), places.map(({ host }) => host).sort());
  assert.deepEqual(
    (await realNames.service(GOSSIP_RECORDS)).map(({ host, port }) => `${host}:${port}`).sort(),
    places.map(({ ports }, at) => `node-${at + 1}.${SERVICE}:${ports.gossip}`),
  );
  await assert.rejects(realNames.addresses(`missing.${SERVICE}`), { code: 'ENOTFOUND' });
}
