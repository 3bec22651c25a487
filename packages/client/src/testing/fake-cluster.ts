/** Scripted servers without sockets: the script decides how each call ends. */
import { grpcStatus, KvorumError } from '@kvorum/protocol';
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';
import { ServerRole } from '@kvorum/protocol/kvorum/v1/servers.js';
import type { AttemptOptions, Channel, ChannelError, ClientDeps, Connections, Scheduled } from '../base/deps.js';
import { ModelStore } from './model-store.js';
import { VirtualClock } from './virtual-clock.js';

/**
 * `ok`; `notSent`: the connection failed before sending; `lost`: the request was lost; `answerLost`: it was carried
 * out, but the connection broke; `late`: as `lost`, but it is carried out 50 ms later; `silent`: nothing happens until
 * the attempt times out; an error: the server's answer.
 */
export type Fate = 'ok' | 'notSent' | 'lost' | 'answerLost' | 'late' | 'silent' | KvorumError;

export interface FakeCall {
  readonly address: string;
  /** The name of the method, such as `Get` or `Batch`. */
  readonly method: string;
  readonly path: string;
  readonly request: Uint8Array;
  readonly timeoutMs: number | undefined;
}

class Failed extends Error implements ChannelError {
  readonly code: number;
  readonly delivery: ChannelError['delivery'];
  readonly details: Uint8Array | undefined;

  constructor(code: number, message: string, delivery: ChannelError['delivery'], details?: Uint8Array) {
    super(message);
    this.code = code;
    this.delivery = delivery;
    this.details = details;
  }
}

const LATE_MS = 50;
const UNAVAILABLE = 14;
const DEADLINE_EXCEEDED = 4;

export class FakeCluster implements Connections {
  readonly clock = new VirtualClock();
  readonly store = new ModelStore();
  readonly calls: FakeCall[] = [];
  readonly opened: string[] = [];
  readonly closed: string[] = [];
  /** An empty address stands for a server that the others have not met yet. */
  addresses: readonly string[];
  leader: string | undefined;
  zones: Readonly<Record<string, string>> = {};
  term = 1;
  clusterId = 1n;
  featureLevel = 8;
  /** The servers that say in the answer to a single get that they are busy. */
  busy: readonly string[] = [];
  /** The history of each server; 0 for none. It refuses calls for another. */
  historyOf: (address: string) => number = () => 0;
  /** The role of a server that does not lead. */
  roleOf: (address: string) => number = () => ServerRole.FOLLOWER;
  /** Of an answer. */
  latencyMs = 1;
  /** The same for each server, asked once for each call. */
  latencyOf: (address: string) => number = () => this.latencyMs;
  /** How each call ends. */
  fate: (call: FakeCall) => Fate = () => 'ok';
  /** The time limits of silent calls, by address. */
  readonly #silent = new Map<string, Scheduled[]>();

  constructor(addresses: readonly string[], leader = addresses[0]) {
    this.addresses = addresses;
    this.leader = leader;
  }

  /** For a client whose random numbers are always 0.5. */
  get deps(): ClientDeps {
    return { clock: this.clock, random: { next: () => 0.5 }, connections: this };
  }

  /** Reads until the client has met and measured the followers, and forgets the calls so far. */
  async warmUp(client: { get(key: string): Promise<unknown> }): Promise<void> {
    for (let read = 0; read < 2 * this.addresses.length; read += 1) await this.clock.until(client.get('k'));
    this.calls.length = 0;
  }

  /** Calls of these methods as `address method`. */
  seen(...methods: string[]): string[] {
    return this.calls.filter(({ method }) => methods.includes(method)).map((call) => `${call.address} ${call.method}`);
  }

  open(address: string): Channel {
    this.opened.push(address);
    return {
      unary: (path, request, options) => this.#call(address, path, request, options),
      stream: (_path, request, options) => this.#stream(address, request, options),
      close: () => {
        this.closed.push(address);
        for (const timer of this.#silent.get(address) ?? []) timer.cancel();
        return Promise.resolve();
      },
    };
  }

  /** Only StreamBatch is served. Each of its operations has its own fate, as a batch of one. */
  async *#stream(address: string, request: Uint8Array, options: AttemptOptions): AsyncGenerator<Uint8Array> {
    const { batch, streamBatch } = kvMethods;
    const running = batch.request.decode(request).operations.map(async (operation, at) => {
      const answer = await this.#call(address, batch.path, batch.request.encode({ operations: [operation] }), options);
      return { at, results: batch.response.decode(answer).results };
    });
    const open = new Map(running.entries());
    while (open.size > 0) {
      const { at, results } = await Promise.race(open.values());
      open.delete(at);
      yield streamBatch.response.encode({ results, indexes: [at] });
    }
  }

  #call(address: string, path: string, request: Uint8Array, options: AttemptOptions): Promise<Uint8Array> {
    const { timeoutMs, historyId = 0 } = options;
    const call = { address, method: path.split('/').at(-1) ?? '', path, request: request.slice(), timeoutMs };
    this.calls.push(call);
    const planned = this.fate(call);
    const isRefused = planned === 'ok' && historyId !== 0 && historyId !== this.historyOf(address);
    const fate = isRefused ? new KvorumError('HISTORY_CHANGED', 'another history') : planned;
    const latencyMs = this.latencyOf(address);
    return new Promise((resolve, reject) => {
      const end = (error: Error): unknown => this.clock.schedule(latencyMs, () => reject(error));
      if (fate === 'silent') {
        const late = (): void => reject(new Failed(DEADLINE_EXCEEDED, 'too late', 'unknown'));
        this.#silent.getOrInsert(address, []).push(this.clock.schedule(timeoutMs ?? 0, late));
      } else if (fate === 'notSent') end(new Failed(UNAVAILABLE, 'refused', 'not_sent'));
      else if (fate === 'lost') end(new Failed(UNAVAILABLE, 'lost', 'unknown'));
      else if (fate === 'late') {
        this.clock.schedule(LATE_MS, () => this.#execute(call));
        end(new Failed(UNAVAILABLE, 'lost', 'unknown'));
      } else {
        this.clock.schedule(latencyMs, () => {
          const answer = fate instanceof KvorumError ? fate : this.#execute(call);
          if (fate === 'answerLost') reject(new Failed(UNAVAILABLE, 'lost', 'unknown'));
          else if (answer instanceof KvorumError) reject(answered(answer));
          else resolve(answer);
        });
      }
    });
  }

  #execute({ address, path, request }: FakeCall): Uint8Array | KvorumError {
    try {
      if (path === kvMethods.getServers.path) return this.#servers(address);
      const answer = this.store.handle(path, request, this.historyOf(address), this.featureLevel);
      if (path !== kvMethods.get.path || !this.busy.includes(address)) return answer;
      return kvMethods.get.response.encode({ ...kvMethods.get.response.decode(answer), isBusy: true });
    } catch (error) {
      if (error instanceof KvorumError) return error;
      throw error;
    }
  }

  #servers(address: string): Uint8Array {
    const servers = this.addresses.map((rpcAddr, at) => {
      const isLeader = rpcAddr === this.leader;
      const role = isLeader ? ServerRole.LEADER : this.roleOf(rpcAddr);
      const [isConnected, zone] = [rpcAddr !== '', this.zones[rpcAddr] ?? ''];
      return { id: String(at + 1), rpcAddr, isLeader, role, isConnected, zone };
    });
    return kvMethods.getServers.response.encode({
      servers,
      clusterId: this.clusterId,
      term: this.term,
      featureLevel: this.featureLevel,
      historyId: this.historyOf(address),
    });
  }
}

function answered(error: KvorumError): Failed {
  const { code, message, details } = grpcStatus(error);
  return new Failed(code, message, 'answered', details);
}
