/**
 * Names of pods like the DNS of Kubernetes for a headless Service: one name for all pods, one for each, and a service
 * record per port. It answers by UDP on port 53, in this process's network namespace.
 */
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { decodeQuestion, encodeAnswer, recordTypes } from './dns-message.mjs';

const PORT = 53;
const TTL_SECONDS = 5;
/** Like the real one, it knows changes of the pods only after a delay. */
const LATE_MS = 500;

export class NameServer {
  /** Whether this question from `host` gets no answer. */
  loses = (_host) => false;
  lost = 0;
  #socket = createSocket('udp4');
  #records = new Map();
  #service;
  #ports;
  #news = new Set();

  /** `service`: the full name of the headless Service; `ports`: its port numbers by name. */
  constructor({ service, ports }) {
    this.#service = service;
    this.#ports = ports;
  }

  async start(host) {
    this.#socket.on('message', (message, { address, port }) => {
      if (this.loses(address)) this.lost += 1;
      else this.#socket.send(this.#answer(message), port, address);
    });
    this.#socket.bind(PORT, host);
    await once(this.#socket, 'listening');
  }

  /** Sets the pods after the delay: addresses by the name of the pod. */
  publish(addresses) {
    const timer = setTimeout(() => {
      this.#news.delete(timer);
      this.#learn(addresses);
    }, LATE_MS);
    this.#news.add(timer);
  }

  #learn(addresses) {
    const { A, SRV } = recordTypes;
    const pods = [...addresses].map(([pod, address]) => ({ name: `${pod}.${this.#service}`, address }));
    this.#records = new Map(pods.map(({ name, address }) => [name, new Map([[A, [{ address }]]])]));
    // Without pods the name does not exist.
    if (pods.length === 0) return;
    this.#records.set(this.#service, new Map([[A, pods]]));
    for (const [name, port] of this.#ports) {
      const records = pods.map((pod) => ({ target: pod.name, port }));
      for (const protocol of ['tcp', 'udp'])
        this.#records.set(`_${name}._${protocol}.${this.#service}`, new Map([[SRV, records]]));
    }
  }

  #answer(message) {
    const question = decodeQuestion(message);
    const found = this.#records.get(question.name);
    return encodeAnswer(message, question, found && (found.get(question.type) ?? []), TTL_SECONDS);
  }

  async close() {
    for (const timer of this.#news) clearTimeout(timer);
    const closed = once(this.#socket, 'close');
    this.#socket.close();
    await closed;
  }
}
