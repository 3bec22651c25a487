// Requests the whole list from any member, as members sometimes do.
import { createRealEnv } from '../../../packages/server/dist/env/real-env.js';
import { silentLog } from '../../../packages/server/dist/env/silent-log.js';
import { GossipStreams } from '../../../packages/server/dist/transport/gossip/gossip-streams.js';
import { KeyRing } from '../../../packages/server/dist/transport/gossip/key-ring.js';
import { GossipRefusals } from '../../../packages/server/dist/transport/gossip/refusals.js';
import { Seal } from '../../../packages/server/dist/transport/gossip/seal.js';

const QUESTION = { type: 'pushPull', isJoin: false, members: [], userState: new Uint8Array(0) };

/** All members, by name, with their state (alive, suspect, dead or left) and incarnation. */
export async function membersAt(port, { keys = [], label = '' }) {
  const { clock, network, random } = createRealEnv({ log: silentLog });
  const seal = new Seal({ random, keyRing: new KeyRing(keys) }, { label, verifyIncoming: true, verifyOutgoing: true });
  const refusals = new GossipRefusals({ clock, log: silentLog });
  const streams = new GossipStreams({ clock, network, seal, refusals, answer: () => undefined });
  const { members } = await streams.ask({ host: '127.0.0.1', port }, QUESTION, 10_000);
  return new Map(members.map((member) => [member.node, member]));
}
