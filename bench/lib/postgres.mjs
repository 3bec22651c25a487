/** A PostgreSQL primary whose commits wait until its standby has synced them, too. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { chmodSync, chownSync, mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts } from '../../packages/server/dist/testing/free-ports.js';
import { ServerProcess } from '../../test/lib/server-process.mjs';

const HOST = '127.0.0.1';
const USER = 'postgres';
/** PostgreSQL refuses to run as root, so root runs it as the user `nobody`. */
const NOBODY = 65_534;
/** All data fits into the buffers, and no checkpoint or compilation of a query takes time from the load. */
const TUNING = ['shared_buffers=256MB', 'max_wal_size=8GB', 'checkpoint_timeout=1h', 'jit=off'];

/** Undefined if the programs are not on the PATH. */
export function postgresVersion() {
  return /\) (\S+)/.exec(spawnSync('initdb', ['--version'], { encoding: 'utf8' }).stdout ?? '')?.[1];
}

/**
 * Resolves with the primary's URL and the servers, the primary first.
 * @param stack an `AsyncDisposableStack` that ends them
 */
export async function startPostgres(folder, stack) {
  const cwd = mkdtempSync(join(folder, 'postgres-'));
  const owner = process.getuid() === 0 ? { uid: NOBODY, gid: NOBODY } : {};
  if (owner.uid !== undefined) {
    chmodSync(folder, 0o711);
    chownSync(cwd, NOBODY, NOBODY);
  }
  const password = randomUUID();
  writeFileSync(join(cwd, 'password'), password);
  const run = (program, ...args) => execFileSync(program, args, { cwd, ...owner, stdio: 'pipe' });
  run('initdb', '-D', 'primary', '-U', USER, '--pwfile=password', '--auth=scram-sha-256', '--no-locale', '--no-sync');
  run('cp', '-a', 'primary', 'standby');
  writeFileSync(join(cwd, 'standby', 'standby.signal'), '');

  const ports = await freePorts(2);
  const url = `postgres://${USER}:${password}@${HOST}:${ports[0]}/postgres`;
  const start = async (name, port, role, ready) => {
    const settings = [`listen_addresses=${HOST}`, `port=${port}`, 'unix_socket_directories=', ...TUNING, role];
    const command = ['postgres', '-D', name, ...settings.flatMap((setting) => ['-c', setting])];
    // After SIGKILL, PostgreSQL would leave its shared memory behind.
    const server = new ServerProcess(command, { cwd, ...owner, killSignal: 'SIGQUIT' });
    stack.defer(() => server.kill());
    await server.untilPrinted(ready);
    return server;
  };
  const primary = await start('primary', ports[0], 'synchronous_standby_names=*', /ready to accept connections/);
  const standby = await start('standby', ports[1], `primary_conninfo=${url}`, /started streaming/);
  return { url, servers: [primary, standby] };
}

/** @param db has pg-boss's `executeSql` */
export async function requireSynchronousStandby(db) {
  const { rows } = await db.executeSql('SELECT sync_state FROM pg_stat_replication');
  assert.deepEqual(rows, [{ sync_state: 'sync' }]);
}
