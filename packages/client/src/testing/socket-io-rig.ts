/** Real Socket.IO servers with the adapter, and their clients. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { TestContext } from 'node:test';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { Server, type ServerOptions } from 'socket.io';
import * as adapters from 'socket.io-adapter';
import { io as connect, type Socket } from 'socket.io-client';
import type { KvOrTarget } from '../adapters/keys-of.js';
import { kvorumAdapter, type KvorumAdapterOptions } from '../adapters/socket-io.js';

export interface Visitor {
  readonly socket: Socket;
  /** The name and the arguments of each event so far. */
  readonly events: unknown[][];
  /** Resolves with the events once there are so many. */
  until(count: number): Promise<unknown[][]>;
}

export interface App {
  readonly io: Server;
  /** What `onError` has got. */
  readonly errors: Error[];
  visit(namespace?: string): Promise<Visitor>;
}

const WAIT = { timeoutMs: 60_000 };

export async function startApp(
  t: TestContext,
  kv: KvOrTarget,
  options: KvorumAdapterOptions = {},
  serverOptions: Partial<ServerOptions> = {},
): Promise<App> {
  const errors: Error[] = [];
  const http = createServer().listen(0, '127.0.0.1');
  const adapter = kvorumAdapter(adapters, kv, { onError: (error) => errors.push(error), ...options });
  const io = new Server(http, { adapter, ...serverOptions });
  t.after(() => io.close());
  await once(http, 'listening');
  const url = `http://127.0.0.1:${(http.address() as AddressInfo).port}`;
  async function visit(namespace = '/'): Promise<Visitor> {
    const socket = connect(url + namespace, { transports: ['websocket'], forceNew: true, reconnection: false });
    const events: unknown[][] = [];
    socket.onAny((...event) => events.push(event));
    await new Promise<void>((resolve, reject) => socket.once('connect', resolve).once('connect_error', reject));
    const what = (): string => `more than ${events.length} events`;
    return { socket, events, until: (count) => waitFor(() => events.length >= count && events, what, WAIT) };
  }
  return { io, errors, visit };
}

/** Resolves when each of the apps counts them all. */
export async function untilJoined(apps: readonly App[], namespace = '/'): Promise<void> {
  for (const { io } of apps)
    await waitFor(async () => (await io.of(namespace).adapter.serverCount()) === apps.length, 'all servers', WAIT);
}

/** Two apps that know each other, and a client of each. */
export async function startPair(t: TestContext, kv: KvOrTarget, other = kv, options: KvorumAdapterOptions = {}) {
  const [a, b] = [await startApp(t, kv, options), await startApp(t, other, options)];
  await untilJoined([a, b]);
  return { a, b, ann: await a.visit(), bob: await b.visit() };
}

export function untilError({ errors }: App, pattern: RegExp): Promise<Error> {
  const what = (): string => `${pattern} among [${errors.join('; ')}]`;
  return waitFor(() => errors.find(({ message }) => pattern.test(message)), what, WAIT);
}

export const numbered = (length: number): unknown[][] => Array.from({ length }, (_, at) => ['n', at]);
