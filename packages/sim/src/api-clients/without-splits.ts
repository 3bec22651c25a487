/** Makes this version's client ask as those of earlier versions do. Servers then keep its first map of shards valid. */
import type { Connections } from '@kvorum/client';
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';

const { getShards, openSession, closeSession } = kvMethods;
const noSlots = { firstSlot: 0, endSlot: 0 };

export function withoutSplits(connections: Connections): Connections {
  return {
    open(address, tokenFor) {
      const channel = connections.open(address, tokenFor);
      const unary = channel.unary.bind(channel);
      channel.unary = (path, request, options) => unary(path, olderRequest(path, request), options);
      return channel;
    },
  };
}

function olderRequest(path: string, bytes: Uint8Array): Uint8Array {
  if (path === getShards.path)
    return getShards.request.encode({ ...getShards.request.decode(bytes), followsSplits: false });
  if (path === openSession.path)
    return openSession.request.encode({ ...openSession.request.decode(bytes), ...noSlots });
  if (path === closeSession.path)
    return closeSession.request.encode({ ...closeSession.request.decode(bytes), ...noSlots });
  return bytes;
}
