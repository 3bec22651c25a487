/**
 * Listening and connected sockets of `node:net`, for the networks above. Every socket has an error handler from the
 * start, because an unhandled error would end the process.
 */
import { systemWords } from '@kvorum/protocol';
import { createServer, isIP, type LookupFunction, Socket } from 'node:net';
import { listenOn } from '@kvorum/grpc';
import { lookUpAll } from '@kvorum/grpc/internal/node/lookup.js';
import { clearTimeout, performance, setTimeout } from '@kvorum/grpc/internal/node/real-time.js';
import { errorCode } from './disk-failure.js';
import { type Address, type ChooseHosts, type Listener, NetworkError } from './network.js';
import { WRITE_MARK_BYTES } from './real-connection.js';

// `net.Socket` passes its options on to the stream, which supports this one; the types do not say so.
const SOCKET_OPTIONS = { highWaterMark: WRITE_MARK_BYTES, allowHalfOpen: false };

/** Resolves when it listens. `onSocket` must give the socket an error handler. Fails with a NetworkError. */
export async function listenForSockets(address: Address, onSocket: (socket: Socket) => void): Promise<Listener> {
  const server = createServer(SOCKET_OPTIONS, onSocket);
  const listening = await listenOn(server, { ...address, exclusive: true }, SOCKET_OPTIONS).catch((error: Error) => {
    throw toNetworkError('cannot listen on', address, error);
  });
  // A failed accept (no file descriptors left) does not affect open connections.
  server.on('error', () => undefined);
  return {
    address: { host: address.host, port: listening.port },
    // The port is free as soon as close() returns; a server's callback would wait for the open connections.
    close(): Promise<void> {
      listening.close();
      return Promise.resolve();
    },
  };
}

interface ConnectOptions {
  readonly timeoutMs: number;
  readonly totalMs: number | undefined;
  readonly chooseHosts: ChooseHosts | undefined;
}

/**
 * Passes the connected socket to `use` in the same turn, and resolves with its result; `use` must add an error handler.
 * It also gets what is left of `timeoutMs`. See `Network.connect` for the limits. Fails with a NetworkError.
 */
export function connectSocket<T>(
  address: Address,
  { timeoutMs, totalMs, chooseHosts = (_, lookup) => lookup }: ConnectOptions,
  use: (socket: Socket, leftMs: number) => T | Promise<T>,
): Promise<T> {
  return new Promise((resolve, reject) => {
    const socket = new Socket(SOCKET_OPTIONS);
    const endMs = performance.now() + (totalMs ?? Number.POSITIVE_INFINITY);
    let untilMs = 0;
    let timer: NodeJS.Timeout | undefined;
    const giveUp = (why: string, code: string) => {
      socket.destroy();
      reject(new NetworkError(`cannot connect to ${address.host}:${address.port}: ${why}`, code));
    };
    const beginStep = (isLookup: boolean) => {
      clearTimeout(timer);
      const ms = Math.round(Math.min(endMs - performance.now(), isLookup ? Number.POSITIVE_INFINITY : timeoutMs));
      // Node.js would fire a timer without a limit after one millisecond.
      if (socket.destroyed || ms === Number.POSITIVE_INFINITY) return;
      untilMs = performance.now() + ms;
      const [what, code] = isLookup ? ['no answer from DNS', 'EAI_AGAIN'] : ['no answer', 'ETIMEDOUT'];
      timer = setTimeout(() => giveUp(`${what} within ${ms} ms`, code), Math.max(0, ms));
    };
    beginStep(false);
    const refuse = (error: Error) => {
      clearTimeout(timer);
      reject(toNetworkError('cannot connect to', address, error));
    };
    socket.on('error', refuse);
    socket.once('connect', () => {
      clearTimeout(timer);
      const used = use(socket, untilMs - performance.now());
      socket.off('error', refuse);
      resolve(used);
    });
    const lookup: LookupFunction = (host, options, callback) => {
      beginStep(true);
      const onHosts = (hosts: readonly string[]): void => {
        beginStep(false);
        const [first = ''] = hosts;
        const all = hosts.map((each) => ({ address: each, family: isIP(each) }));
        callback(null, options.all ? all : first, isIP(first));
      };
      const onError = (error: Error): void => callback(error, '');
      chooseHosts(address, lookUpAll(host, options)).then(onHosts, onError);
    };
    socket.connect({ host: address.host, port: address.port, lookup });
  });
}

/** `verb` and the address describe the failed call. */
export function toNetworkError(verb: string, address: Address, error: Error): NetworkError {
  const code = errorCode(error);
  return new NetworkError(`${verb} ${address.host}:${address.port} (${systemWords(code)})`, code, error);
}
