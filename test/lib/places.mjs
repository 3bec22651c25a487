/**
 * A place has a `host`, `ports` for clients, peers and gossip, and the `prefix` that runs a program there. These are
 * the flags of `kvorum serve` for places.
 */
import { freePorts } from '../../packages/server/dist/testing/free-ports.js';

export const LOOPBACK = '127.0.0.1';

export async function loopbackPlaces(count) {
  const ports = await freePorts(count * 3);
  return Array.from({ length: count }, (_, at) => {
    const [client, peer, gossip] = ports.slice(at * 3);
    return { host: LOOPBACK, prefix: [], ports: { client, peer, gossip } };
  });
}

/** The value of `--peers` for nodes with ids from 1. */
export function peersOf(places) {
  return places.map(({ host, ports }, at) => `${at + 1}=${host}:${ports.peer}`).join();
}

/** Joins the cluster of the node at this place. */
export function joinFlags({ host, ports }) {
  return ['--join', `${host}:${ports.gossip}`];
}

/** Uses this place. Nodes that know each other from the start have no gossip. */
export function addressFlags({ host, ports }, { gossips }) {
  const flags = ['--client-address', `${host}:${ports.client}`, '--peer-address', `${host}:${ports.peer}`];
  return gossips ? [...flags, '--gossip-address', `${host}:${ports.gossip}`] : flags;
}
