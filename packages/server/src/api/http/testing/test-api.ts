/** A running HTTP server over a node in memory and a fake cluster, and clients that send exactly the given bytes. */
import assert from 'node:assert/strict';
import { Buffer } from 'node:buffer';
import { type IncomingHttpHeaders, request } from 'node:http';
import { connect, type Socket } from 'node:net';
import type { TestContext } from 'node:test';
import type { BackupService } from '../../../recovery/backup-service.js';
import { openBackup } from '../../../backups/open-backup.js';
import { EMPTY_REGISTRY } from '../../../registry/registry.js';
import { createRealEnv } from '../../../env/real-env.js';
import { createRealRandom } from '../../../env/real-random.js';
import { createNodeMetrics, type NodeMetrics } from '../../../env/node-metrics.js';
import { silentLog } from '../../../env/silent-log.js';
import type { Clock, Log } from '../../../env/env.js';
import type { NodeRunner } from '../../../membership/node-runner.js';
import { FakeClusterService } from '../../../membership/testing/fake-cluster-service.js';
import { noChecks } from '../../../service/authorizer.js';
import { defaultLimits } from '../../../service/request-limits.js';
import { FakeNodeInfo } from '../../../service/testing/fake-node-info.js';
import { type GatedNode, startGatedNode } from '../../../service/testing/gated-node.js';
import { ClientPort } from '../../client-port.js';
import type { HttpApiOptions } from '../options.js';

export interface Answer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
  readonly text: string;
  /** The `error` of a JSON error body. */
  readonly error: Record<string, unknown>;
}

export interface CallOptions {
  readonly headers?: Record<string, string>;
  readonly body?: Uint8Array | string;
}

export class TestApi {
  /** How far the clock of the API is ahead. Its timers do not notice. */
  skippedMs = 0;
  readonly node: GatedNode;
  readonly info = new FakeNodeInfo();
  readonly cluster = new FakeClusterService();
  readonly metrics: NodeMetrics = createNodeMetrics();
  readonly logged: string[] = [];
  readonly clientPort: ClientPort;
  port = 0;
  isDiskFull = false;
  /** Interval callbacks, by interval. */
  readonly #intervals = new Map<number, Set<() => void>>();

  constructor(node: GatedNode, options: HttpApiOptions, runner?: NodeRunner) {
    this.node = node;
    const { execute } = node;
    const { info, cluster, metrics } = this;
    const clock = this.#withIntervals(createRealEnv({ log: silentLog }).clock);
    const log: Log = { ...silentLog, error: (message) => this.logged.push(message) };
    const registry = { read: () => Promise.resolve(EMPTY_REGISTRY) };
    const backups: BackupService = {
      open: (given, caller) =>
        openBackup(
          {
            env: { clock, log: silentLog },
            execute,
            registry,
            authorizer: noChecks,
            spooler: { read: () => assert.fail('a placed shard') },
            running: new Set(),
          },
          given,
          caller,
        ),
      recover: (name) => Promise.resolve({ name, isSharded: false, shardCount: 1, shards: [], otherKeyspaces: [] }),
      /** Only counts the bytes, as the revision. */
      async restore(name, backup) {
        let revision = 0;
        for await (const chunk of backup) revision += chunk.length;
        return { name, shard: 2, revision, bumpedRevision: revision };
      },
    };
    this.clientPort = new ClientPort(
      {
        authorizer: noChecks,
        limits: defaultLimits,
        execute,
        backups,
        info,
        cluster,
        runner,
        clock,
        log,
        random: createRealRandom(),
        metrics,
        isDiskFull: () => this.isDiskFull,
      },
      { port: 0, ...options },
    );
  }

  async start(): Promise<void> {
    this.port = (await this.clientPort.start()).port;
  }

  /** Runs the callbacks of this interval. */
  beat(intervalMs: number): void {
    for (const run of this.#intervals.get(intervalMs) ?? []) run();
  }

  /** One request on a separate connection; the path is sent unchanged. */
  call(method: string, path: string, { headers = {}, body }: CallOptions = {}): Promise<Answer> {
    return new Promise((resolve, reject) => {
      const sent = request({ port: this.port, host: '127.0.0.1', method, path, headers, agent: false }, (response) => {
        const chunks: Buffer[] = [];
        response.on('data', (chunk: Buffer) => chunks.push(chunk));
        response.on('error', reject);
        response.on('end', () => {
          const all = Buffer.concat(chunks);
          resolve({
            status: response.statusCode ?? 0,
            headers: response.headers,
            body: all,
            text: all.toString('utf8'),
            get error() {
              return errorOf(all);
            },
          });
        });
      });
      sent.on('error', reject);
      sent.end(body);
    });
  }

  open(): Promise<Socket> {
    return new Promise((resolve, reject) => {
      const socket = connect(this.port, '127.0.0.1');
      socket.on('error', reject);
      socket.on('connect', () => resolve(socket));
    });
  }

  #withIntervals(clock: Clock): Clock {
    return {
      nowMs: () => clock.nowMs() + this.skippedMs,
      wallMs: () => clock.wallMs(),
      setTimer: (delayMs, run) => clock.setTimer(delayMs, run),
      defer: (run) => clock.defer(run),
      setInterval: (intervalMs, run) => {
        const timer = clock.setInterval(intervalMs, run);
        const runs = this.#intervals.get(intervalMs) ?? new Set();
        this.#intervals.set(intervalMs, runs.add(run));
        return {
          cancel: () => {
            runs.delete(run);
            timer.cancel();
          },
        };
      },
    };
  }

  /** Writes the bytes and returns everything received until the connection ends. */
  async raw(bytes: string | Uint8Array): Promise<string> {
    const socket = await this.open();
    const answer = readToEnd(socket);
    socket.write(typeof bytes === 'string' ? Buffer.from(bytes, 'latin1') : bytes);
    return await answer;
  }
}

/** A server that is not started yet, and closes with the test. */
export async function createTestApi(
  t: TestContext,
  options: HttpApiOptions = {},
  runner?: NodeRunner,
): Promise<TestApi> {
  const node = await startGatedNode();
  const api = new TestApi(node, options, runner);
  t.after(async () => {
    await api.clientPort.close();
    await node.close();
  });
  return api;
}

/** A started server that closes with the test. */
export async function startTestApi(
  t: TestContext,
  options: HttpApiOptions = {},
  runner?: NodeRunner,
): Promise<TestApi> {
  const api = await createTestApi(t, options, runner);
  await api.start();
  return api;
}

/** All bytes of a connection as latin1, however it ends. */
export function readToEnd(socket: Socket): Promise<string> {
  return new Promise((resolve) => {
    const chunks: Buffer[] = [];
    socket.on('data', (chunk: Buffer) => chunks.push(chunk));
    socket.on('error', () => undefined);
    socket.on('close', () => resolve(Buffer.concat(chunks).toString('latin1')));
  });
}

/** Resolves when the received text satisfies `isEnough`. */
export function readUntil(socket: Socket, isEnough: (text: string) => boolean): Promise<string> {
  return new Promise((resolve, reject) => {
    let text = '';
    const onData = (chunk: Buffer) => {
      text += chunk.toString('latin1');
      if (!isEnough(text)) return;
      socket.off('data', onData);
      resolve(text);
    };
    socket.on('data', onData);
    socket.on('close', () => reject(new Error(`closed after ${JSON.stringify(text.slice(0, 500))}`)));
  });
}

function errorOf(body: Buffer): Record<string, unknown> {
  const parsed: unknown = JSON.parse(body.toString('utf8'));
  if (typeof parsed !== 'object' || parsed === null || !('error' in parsed)) throw new Error('no error in the body');
  const { error } = parsed;
  if (typeof error !== 'object' || error === null) throw new Error('error is no object');
  return Object.fromEntries(Object.entries(error));
}
