/** Makes this version's client act like those of earlier versions, which know nothing of history ids. */
import type { Connections } from '@kvorum/client';
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';

/** Connections that send no history id, and remove it from lists of servers. */
export function withoutHistory(connections: Connections): Connections {
  const { path: serversPath, response } = kvMethods.getServers;
  return {
    open(address) {
      const channel = connections.open(address);
      return {
        async unary(path, request, options) {
          const answer = await channel.unary(path, request, { ...options, historyId: 0 });
          return path === serversPath ? response.encode({ ...response.decode(answer), historyId: 0 }) : answer;
        },
        stream: (path, request, options) => channel.stream(path, request, { ...options, historyId: 0 }),
        close: () => channel.close(),
      };
    },
  };
}
