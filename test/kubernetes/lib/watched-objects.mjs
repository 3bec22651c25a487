/** Creates objects of one resource through the API server, and watches them as Kubernetes' own clients do. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { request } from 'node:https';
import { createInterface } from 'node:readline';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

const WRITERS = 4;
const PAUSE_MS = 100;
const LABEL = 'store-test';

export class WatchedObjects {
  /** The names whose creation was acknowledged. */
  created = new Set();
  /** How often the watch had to start again from a list, because the API server had ended it with 410. */
  relists = 0;
  #seen = new Set();
  #problems = [];
  #api;
  #path;
  #fields;
  #writers = [];
  #isWriting = true;
  #stop = new AbortController();
  #watching;

  /** `api`: `{ url, token }`; `fields`: what an object needs beside its name. */
  constructor(api, resource, fields = {}) {
    this.#api = api;
    this.#path = `/api/v1/namespaces/default/${resource}`;
    this.#fields = fields;
  }

  async start() {
    const { version } = await this.list();
    const note = (error) => this.#problems.push(error.stack);
    this.#watching = this.#watch(version).catch(note);
    this.#writers = Array.from({ length: WRITERS }, (_, writer) => this.#write(writer).catch(note));
  }

  async stopWriting() {
    this.#isWriting = false;
    await Promise.all(this.#writers);
  }

  /** The created objects that the watch has not reported. */
  get unseen() {
    assert.deepEqual(this.#problems, []);
    return [...this.created].filter((name) => !this.#seen.has(name));
  }

  async stopWatching() {
    this.#stop.abort();
    await this.#watching;
  }

  /** Repeats the request until the object exists. Resolves with its version, if the answer had it. */
  async create(name) {
    for (;;) {
      const body = { metadata: { name, labels: { [LABEL]: '' } }, ...this.#fields };
      const response = await this.#send('POST', '', body);
      const answer = await json(response);
      // 409: an attempt whose result was unknown has succeeded.
      if (response.statusCode === 201 || response.statusCode === 409) return Number(answer.metadata.resourceVersion);
      assert.ok(response.statusCode >= 500 || response.statusCode === 429, JSON.stringify(answer));
      await sleep(PAUSE_MS);
    }
  }

  /** `query`: further parameters. Without them, the list has every acknowledged write. */
  async list(query = '') {
    for (;;) {
      const response = await this.#send('GET', `?labelSelector=${LABEL}${query}`);
      const { items, metadata } = await json(response);
      if (response.statusCode === 200)
        return { names: new Set(items.map((item) => item.metadata.name)), version: Number(metadata.resourceVersion) };
      await sleep(PAUSE_MS);
    }
  }

  async #write(writer) {
    let count = 0;
    while (this.#isWriting) {
      count += 1;
      const name = `item-${writer}-${count}`;
      await this.create(name);
      this.created.add(name);
      await sleep(PAUSE_MS);
    }
  }

  async #watch(from) {
    const { signal } = this.#stop;
    for (let version = from; !signal.aborted; await sleep(PAUSE_MS)) {
      const response = await this.#send('GET', `?labelSelector=${LABEL}&watch=1&resourceVersion=${version}`);
      const lines = createInterface({ input: response, signal });
      let isGone = response.statusCode === 410;
      for await (const line of response.statusCode === 200 ? lines : []) {
        const { type, object } = JSON.parse(line);
        isGone = type === 'ERROR' && object.code === 410;
        if (type === 'ERROR') break;
        const { name, resourceVersion } = object.metadata;
        assert.ok(type === 'ADDED' && !this.#seen.has(name) && Number(resourceVersion) > version, line);
        this.#seen.add(name);
        version = Number(resourceVersion);
      }
      lines.close();
      response.destroy();
      if (!isGone) continue;
      this.relists += 1;
      const list = await this.list();
      // What the watch has passed must have come as an event, so only newer objects are taken from the list.
      const passed = await this.list(`&resourceVersionMatch=Exact&resourceVersion=${version}`);
      for (const name of list.names) if (!passed.names.has(name)) this.#seen.add(name);
      ({ version } = list);
    }
  }

  async #send(method, query, body) {
    const headers = { authorization: `Bearer ${this.#api.token}`, 'content-type': 'application/json' };
    const sent = request(this.#api.url + this.#path + query, { method, headers, rejectUnauthorized: false });
    sent.end(JSON.stringify(body));
    const [response] = await once(sent, 'response');
    return response;
  }
}
