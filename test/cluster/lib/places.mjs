/** The flags of `kvorum serve` for a place, which has a `host` and `ports` for clients, peers and gossip. */

/** Joins the cluster of the node at this place. */
export function joinFlags({ host, ports }) {
  return ['--join', `${host}:${ports.gossip}`];
}

/** Uses this place. Nodes that know each other from the start have no gossip. */
export function addressFlags({ host, ports }, { gossips }) {
  const flags = ['--client-address', `${host}:${ports.client}`, '--peer-address', `${host}:${ports.peer}`];
  return gossips ? [...flags, '--gossip-address', `${host}:${ports.gossip}`] : flags;
}
