/**
 * Connects to a bucket through the proxy that Node.js was told to use, if any. Node.js reads the variables for each
 * request. This file adds what its agents lack: they cannot end a tunnel that is being opened, and do not say whether
 * they have used a proxy.
 */
import type { AgentOptions, ClientRequest } from 'node:http';
import https, { type RequestOptions } from 'node:https';
import type { Duplex } from 'node:stream';
import { nodeHttp } from './node-http.js';

/** The variables that name the proxies. Undefined without `NODE_USE_ENV_PROXY=1` or `--use-env-proxy`. */
export function proxyVariables(protocol = 'https:'): NodeJS.ProcessEnv | undefined {
  // A program can replace the global agent with any object.
  const agent: object = (protocol === 'https:' ? https : nodeHttp).globalAgent;
  return (agent as { readonly options?: AgentOptions }).options?.proxyEnv;
}

export interface OpenedRequest {
  readonly sent: ClientRequest;
  /** The address of the proxy that it goes through, without user and password. */
  readonly proxy: string | undefined;
  /** Ends the request and its connection. Unlike `sent.destroy`, it also does so while the proxy has not answered. */
  readonly end: (error?: Error) => void;
}

/** Starts a request on a connection of its own. */
export function openRequest(url: string, options: RequestOptions): OpenedRequest {
  const { protocol } = new URL(url);
  const { Agent, request } = protocol === 'https:' ? https : nodeHttp;
  const proxyEnv = proxyVariables(protocol);
  const agent = new Agent({ proxyEnv });
  const connect = agent.createConnection.bind(agent);
  let socket: Duplex | null | undefined;
  agent.createConnection = (...args) => (socket = connect(...args));
  const sent = request(url, { ...options, agent });
  // For a proxy, the path of HTTP becomes a whole address, and the socket of HTTPS counts only once the tunnel is open.
  const isDirect = sent.path.startsWith('/') && Object.values(agent.sockets).flat().length > 0;
  const name = protocol.replace(':', '_proxy');
  const proxy = isDirect ? undefined : URL.parse(proxyEnv?.[name] || proxyEnv?.[name.toUpperCase()] || '')?.origin;
  const end = (error?: Error): void => {
    sent.destroy(error);
    if (sent.socket === null) socket?.destroy(error);
  };
  return { sent, proxy, end };
}
