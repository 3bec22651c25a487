// The secrets that the chart mounts: certificates from `kvorum certs`, and a gossip key from `kvorum gossip-keys`.
import assert from 'node:assert/strict';
import { chmodSync, chownSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../../../scripts/lib/root.mjs';
import { run } from '../../../scripts/lib/run.mjs';

const COMMAND = join(root, 'packages/cli/bin/kvorum.mjs');
/** Entries of a TLS secret, and their source files. */
const TLS_ENTRIES = { 'tls.crt': 'pods.crt', 'tls.key': 'pods.key', 'ca.crt': 'ca.crt' };

/**
 * Creates them in `folder`, readable for the group `gid` like those that a kubelet mounts for `fsGroup`. `hosts`: names
 * of the pods, which may begin with `*.`. Resolves with the folder of each volume by its name in the chart.
 */
export async function makeSecrets(folder, { clusterName = 'kvorum', hosts, gid = 0 }) {
  const made = join(folder, 'certs');
  const node = `pods=${hosts.join(',')}`;
  await kvorum('certs', 'create', '--out', made, '--cluster-name', clusterName, '--node', node);
  const certificates = Object.entries(TLS_ENTRIES).map(([entry, name]) => [entry, readFileSync(join(made, name))]);
  const key = await kvorum('gossip-keys', 'generate');
  return {
    'client-tls': mountSecret(join(folder, 'client-tls'), certificates, gid),
    'peer-tls': mountSecret(join(folder, 'peer-tls'), certificates, gid),
    gossip: mountSecret(join(folder, 'gossip'), [['keys', key]], gid),
  };
}

function mountSecret(folder, entries, gid) {
  mkdirSync(folder);
  for (const [name, content] of entries) {
    const path = join(folder, name);
    writeFileSync(path, content);
    chownSync(path, 0, gid);
    chmodSync(path, 0o440);
  }
  return folder;
}

async function kvorum(...args) {
  const { code, output } = await run(process.execPath, [COMMAND, ...args]);
  assert.equal(code, 0, `kvorum ${args.join(' ')}: ${output}`);
  return output;
}
