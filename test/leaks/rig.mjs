/** The cluster of the leak test: three nodes with TLS and rights, whose logs and histories are full at once. */
import assert from 'node:assert/strict';
import { useTls } from '../cluster/lib/rights.mjs';
import { buildAddon } from './probe.mjs';

export const USER = { user: 'shop', password: 'the password of this test' };
export const LOG_BYTES = 4_096;
const RING_BYTES = 4 * 2 ** 20;
export const WAIT_MS = 60_000;
const FLAGS = [
  ...['--wal-segment-bytes', '64KiB', '--log-retain-bytes', String(LOG_BYTES), '--log-retain-bytes-node', '16KiB'],
  ...['--ring-bytes', String(RING_BYTES), '--disk-reserve-bytes', '0', '--request-timeout-ms', String(WAIT_MS)],
];

/** Resolves with what the kinds of events use. `call` is root, and `client` is `USER`. */
export async function startRig(lab, command) {
  buildAddon(lab);
  // Freed blocks in the cache of a thread would count as used.
  process.env.GLIBC_TUNABLES = 'glibc.malloc.tcache_count=0';
  const tls = await useTls(lab);
  await lab.startManaged({ command, flags: [...FLAGS, ...tls.flags] });
  const addresses = lab.cluster.nodes.map(({ address }) => address);
  const address = (n) => addresses[n % addresses.length];

  /**
   * Sends a `line` such as `GET /health` to the node whose turn `n` is. Resolves with the body, and rejects at any
   * error but `allowedCode`.
   */
  const call = async (line, { n = 0, json, headers, allowedCode } = {}) => {
    const [method, path] = line.split(' ');
    const body = json && Buffer.from(JSON.stringify(json));
    const answer = await lab.http.send(address(n), { method, path, headers, body, timeoutMs: WAIT_MS });
    const isGood = answer.status < 300 || answer.body?.includes(`"code":"${allowedCode}"`);
    assert.ok(isGood, `${line}: ${answer.status ?? answer.kind} ${answer.body}`);
    return answer.body.toString();
  };

  await lab.change('/cluster/settings?history=1s', { patienceMs: WAIT_MS });
  const post = async (path, json) => JSON.parse(await call(`POST /auth/${path}`, { json }));
  await post('roles', { name: 'shop' });
  await post('roles/shop/grant', { access: 'readwrite', prefix: '' });
  await post('users', { name: USER.user, password: USER.password, roles: ['shop'] });
  const { token } = await post('tokens', { name: 'test', user: USER.user });
  await post('enable', { password: USER.password });
  lab.http.headers = { Authorization: `Bearer ${(await post('sign-in', { ...USER, user: 'root' })).token}` };
  const options = { token, tls: { ca: tls.ca }, timeoutMs: WAIT_MS, connectTimeoutMs: WAIT_MS };
  const client = await lab.client(undefined, options);
  const value = Buffer.alloc(LOG_BYTES);
  for (let bytes = 0; bytes < RING_BYTES; bytes += value.length) await client.set('settled', value);
  return { lab, address, call, options, client };
}
