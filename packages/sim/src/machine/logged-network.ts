/**
 * The network of one process. Logs what it sends and receives. Input for a process that has ended is dropped, and input
 * for a paused one waits.
 */
import { crc32 } from 'node:zlib';
import type {
  Address,
  Connection,
  ConnectionHandler,
  DatagramSocket,
  Network,
} from '@kvorum/server/internal/env/network.js';
import type { Processor } from './processor.js';

/** What a machine has written to its connections, and how many it has tried to open. */
export interface Traffic {
  messages: number;
  connections: number;
}

/** What the network of a process needs. */
export interface LoggedNetworkDeps {
  readonly network: Network;
  readonly processor: Processor;
  readonly log: (what: string) => void;
  readonly traffic?: Traffic;
}

export function loggedNetwork(deps: LoggedNetworkDeps): Network {
  const { network, processor, log, traffic = { messages: 0, connections: 0 } } = deps;
  const wrap = (connection: Connection): Connection => new LoggedConnection(connection, log, traffic);
  const never = <T>(): Promise<T> => new Promise(() => {});
  return {
    listen: (address, onConnection) =>
      processor.isDead ? never() : network.listen(address, (connection) => onConnection(wrap(connection))),
    connect: (address, timeoutMs) => {
      if (processor.isDead) return never();
      log(`dial ${address.host}`);
      traffic.connections += 1;
      return new Promise((resolve, reject) => {
        network.connect(address, timeoutMs).then(
          (connection) => {
            if (processor.isDead) connection.destroy();
            else processor.input(() => resolve(wrap(connection)));
          },
          (error: Error) => {
            log(`dial ${address.host} failed`);
            processor.input(() => reject(error));
          },
        );
      });
    },
    bindDatagrams: async (address, onDatagram) => {
      if (processor.isDead) return never();
      const socket = await network.bindDatagrams(address, (bytes, from) => {
        log(`datagram from ${from.host} ${bytes.length} ${crc32(bytes)}`);
        onDatagram(bytes, from);
      });
      return loggedDatagrams(socket, log);
    },
  };
}

function loggedDatagrams(socket: DatagramSocket, log: (what: string) => void): DatagramSocket {
  return {
    address: socket.address,
    get unsent() {
      return socket.unsent;
    },
    send: (bytes, to) => {
      log(`datagram to ${to.host} ${bytes.length}`);
      socket.send(bytes, to);
    },
    close: () => socket.close(),
  };
}

class LoggedConnection implements Connection {
  readonly #inner: Connection;
  readonly #log: (what: string) => void;
  readonly #traffic: Traffic;

  constructor(inner: Connection, log: (what: string) => void, traffic: Traffic) {
    this.#inner = inner;
    this.#log = log;
    this.#traffic = traffic;
  }

  get remote(): Address {
    return this.#inner.remote;
  }

  get queuedBytes(): number {
    return this.#inner.queuedBytes;
  }

  setHandler(handler: ConnectionHandler): void {
    const { host } = this.remote;
    this.#inner.setHandler({
      onData: (chunk) => {
        this.#log(`from ${host} ${chunk.length} ${crc32(chunk)}`);
        handler.onData(chunk);
      },
      onDrain: () => handler.onDrain(),
      onClose: (error) => {
        this.#log(`closed ${host} ${error?.code ?? ''}`);
        handler.onClose(error);
      },
    });
  }

  write(bytes: Uint8Array): boolean {
    this.#log(`to ${this.remote.host} ${bytes.length}`);
    this.#traffic.messages += 1;
    return this.#inner.write(bytes);
  }

  pause(): void {
    this.#inner.pause();
  }

  resume(): void {
    this.#inner.resume();
  }

  end(): void {
    this.#inner.end();
  }

  destroy(): void {
    this.#inner.destroy();
  }
}
