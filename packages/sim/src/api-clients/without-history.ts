/** Makes this version's client act like those of earlier versions, which know nothing of history ids. */
import type { Connections } from '@kvorum/client';
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';

/** Connections that send no history id, and remove it from lists of servers and from sessions. */
export function withoutHistory(connections: Connections): Connections {
  return {
    open(address) {
      const channel = connections.open(address);
      return {
        async unary(path, request, options) {
          const answer = await channel.unary(path, request, { ...options, historyId: 0 });
          if (path === kvMethods.getServers.path) return withoutId(kvMethods.getServers.response, answer);
          return path === kvMethods.openSession.path ? withoutId(kvMethods.openSession.response, answer) : answer;
        },
        stream: (path, request, options) => channel.stream(path, request, { ...options, historyId: 0 }),
        close: () => channel.close(),
      };
    },
  };
}

function withoutId<Answer>(
  codec: { decode(bytes: Uint8Array): Answer; encode(answer: NoInfer<Answer>): Uint8Array },
  bytes: Uint8Array,
): Uint8Array {
  return codec.encode({ ...codec.decode(bytes), historyId: 0 });
}
