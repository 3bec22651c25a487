/** Those who call a keyspace that splits, in one form: the real client, and the service of any node. */
import { type Client, ClientError, type Connections, type Kv } from '@kvorum/client';
import type { KvService } from '@kvorum/server/internal/service/kv-service.js';
import { newClient } from '../api-clients/client-host.js';
import { callsOfClient, callsOfNode, type MergedCalls } from '../keyspaces/merged-calls.js';
import type { NodeCalls } from '../rights/node-calls.js';
import type { SimCluster } from '../sim-cluster.js';
import { textOf } from '../words.js';
import { KEYSPACE } from './split-knobs.js';

export interface Calls extends MergedCalls {
  get(key: string): Promise<{ readonly modRevision: number } | undefined>;
  set(key: string, value: string, ttlMs?: number): Promise<{ readonly revision: number }>;
}

export interface Outcome {
  readonly code: string;
  /** Undefined if it has succeeded. */
  readonly problem: string | undefined;
}

/** Never rejects. */
export type Caller = (what: string, work: (calls: Calls) => Promise<void>) => Promise<Outcome>;

/** Most lists need a second request. */
const LIST_LIMIT = 12;

export function nodeCaller(calls: NodeCalls): Caller {
  return (what, work) => calls.call(what, ({ node }) => work(ofNode(node.keyspace(KEYSPACE))));
}

/** It connects with its first call. */
export function clientCaller(cluster: SimCluster, name: string, wrap?: (given: Connections) => Connections): Caller {
  const host = cluster.addClientHost(name);
  const nodes = cluster.machines.map((machine) => machine.name);
  let client: Client | undefined;
  return async (what, work) => {
    await new Promise<void>((resolve) => host.processor.input(resolve));
    client ??= newClient(host, nodes, wrap);
    cluster.log.add(name, `ask ${what}`);
    const outcome = await work(ofClient(client.keyspace(KEYSPACE))).then(
      () => ({ code: 'ok', problem: undefined }),
      (error: unknown) =>
        error instanceof ClientError
          ? { code: error.code, problem: `${what} of ${name}: ${error.message}` }
          : { code: 'BUG', problem: textOf(error) },
    );
    cluster.log.add(name, `told ${what}: ${outcome.code}`);
    return outcome;
  };
}

function ofNode(kv: KvService): Calls {
  return {
    ...callsOfNode(kv, LIST_LIMIT),
    get: async (key) => (await kv.get(Buffer.from(key))).kv,
    set: (key, value, ttlMs) => kv.put(Buffer.from(key), Buffer.from(value), { ttlMs }),
  };
}

function ofClient(kv: Kv): Calls {
  return { ...callsOfClient(kv), get: (key) => kv.get(key), set: (key, value, ttl) => kv.set(key, value, { ttl }) };
}
