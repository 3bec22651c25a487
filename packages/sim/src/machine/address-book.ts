/**
 * The current IP address of each machine. Gossip knows nodes only by address. If a machine gets another one, nobody
 * answers at the old one. Everything else uses host names.
 */
import { type Address, type Network, NetworkError } from '@kvorum/server/internal/env/network.js';
import type { Names } from '@kvorum/server/internal/env/names.js';

const MACHINE = /^n(\d+)$/;
const ADDRESS = /^10\.0\.(\d+)\.(\d+)$/;

export class AddressBook implements Names {
  readonly #moves = new Map<string, number>();

  /** Other names stay unchanged. */
  ipOf(name: string): string {
    const number = MACHINE.exec(name)?.[1];
    return number === undefined ? name : `10.0.${this.#moves.get(name) ?? 0}.${number}`;
  }

  /** The machine with this address; the address itself if there is none. */
  nameOf(host: string): string {
    const number = ADDRESS.exec(host)?.[2];
    const name = `n${number}`;
    return number !== undefined && this.ipOf(name) === host ? name : host;
  }

  /** The machine has another address after its next start. */
  move(name: string): void {
    this.#moves.set(name, ((this.#moves.get(name) ?? 0) + 1) % 256);
  }

  hasMoved(name: string): boolean {
    return this.#moves.has(name);
  }

  addresses(host: string): Promise<readonly string[]> {
    return Promise.resolve([this.ipOf(host)]);
  }

  service(name: string): Promise<readonly Address[]> {
    return Promise.reject(new NetworkError(`${name}: ENOTFOUND`, 'ENOTFOUND'));
  }
}

/** A machine's network, which accepts names and addresses. Datagrams have addresses as their source. */
export function addressedNetwork(network: Network, book: AddressBook): Network {
  const byName = ({ host, port }: Address): Address => ({ host: book.nameOf(host), port });
  const byIp = ({ host, port }: Address): Address => ({ host: book.ipOf(host), port });
  return {
    listen: async (address, onConnection) => {
      const listener = await network.listen(byName(address), onConnection);
      return { address: { host: address.host, port: listener.address.port }, close: () => listener.close() };
    },
    connect: (address, timeoutMs) => network.connect(byName(address), timeoutMs),
    bindDatagrams: async (address, onDatagram) => {
      const socket = await network.bindDatagrams(byName(address), (bytes, from) => onDatagram(bytes, byIp(from)));
      return {
        address: { host: address.host, port: socket.address.port },
        get unsent() {
          return socket.unsent;
        },
        send: (bytes, to) => socket.send(bytes, byName(to)),
        close: () => socket.close(),
      };
    },
  };
}
