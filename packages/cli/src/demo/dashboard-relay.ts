/**
 * One address for the dashboard of a demo, which outlives each node. Like a load balancer, it passes each connection to
 * a running node. So the page keeps its origin when that node is killed, and no node has to allow other origins.
 */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';

const HOST = '127.0.0.1';

export class DashboardRelay {
  readonly #server = createServer({ noDelay: true, allowHalfOpen: true }, (socket) => void this.#relay(socket));
  readonly #sockets = new Set<Socket>();
  readonly #nodePorts: () => readonly number[];
  /** Kept until it refuses a connection: a node that has just been started again is not ready yet. */
  #current: number | undefined;

  /** @param nodePorts the client ports of the running nodes */
  constructor(nodePorts: () => readonly number[]) {
    this.#nodePorts = nodePorts;
  }

  /** Resolves with its URL. Takes any free port if `port` is 0 or in use. */
  async listen(port: number): Promise<string> {
    try {
      await once(this.#server.listen(port, HOST), 'listening');
    } catch (error) {
      if (port === 0) throw error;
      return this.listen(0);
    }
    return `http://${HOST}:${(this.#server.address() as AddressInfo).port}`;
  }

  close(): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  /** Never rejects. The browser sees each failure as a closed connection, as it would from the node. */
  async #relay(browser: Socket): Promise<void> {
    this.#own(browser);
    const ports = this.#nodePorts().toSorted((a, b) => Number(b === this.#current) - Number(a === this.#current));
    for (const port of ports) {
      const node = this.#own(connect({ port, host: HOST, noDelay: true }));
      const isConnected = await new Promise<boolean>((resolve) => {
        node.once('connect', () => resolve(true)).once('close', () => resolve(false));
      });
      if (browser.destroyed) return void node.destroy();
      if (!isConnected) continue;
      this.#current = port;
      browser.once('close', () => node.destroy());
      node.once('close', () => browser.destroySoon());
      browser.pipe(node).pipe(browser);
      return;
    }
    browser.destroy();
  }

  #own(socket: Socket): Socket {
    this.#sockets.add(socket);
    return socket.on('error', () => socket.destroy()).once('close', () => this.#sockets.delete(socket));
  }
}
