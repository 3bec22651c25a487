/** An attacker who can send forged packets to any node, and the time that member lists take to recover afterwards. */
import type { AliveMessage, GossipAddress, PacketMessage } from '@kvorum/core/swim/message.js';
import type { Random } from '@kvorum/server/internal/env/env.js';
import { integerIn, pick, stream } from '../world/chance.js';
import type { GossipNode } from './gossip-node.js';
import { MEMBERLIST_VERSIONS } from '@kvorum/core/swim/versions.js';
import { FIRST_INCARNATION, META_BYTES, type GossipWorld } from './gossip-world.js';

const HIGHEST = 2 ** 32 - 1;
/** An address without a node. */
const NOWHERE: GossipAddress = { host: '192.0.2.1', port: 7946 };
const META_OF_OURS = Uint8Array.of(1, 66, 66);
const META_OF_OTHERS = Uint8Array.of(2, 66, 66);
/** After this time, wrong lists count as permanent. */
const HEAL_MS_MAX = 600_000;

type Lie = (random: Random, victim: GossipNode) => readonly PacketMessage[];

/** Each kind of lie. */
export const lies: Readonly<Record<string, Lie>> = {
  'dead, at any incarnation': (random, { name }) => [{ ...accusation(random, name), type: 'dead' }],
  'suspect, at any incarnation': (random, { name }) => [{ ...accusation(random, name), type: 'suspect' }],
  'alive with other metadata': (random, { address, name }) => [
    life(name, incarnationIn(random), address, META_OF_OURS),
  ],
  'alive elsewhere': (random, { name }) => [life(name, incarnationIn(random), NOWHERE, META_OF_OURS)],
  'left, and alive elsewhere': (random, { name }) => {
    const incarnation = incarnationIn(random);
    return [{ type: 'dead', node: name, incarnation, from: name }, life(name, incarnation, NOWHERE, META_OF_OURS)];
  },
  'a member that does not exist': (random) => [life(`ghost-${random.uint32()}`, HIGHEST, NOWHERE, META_OF_OURS)],
  'a member of another cluster': (random, { address }) => [
    life(`alien-${random.uint32()}`, 5, address, META_OF_OTHERS),
  ],
};

/** Sends `count` lies of these kinds, one per 10 ms. */
export function lie(world: GossipWorld, seed: number, kinds: readonly Lie[], count: number): void {
  const random = stream(seed, 'gossip lies');
  for (let sent = 0; sent < count; sent += 1) {
    const messages = pick(random, kinds)(random, pick(random, world.nodes));
    // One packet each, because a node handles the messages of one packet in its own order.
    for (const message of messages) world.forge(pick(random, world.nodes), NOWHERE, [message]);
    world.run(10);
  }
}

/** Milliseconds until every list has exactly the real nodes, alive and correct; undefined if this never happens. */
export function healingMs(world: GossipWorld): number | undefined {
  const startedMs = world.nowMs;
  while (world.nowMs - startedMs < HEAL_MS_MAX) {
    if (wrongEntries(world).length === 0) return world.nowMs - startedMs;
    world.run(1_000);
  }
  return undefined;
}

/** Describes the wrong entries in the lists of all nodes. */
export function wrongEntries({ nodes }: GossipWorld): string[] {
  const truth = new Map(nodes.map((node) => [node.name, node]));
  return nodes.flatMap(({ name, swim }) => {
    const living = swim.members().filter(({ state }) => state === 'alive' || state === 'suspect');
    const wrong = living.filter(({ address, meta, node, state }) => {
      const real = truth.get(node);
      return state !== 'alive' || real?.address.host !== address.host || meta.length !== META_BYTES;
    });
    const missing = nodes.length - living.length + wrong.length;
    return [
      ...wrong.map(({ node, state }) => `${name}: ${node} is ${state}`),
      ...(missing > 0 ? [`${name}: ${missing} missing`] : []),
    ];
  });
}

function incarnationIn(random: Random): number {
  return pick(random, [FIRST_INCARNATION, FIRST_INCARNATION + integerIn(random, 0, 70_000), HIGHEST, 1]);
}

function accusation(
  random: Random,
  node: string,
): { readonly node: string; readonly incarnation: number; readonly from: string } {
  return { node, incarnation: incarnationIn(random), from: `node-${integerIn(random, 0, 9)}` };
}

function life(node: string, incarnation: number, address: GossipAddress, meta: Uint8Array): AliveMessage {
  return { type: 'alive', node, incarnation, address, meta, versions: MEMBERLIST_VERSIONS };
}
