/** A TCP proxy on loopback that lets a node seem to fail, for clients of HTTP/1.1. */
import { once } from 'node:events';
import { connect, createServer } from 'node:net';

export class FaultyProxy {
  /** `open`; `silent` accepts connections, and passes nothing on; `down` closes them. */
  #state = 'open';
  #sockets = new Set();
  #trap;
  #server = createServer((socket) => this.#serve(socket));
  #target;
  connections = 0;
  /** The first line of each request that has reached the node. */
  requests = [];
  address = '';

  static async start(target) {
    const proxy = new FaultyProxy();
    proxy.#target = target;
    await once(proxy.#server.listen(0, '127.0.0.1'), 'listening');
    proxy.address = `127.0.0.1:${proxy.#server.address().port}`;
    return proxy;
  }

  set(state) {
    this.#state = state;
    if (state === 'down') for (const socket of this.#sockets) socket.destroy();
  }

  /** Holds back the next answer with status 200 to such a request. Resolves with functions that `pass` or `lose` it. */
  catchAnswer(pattern) {
    return new Promise((resolve) => {
      this.#trap = { pattern, resolve };
    });
  }

  close() {
    this.set('down');
    this.#server.close();
  }

  #serve(client) {
    this.connections += 1;
    const [host, port] = this.#target.split(':');
    const node = connect({ host, port: Number(port), noDelay: true });
    let request = '';
    for (const socket of [client.setNoDelay(), node]) {
      this.#sockets.add(socket);
      socket.on('error', () => undefined).on('close', () => this.#sockets.delete(socket));
    }
    client.on('close', () => node.destroy());
    node.on('close', () => this.#state === 'silent' || client.end());
    if (this.#state === 'down') client.destroy();
    client.on('data', (bytes) => {
      if (this.#state !== 'open') return;
      const [line] = /^[A-Z]+ \/\S*(?= HTTP)/.exec(bytes.toString('latin1')) ?? [];
      if (line !== undefined) this.requests.push((request = line));
      node.write(bytes);
    });
    node.on('data', (bytes) => {
      if (this.#state !== 'open') return;
      if (!this.#trap?.pattern.test(request) || !bytes.includes('HTTP/1.1 200')) return void client.write(bytes);
      node.pause();
      this.#trap.resolve({ pass: () => client.write(bytes, () => node.resume()), lose: () => client.destroy() });
      this.#trap = undefined;
    });
  }
}
