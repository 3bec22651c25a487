/** A server on a real socket, with or without TLS, that only answers GetServers. */
import { createServer } from 'node:http';
import type { TestContext } from 'node:test';
import type { TlsOptions } from 'node:tls';
import { createRealClock, createRuntime, GrpcListener, GrpcServer, type Method, unary } from '@kvorum/grpc';
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';
import { ServerRole } from '@kvorum/protocol/kvorum/v1/servers.js';

export interface TlsServerOptions {
  readonly tls?: TlsOptions;
  /** Default 0: any free port. */
  readonly port?: number;
  /** The address that it advertises. Default: its real one. */
  readonly advertise?: (port: number) => string;
}

export interface TlsServer {
  readonly port: number;
  /** Also closes all connections. */
  close(): Promise<void>;
}

export async function startTlsServer(context: TestContext, options: TlsServerOptions = {}): Promise<TlsServer> {
  const { tls, advertise = (port) => `127.0.0.1:${port}` } = options;
  const runtime = createRuntime(createRealClock());
  const bound = { port: 0 };
  const { path, request, response } = kvMethods.getServers;
  const answer = unary(request, response, () => {
    const server = {
      id: '1',
      rpcAddr: advertise(bound.port),
      isLeader: true,
      role: ServerRole.LEADER,
      isConnected: true,
    };
    return response.decode(response.encode({ servers: [server], term: 1 }));
  });
  const server = new GrpcServer({ runtime, services: new Map<string, Method>([[path, answer]]) });
  const address = { port: options.port ?? 0, host: '127.0.0.1' };
  // Like a node, with HTTP/1.1 on the same port.
  const http = createServer((_request, response) => response.end());
  const listener = new GrpcListener({ runtime, server, http }, tls === undefined ? address : { ...address, tls });
  const close = async (): Promise<void> => {
    const closed = listener.close();
    http.closeAllConnections();
    await server.destroy();
    await closed;
    runtime.timers.close();
  };
  context.after(close);
  bound.port = (await listener.start()).port;
  return { port: bound.port, close };
}
