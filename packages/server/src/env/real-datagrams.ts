/**
 * UDP of this machine over `node:dgram`. Hosts are IP addresses, so there is no lookup, and a datagram is sent within
 * the call.
 */
import { createSocket, type Socket } from 'node:dgram';
import { isIPv4, isIPv6 } from 'node:net';
import { errorCode } from './disk-failure.js';
import { type Address, type DatagramSocket, NetworkError } from './network.js';

/** Buffer of the system while the loop is busy; the system may limit it. */
const RECEIVE_BUFFER_BYTES = 2 * 1024 * 1024;

/** Prefix of an IPv4 address on a dual-stack socket. */
const MAPPED = '::ffff:';

/** See `Network.bindDatagrams`. */
export function bindDatagrams(
  address: Address,
  onDatagram: (bytes: Uint8Array, from: Address) => void,
): Promise<DatagramSocket> {
  return new Promise((resolve, reject) => {
    const family = isIPv6(address.host) ? 6 : 4;
    const socket = createSocket({
      type: family === 6 ? 'udp6' : 'udp4',
      recvBufferSize: RECEIVE_BUFFER_BYTES,
      lookup: (host, _options, callback) => callback(null, host, family),
    });
    const refuse = (error: Error): void => {
      const code = errorCode(error);
      socket.close();
      reject(new NetworkError(`bind ${address.host}:${address.port}: ${code}`, code, error));
    };
    socket.once('error', refuse);
    socket.bind({ address: address.host, port: address.port, exclusive: true }, () => {
      socket.off('error', refuse);
      // A failed receive affects only one datagram, which counts as lost.
      socket.on('error', () => undefined);
      socket.on('message', (bytes, { address: host, port }) =>
        onDatagram(bytes, { host: host.startsWith(MAPPED) ? host.slice(MAPPED.length) : host, port }),
      );
      resolve(new RealDatagrams(socket, { host: address.host, port: socket.address().port }, family === 6));
    });
  });
}

class RealDatagrams implements DatagramSocket {
  readonly address: Address;
  unsent = 0;
  readonly #socket: Socket;
  readonly #isIpv6: boolean;
  readonly #count: (error: Error | null) => void;
  #closing: Promise<void> | undefined;

  constructor(socket: Socket, address: Address, isIpv6: boolean) {
    this.#socket = socket;
    this.address = address;
    this.#isIpv6 = isIpv6;
    this.#count = (error) => {
      if (error !== null) this.unsent += 1;
    };
  }

  send(bytes: Uint8Array, { host, port }: Address): void {
    if (this.#closing !== undefined) return;
    // Node throws on port 0, which no receiver can have.
    if (port === 0) this.unsent += 1;
    else this.#socket.send(bytes, port, this.#isIpv6 && isIPv4(host) ? MAPPED + host : host, this.#count);
  }

  close(): Promise<void> {
    this.#closing ??= new Promise((resolve) => this.#socket.close(resolve));
    return this.#closing;
  }
}
