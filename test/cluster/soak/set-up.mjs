/** The cluster of a soak: five old nodes with TLS, rights and a sharded keyspace, and their upgrade. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { kvorum } from '../lib/commands.mjs';
import { joinFlags } from '../lib/places.mjs';
import { closeCluster, tokenIn } from '../lib/rights.mjs';
import { eventually, PATIENCE_MS, PATIENT } from './timeouts.mjs';

export const SHARDED = 'carts';
/** These processes run from the upgrade to the end, because a restart would hide a leak. They write the backups. */
export const LASTING = [1, 2];
export const VICTIMS = [3, 4, 5];

/** With the defaults, history, log and caches would still be filling at the end. These are full after ten minutes. */
const HISTORY = '30s';
const RETENTION = [
  ...['--wal-segment-bytes', '256KiB', '--log-retain-bytes', '512KiB', '--log-retain-bytes-node', '1MiB'],
  ...['--log-window-bytes', '1MiB', '--ring-bytes', '4MiB'],
];
/** Five nodes share a machine with other work. */
const TIMING = ['--heartbeat-ms', '200', '--election-timeout-ms', '1500'];

/** Resolves with what the parts of a soak share. `flags` are those of all nodes. `lab.http` is root from now on. */
export async function setUp(lab, old) {
  const { script } = old;
  const file = (name) => join(lab.root, 'certs', name);
  await kvorum(['certs', 'create', '--node', 'node=127.0.0.1', '--out', file('')], { script });
  writeFileSync(file('gossip.keys'), randomBytes(32).toString('base64'), { mode: 0o600 });
  const flags = [
    ...RETENTION,
    ...TIMING,
    ...['--tls-cert', file('node.crt'), '--tls-key', file('node.key'), '--gossip-keys-file', file('gossip.keys')],
    ...['--peer-tls-cert', file('node.crt'), '--peer-tls-key', file('node.key'), '--peer-tls-ca', file('ca.crt')],
  ];
  const ca = readFileSync(file('ca.crt'), 'utf8');
  lab.http.useTls(ca);
  await lab.startManaged({ size: LASTING.length + VICTIMS.length, flags, script });
  await lab.change(`/cluster/settings?history=${HISTORY}`, { patienceMs: PATIENCE_MS });
  const { token, asRoot } = await closeCluster(lab, {
    keyspace: `${SHARDED} --shards 2`,
    grants: ['readwrite --all', `readwrite --keyspace ${SHARDED} --all`],
    script,
    flags: ['--ca', file('ca.crt'), '--timeout', '60s'],
  });
  lab.http.headers = { Authorization: `Bearer ${tokenIn(await asRoot('token create operator --for root'))}` };
  const clientOptions = { ...PATIENT, token, tls: { ca } };
  return { lab, old, flags, asRoot, clientOptions, newClient: (version) => lab.client(version, clientOptions) };
}

/** Follows docs/upgrading.md for one node. */
export async function upgrade({ lab, flags }, id, moreFlags) {
  const node = lab.node(id);
  const code = await node.stop();
  if (code !== 0) lab.problems.report('upgrade', `node ${id} stopped with exit code ${code}`);
  lab.replan(id, { flags: [...joinFlags(lab.place(LASTING.find((other) => other !== id))), ...flags, ...moreFlags] });
  node.change({ script: fileURLToPath(new URL('node.mjs', import.meta.url)) });
  await startUntilReady(lab, node);
}

export async function startUntilReady(lab, node) {
  assert.ok(await node.start(), `node ${node.id} starts`);
  await read(lab, node, '/readyz');
}

/** Resolves with the body, once the node answers with 200. */
export function read(lab, node, path) {
  return eventually(async () => {
    const { kind, status, body } = await lab.http.send(node.address, { method: 'GET', path });
    assert.equal(status, 200, `${path} of node ${node.id}: ${kind} ${body}`);
    return body.toString();
  });
}
