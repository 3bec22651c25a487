/** Real servers for S3, on loopback and with dummy credentials. `.ci/run off-site` installs them. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, existsSync, mkdirSync, openSync, readdirSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { PATIENCE, S3Requests } from '@kvorum/server/internal/env/s3-requests.js';
import { freePorts } from '@kvorum/server/internal/testing/free-ports.js';
import { searchPath } from '../../scripts/ci/programs.mjs';
import { mustRun } from '../../scripts/lib/run.mjs';
import { until } from '../lib/until.mjs';

export const BUCKET = 'backups';
export const REGION = 'eu-central-1';
const [KEY, SECRET] = ['dummy-key', 'dummy/secret+key'];
const START_MS = 60_000;

export const SERVERS = ['minio', 'rclone'];

/** The path of a program, if it is installed. */
export function program(name) {
  return searchPath()
    .split(delimiter)
    .map((folder) => join(folder, name))
    .find((path) => existsSync(path));
}

/** Why a test with this server cannot run; undefined if it can. */
export function storageProblem(server) {
  const missing = [server, 'age', 'age-keygen'].filter((name) => program(name) === undefined);
  return missing.length === 0 ? undefined : `needs ${missing.join(', ')}, which .ci/run off-site installs`;
}

/** Resolves with the `file` of a new identity, and its `recipient`. */
export async function makeIdentity(file) {
  await mustRun(program('age-keygen'), ['-o', file]);
  return { file, recipient: (await mustRun(program('age-keygen'), ['-y', file])).trim() };
}

export class Storage {
  #server;
  #folder;
  #tls;
  #child;

  /** It has no bucket yet. `tls`, only for MinIO: the files `ca`, `cert` and `key`. Call `kill` at the end. */
  static async start(server, folder, tls) {
    const storage = new Storage(server, folder, tls, (await freePorts(1))[0]);
    await storage.start();
    return storage;
  }

  constructor(server, folder, tls, port) {
    [this.#server, this.#folder, this.#tls] = [server, folder, tls];
    this.endpoint = `${tls === undefined ? 'http' : 'https'}://127.0.0.1:${port}`;
    this.credentialsFile = join(folder, 's3.credentials');
    for (const name of ['data', 'certs']) mkdirSync(join(folder, name), { recursive: true });
    writeFileSync(this.credentialsFile, `aws_access_key_id = ${KEY}\naws_secret_access_key = ${SECRET}\n`);
    if (tls === undefined) return;
    copyFileSync(tls.cert, join(folder, 'certs', 'public.crt'));
    copyFileSync(tls.key, join(folder, 'certs', 'private.key'));
  }

  get place() {
    const { endpoint, credentialsFile } = this;
    return { url: `${endpoint}/${BUCKET}`, region: REGION, credentialsFile, caFile: this.#tls?.ca };
  }

  /** For nodes and commands. */
  get flags() {
    const { endpoint, credentialsFile } = this;
    return ['--backup-endpoint', endpoint, '--backup-region', REGION, '--backup-credentials-file', credentialsFile];
  }

  async start() {
    const [{ host }, data] = [new URL(this.endpoint), join(this.#folder, 'data')];
    const args = {
      minio: ['server', data, '--address', host, '--certs-dir', join(this.#folder, 'certs')],
      rclone: ['serve', 's3', data, '--addr', host, '--auth-key', `${KEY},${SECRET}`],
    }[this.#server];
    const env = {
      ...{ HOME: this.#folder, MINIO_ROOT_USER: KEY, MINIO_ROOT_PASSWORD: SECRET },
      ...{ MINIO_SITE_REGION: REGION, MINIO_UPDATE: 'off', MINIO_BROWSER: 'off' },
    };
    const log = openSync(join(this.#folder, 'log'), 'a');
    const child = spawn(program(this.#server), args, { env, stdio: ['ignore', log, log] });
    const kill = () => child.kill('SIGKILL');
    process.once('exit', kill);
    this.#child = child.once('exit', () => process.off('exit', kill));
    const answers = () =>
      this.#ask({ action: 'list', method: 'GET', query: { 'list-type': '2' } }).then(
        () => true,
        ({ code }) => (code === 'BUCKET_UNAVAILABLE' ? undefined : true),
      );
    assert.ok(await until(START_MS, answers), `${this.#server} does not start; see ${join(this.#folder, 'log')}`);
  }

  async kill() {
    if (this.#child.kill('SIGKILL')) await once(this.#child, 'exit');
  }

  async createBucket() {
    await this.#ask({ action: 'write', method: 'PUT' });
  }

  /** Only for MinIO: the paths of its files for unfinished uploads. */
  uploadFiles() {
    try {
      return readdirSync(join(this.#folder, 'data', '.minio.sys', 'multipart'), { recursive: true });
    } catch (error) {
      // An upload has ended just now.
      if (error.code === 'ENOENT') return [];
      throw error;
    }
  }

  #ask(request) {
    return new S3Requests(this.place, { ...PATIENCE, pausesMs: [] }).ask(request);
  }
}
