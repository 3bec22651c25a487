/** The entry point for programs on Node.js. */
import type { ClientDeps } from './base/deps.js';
import { invalidArgument } from './base/errors.js';
import { type ClientOptions, resolveClientOptions } from './base/options.js';
import { parseTarget } from './base/target.js';
import { tlsOf } from './base/tls.js';
import { Client } from './client.js';
import { createNodeDeps } from './node/node-deps.js';
import { requireNode } from './node/require-node.js';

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
  const client = createClient(target, options);
  try {
    await client.servers({ timeoutMs: resolveClientOptions(options).connectTimeoutMs });
    return client;
  } catch (error) {
    await client.close();
    throw error;
  }
}

/**
 * Returns a client at once. It connects at its first call, and does not keep the process alive before that. Throws
 * INVALID_ARGUMENT for a wrong target or option; the other errors of {@link connect} come from the calls.
 * @param deps your own clock, random numbers and connections, which must handle TLS themselves
 * @example
 * export const kv = createClient('10.0.0.1:2379');
 */
export function createClient(
  target?: string | readonly string[],
  options: ClientOptions = {},
  deps?: ClientDeps,
): Client {
  requireNode();
  const resolved = resolveClientOptions(options);
  const parsed = parseTarget(target);
  const { addresses: seeds } = parsed;
  const tls = tlsOf(parsed, resolved.tls);
  if (deps !== undefined && tls !== undefined) {
    throw invalidArgument('tls', 'createClient() cannot add TLS to your own connections; leave out its third argument');
  }
  return new Client(deps ?? createNodeDeps({ ...resolved, seeds, tls }), seeds, { ...resolved, tls });
}
