// A client of etcd's API whose messages are plain data, with 64-bit numbers as text. It uses protobufjs, so it can send
// any int64, and shares no codec with the server.
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { createRealClock, createRuntime, GrpcClient, socketConnector } from '../../../packages/grpc/dist/index.js';
import { parseAll } from '../../../scripts/lib/protos/schema.mjs';
import { root } from '../../../scripts/lib/root.mjs';

/** Then the wait for a response of the watch stream fails. */
const SILENCE_MS_MAX = 30_000;

const schema = parseAll(join(root, 'packages', 'protocol', 'proto')).root;

function codecOf(type) {
  return {
    encode: (message) => type.encode(type.fromObject(message)).finish(),
    decode: (bytes) => type.toObject(type.decode(bytes), { longs: String, bytes: String, arrays: true }),
  };
}

/** @param name as in `KV/Range` */
function methodOf(name) {
  const [service, method] = name.split('/');
  const { resolvedRequestType, resolvedResponseType } = schema.lookupService(`etcdserverpb.${service}`).methods[method];
  return {
    path: `/etcdserverpb.${name}`,
    request: codecOf(resolvedRequestType),
    response: codecOf(resolvedResponseType),
  };
}

export class ApiClient {
  #client;
  #watchRequests = new PassThrough({ objectMode: true });
  #watchResponses;
  /** By watch id: its events, and how it has ended. */
  watches = new Map();

  constructor(port) {
    const runtime = createRuntime(createRealClock());
    this.#client = new GrpcClient(
      { runtime, connector: socketConnector({ host: '127.0.0.1', port }) },
      { connectTimeoutMs: 30_000 },
    );
    this.#watchResponses = this.#client.bidi(methodOf('Watch/Watch'), this.#watchRequests);
  }

  /** The response, with only the revision in its header, or the error. The messages of a stream are merged. */
  async call(name, request) {
    try {
      const isStream = name === 'KV/RangeStream';
      const response = isStream ? await this.#rangeStream(request) : await this.#client.unary(methodOf(name), request);
      return { ...response, header: { revision: response.header.revision } };
    } catch (error) {
      if (typeof error.code !== 'number') throw error;
      return { error: `${error.code} ${error.message}` };
    }
  }

  /** Resolves with the answer to the request. */
  async createWatch(request) {
    this.#watchRequests.write({ create_request: request });
    return this.#readUntil(({ created }) => created);
  }

  async cancelWatch(id) {
    this.#watchRequests.write({ cancel_request: { watch_id: id } });
    await this.untilEnded(id);
  }

  async untilEnded(id) {
    if (this.watches.get(id).end === undefined) await this.#readUntil(() => this.watches.get(id).end !== undefined);
  }

  /** Reads all events up to `revision`. etcd drops a request for progress while a watch is behind. */
  async untilProgress(revision) {
    const ask = () => this.#watchRequests.write({ progress_request: {} });
    const timer = setInterval(ask, 10);
    ask();
    try {
      await this.#readUntil(
        (each) => each.watch_id === '-1' && !each.created && Number(each.header.revision) >= revision,
      );
    } finally {
      clearInterval(timer);
    }
  }

  close() {
    return this.#client.destroy();
  }

  async #rangeStream(request) {
    const parts = [];
    for await (const part of this.#client.serverStream(methodOf('KV/RangeStream'), request))
      parts.push(part.range_response);
    return { ...parts.at(-1), kvs: parts.flatMap(({ kvs }) => kvs) };
  }

  async #readUntil(isLast) {
    for (;;) {
      const timer = setTimeout(() => this.#client.destroy(), SILENCE_MS_MAX);
      const { value, done } = await this.#watchResponses.next().finally(() => clearTimeout(timer));
      if (done) throw new Error('the stream of watches has ended');
      const { watch_id: id = '0', header, created, canceled, compact_revision, cancel_reason, events } = value;
      if (created && !canceled) this.watches.set(id, { events: [], end: undefined });
      const watch = this.watches.get(id);
      watch?.events.push(...events);
      if (canceled && watch !== undefined) watch.end ??= { compact_revision, cancel_reason };
      if (isLast(value)) return { id, revision: header.revision, canceled, cancel_reason };
    }
  }
}
