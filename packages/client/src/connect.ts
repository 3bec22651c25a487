/** The entry point for programs on Node.js. */
import { type ClientOptions, resolveClientOptions } from './base/options.js';
import { parseTarget } from './base/target.js';
import { tlsOf } from './base/tls.js';
import { Client } from './client.js';
import { createNodeDeps } from './node/node-deps.js';

/**
 * Connects to a cluster. One reachable server is enough to find the others. Without a target, it connects to a node on
 * this machine at the default port.
 * Rejects with a {@link ClientError}: INVALID_ARGUMENT for a wrong target or option, KEYSPACE_NOT_FOUND,
 * UNAUTHENTICATED for wrong or missing credentials, or UNAVAILABLE if no server answers within `connectTimeoutMs`.
 * @example
 * const kv = await connect('kvorum://10.0.0.1,10.0.0.2:2379');
 * await kv.set('greeting', 'hello');
 * console.log((await kv.get('greeting'))?.text());
 * await kv.close();
 */
export async function connect(target?: string | readonly string[], options: ClientOptions = {}): Promise<Client> {
  const client = openClient(target, options);
  try {
    await client.servers({ timeoutMs: resolveClientOptions(options).connectTimeoutMs });
    return client;
  } catch (error) {
    await client.close();
    throw error;
  }
}

/**
 * Creates a client without waiting for a server; the first calls wait instead. Throws INVALID_ARGUMENT for an invalid
 * target or option.
 */
export function openClient(target?: string | readonly string[], options: ClientOptions = {}): Client {
  const resolved = resolveClientOptions(options);
  const parsed = parseTarget(target);
  const { addresses: seeds } = parsed;
  return new Client(createNodeDeps({ ...resolved, seeds, tls: tlsOf(parsed, resolved.tls) }), seeds, resolved);
}
