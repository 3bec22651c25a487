/** Opens and closes the client of a command, and converts its errors. */
import { type Client, ClientError, type ClientOptions, connect } from '@kvorum/client';
import type { Terminal } from '../terminal.js';
import { explainFailure } from './client-failure.js';
import { clientOptionsOf } from './credentials.js';
import { type EndpointFlags, readEndpoints } from './endpoint.js';

export interface ConnectionFlags extends EndpointFlags {
  readonly timeout?: number;
  /** A valid name. Only commands for keys, leases and locks have it. */
  readonly keyspace?: string;
}

/** As the client's time limit for a call. */
const DEFAULT_TIMEOUT_MS = 10_000;
/** How long each endpoint may take in the first try, which is short so that a wrong address fails soon. */
const CONNECT_MS_PER_ENDPOINT = 1000;
/** The same with TLS, whose handshake is slow on a busy machine. */
const TLS_CONNECT_MS_PER_ENDPOINT = 3000;
/** More for a password, which may wait for its turn at the node. */
const SIGN_IN_MS = 6000;

/**
 * Runs the command with a connected client. It has no session: that would take two more requests for a single write.
 */
export async function withClient<T>(
  terminal: Terminal,
  flags: ConnectionFlags,
  run: (client: Client) => Promise<T>,
): Promise<T> {
  const client = await openClient(terminal, flags, { session: false });
  try {
    return await run(client);
  } catch (error) {
    throw explainFailure(error);
  } finally {
    await client.close();
  }
}

/** Opens a connected client. The caller closes it. Throws a CommandError. */
export async function openClient(terminal: Terminal, flags: ConnectionFlags, options: ClientOptions): Promise<Client> {
  const { timeout, keyspace } = flags;
  const endpoints = readEndpoints(flags, terminal.env);
  const tls = endpoints.find((endpoint) => endpoint.tls !== undefined)?.tls;
  const msPerEndpoint = tls === undefined ? CONNECT_MS_PER_ENDPOINT : TLS_CONNECT_MS_PER_ENDPOINT;
  const credentials = endpoints[0]?.credentials;
  const signInMs = credentials !== undefined && 'password' in credentials ? SIGN_IN_MS : 0;
  const firstMs = Math.min(timeout ?? Number.POSITIVE_INFINITY, msPerEndpoint * endpoints.length + signInMs);
  const open = (times: ClientOptions): Promise<Client> =>
    connect(
      endpoints.map(({ url }) => url),
      { ...times, timeoutMs: timeout, keyspace, ...(credentials && clientOptionsOf(credentials)), ...options, tls },
    );
  try {
    return await open({ connectTimeoutMs: firstMs }).catch((error: unknown) => {
      const isUnavailable = error instanceof ClientError && error.code === 'UNAVAILABLE' && error.tls === undefined;
      if (!isUnavailable || !(timeout === undefined ? isSilence(error) : timeout > firstMs)) throw error;
      const waitMs = timeout ?? DEFAULT_TIMEOUT_MS;
      return open({ connectTimeoutMs: waitMs, dialTimeoutMs: waitMs });
    });
  } catch (error) {
    throw explainFailure(error, endpoints);
  }
}

/** Nothing has refused the connection, so the node or this machine may only be busy. */
function isSilence({ message }: ClientError): boolean {
  return !message.includes('last error') || message.includes('timed out');
}
