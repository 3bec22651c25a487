/** The gossip traffic of an idle cluster. */
import { pushPullIntervalMs } from '@kvorum/core/swim/scaling.js';
import { encodeStreamMessage } from '@kvorum/core/swim/wire/stream-message.js';
import type { GossipWorld } from './gossip-world.js';

export interface Traffic {
  /** Bytes of datagrams per node and second, without UDP headers, encryption and checksums. */
  readonly packetBytes: number;
  /** Bytes of lists per node and second, as measured. */
  readonly listBytes: number;
  /** The same, as calculated: two lists per node and push/pull interval. */
  readonly listBytesExpected: number;
}

/** Over one push/pull interval, after all members have started their own. */
export function measureTraffic(world: GossipWorld): Traffic {
  const size = world.nodes.length;
  const intervalMs = pushPullIntervalMs(world.timings, size);
  world.run(world.timings.pushPullIntervalMs);
  const [bytesBefore, listsBefore] = [sentBytes(world), world.listsSent];
  world.run(intervalMs);
  const perNodeSecond = 1000 / (size * intervalMs);
  const members = world.nodes[0]?.swim.members() ?? [];
  const list = encodeStreamMessage({ type: 'pushPull', isJoin: false, members, userState: new Uint8Array(0) }).length;
  return {
    packetBytes: (sentBytes(world) - bytesBefore) * perNodeSecond,
    listBytes: (world.listsSent - listsBefore) * list * perNodeSecond,
    listBytesExpected: (2 * list * 1000) / intervalMs,
  };
}

function sentBytes({ nodes }: GossipWorld): number {
  return nodes.reduce((sum, node) => sum + node.sentBytes, 0);
}
