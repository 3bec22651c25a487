/** Turns TLS and rights on, as an operator does. */
import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { kvorum } from './commands.mjs';

/**
 * Creates a `keyspace` and a user with `grants`, both given as words of their commands. It types `command` with
 * `flags`. Resolves with the user's `token`, and with `asRoot(line, ...words)`, which types a command of this version.
 */
export async function closeCluster(lab, { keyspace, grants, command, flags = [] }) {
  const type = (line, ...more) =>
    kvorum([...line.split(' '), ...more, ...flags], { command, endpoint: lab.anyAddress() });
  const passwordFile = join(lab.root, 'password');
  writeFileSync(passwordFile, 'the password of this test', { mode: 0o600 });
  await type(`keyspace create ${keyspace}`);
  await type('role add shop');
  for (const grant of grants) await type(`role grant shop ${grant}`);
  await type('role grant anonymous observe');
  await type('user add shop --role shop --no-password');
  const token = tokenIn(await type('token create test --for shop'));
  await type('auth enable --new-password-file', passwordFile);
  const root = [...flags, '--user', 'root', '--password-file', passwordFile];
  const asRoot = (line, ...more) => kvorum([...line.split(' '), ...more, ...root], { endpoint: lab.anyAddress() });
  return { token, asRoot };
}

/** Creates certificates with `command`, and makes `lab.http` trust them. Resolves with the nodes' `flags`, and the CA. */
export async function useTls(lab, command, hosts = ['127.0.0.1']) {
  const file = (name) => join(lab.root, 'certs', name);
  await kvorum(['certs', 'create', '--node', `node=${hosts.join()}`, '--out', file('')], { command });
  writeFileSync(file('gossip.keys'), randomBytes(32).toString('base64'), { mode: 0o600 });
  const flags = [
    ...['--tls-cert', file('node.crt'), '--tls-key', file('node.key'), '--gossip-keys-file', file('gossip.keys')],
    ...['--peer-tls-cert', file('node.crt'), '--peer-tls-key', file('node.key'), '--peer-tls-ca', file('ca.crt')],
  ];
  const ca = readFileSync(file('ca.crt'), 'utf8');
  lab.http.useTls(ca);
  return { flags, ca, caFile: file('ca.crt') };
}

export function tokenIn(output) {
  return /kvt_\S+/.exec(output)[0];
}
