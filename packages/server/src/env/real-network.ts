/** Unencrypted TCP of this machine over `node:net`; UDP is in `real-datagrams.ts`. */
import type { Socket } from 'node:net';
import { DirectSocket } from '@kvorum/grpc';
import type { ChooseHosts, Network } from './network.js';
import { RealConnection } from './real-connection.js';
import { bindDatagrams } from './real-datagrams.js';
import { connectSocket, listenForSockets } from './real-sockets.js';
import type { Turn } from './real-clock.js';

/** The network of this machine; connections send at the end of `turn`. */
export function createRealNetwork(turn: Turn): Network {
  const connectionOf = (socket: Socket) => new RealConnection(DirectSocket.takeOver(socket), turn);
  let chooseHosts: ChooseHosts | undefined;
  return {
    listen: (address, onConnection) => listenForSockets(address, (socket) => onConnection(connectionOf(socket))),
    connect: (address, timeoutMs, _, totalMs) =>
      connectSocket(address, { timeoutMs, totalMs, chooseHosts }, connectionOf),
    onLookup(choose) {
      chooseHosts = choose;
    },
    bindDatagrams,
  };
}
