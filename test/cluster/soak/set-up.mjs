/** The cluster of a soak: five old nodes with TLS, rights and a sharded keyspace, and their upgrade. */
import assert from 'node:assert/strict';
import { fileURLToPath } from 'node:url';
import { buildAddon } from '../../leaks/probe.mjs';
import { joinFlags } from '../../lib/places.mjs';
import { closeCluster, tokenIn, useTls } from '../lib/rights.mjs';
import { Faults } from './faults.mjs';
import { Stalls } from './stalls.mjs';
import { PATIENCE_MS, PATIENT, retry } from './timeouts.mjs';

export const SHARDED = 'carts';
/** These processes run from the upgrade to the end, because a restart would hide a leak. They write the backups. */
export const LASTING = [1, 2];
export const VICTIMS = [3, 4, 5];

const PROBED_COMMAND = [process.execPath, fileURLToPath(new URL('node.mjs', import.meta.url))];
/** With the defaults, history, log and caches would still be filling at the end. These are full after ten minutes. */
const HISTORY = '30s';
const RETENTION = [
  ...['--wal-segment-bytes', '256KiB', '--log-retain-bytes', '512KiB', '--log-retain-bytes-node', '1MiB'],
  ...['--log-window-bytes', '1MiB', '--ring-bytes', '4MiB'],
];
/** Five nodes share a machine with other work. */
const TIMING = ['--heartbeat-ms', '200', '--election-timeout-ms', '1500'];

/** Resolves with what the parts of a soak share. `flags` are those of all nodes. `lab.http` is root from now on. */
export async function setUp(lab, old, say) {
  const { command } = old;
  buildAddon(lab);
  const { ca, caFile, flags: tlsFlags } = await useTls(lab, command);
  const flags = [...RETENTION, ...TIMING, ...tlsFlags];
  await lab.startManaged({ size: LASTING.length + VICTIMS.length, flags, command });
  await lab.change(`/cluster/settings?history=${HISTORY}`, { patienceMs: PATIENCE_MS });
  const { token, asRoot } = await closeCluster(lab, {
    keyspace: `${SHARDED} --shards 2`,
    grants: ['readwrite --all', `readwrite --keyspace ${SHARDED} --all`],
    command,
    flags: ['--ca', caFile, '--timeout', '60s'],
  });
  lab.http.headers = { Authorization: `Bearer ${tokenIn(await asRoot('token create operator --for root'))}` };
  const clientOptions = { ...PATIENT, token, tls: { ca } };
  const newClient = (version) => lab.client(version, clientOptions);
  const faults = new Faults();
  const stalls = new Stalls({ problems: lab.problems, faults, say });
  return { lab, old, flags, asRoot, clientOptions, newClient, faults, stalls };
}

/** Follows docs/upgrading.md for one node. */
export async function upgrade({ lab, flags, faults }, id, moreFlags) {
  const node = lab.node(id);
  faults.begin();
  const code = await node.stop();
  if (code !== 0) lab.problems.report('upgrade', `node ${id} stopped with exit code ${code}`);
  lab.replan(id, { flags: [...joinFlags(lab.place(LASTING.find((other) => other !== id))), ...flags, ...moreFlags] });
  node.change({ command: PROBED_COMMAND });
  await startUntilReady(lab, node);
  faults.end();
}

export async function startUntilReady(lab, node) {
  assert.ok(await node.start(), `node ${node.id} starts`);
  await read(lab, node, '/readyz');
}

/** Resolves with the body, once the node answers with 200. */
export function read(lab, node, path) {
  return retry(async () => {
    const { kind, status, body } = await lab.http.send(node.address, { method: 'GET', path });
    assert.equal(status, 200, `${path} of node ${node.id}: ${kind} ${body}`);
    return body.toString();
  });
}
