/** The nodes of the cluster as this one knows them: from the directory, their connections and the registry. */
import { EMPTY_CONF_STATE } from '@kvorum/core/raft/snapshot.js';
import type { NodeDirectory } from '../membership/node-directory.js';
import type { NodeRow } from '../registry/registry.js';
import type { RegistryStore } from '../registry/registry-store.js';
import { formatAddress } from '../options/address.js';
import type { ResolvedNodeOptions } from '../options/node-options.js';
import type { MemberStatus } from '../service/kv-service.js';
import { memberKind } from '../shard/configuration/membership.js';
import type { PeerTransport } from '../transport/peer-transport.js';
import type { NodeData } from './node-data.js';
import { version } from './version.js';

export interface NodePeersDeps {
  readonly data: Pick<NodeData, 'nodeId' | 'peerAddress'>;
  readonly options: Pick<ResolvedNodeOptions, 'advertiseClientAddress' | 'zone'>;
  readonly directory: Pick<NodeDirectory, 'lookup' | 'peers'>;
  readonly registry: Pick<RegistryStore, 'local'>;
  readonly ports: {
    readonly clientAddress?: string;
    readonly transport?: Pick<PeerTransport, 'introductionOf' | 'isConnected' | 'obstacleTo' | 'roundTripMs'>;
  };
}

export class NodePeers {
  readonly #deps: NodePeersDeps;

  constructor(deps: NodePeersDeps) {
    this.#deps = deps;
  }

  /** What this node says about itself. The client address is empty if clients cannot connect. */
  get self(): Pick<NodeRow, 'peerAddress' | 'clientAddress' | 'zone' | 'version'> {
    const { data, options, ports } = this.#deps;
    const { advertiseClientAddress: advertised, zone = '' } = options;
    const clientAddress = advertised === undefined ? (ports.clientAddress ?? '') : formatAddress(advertised);
    return { peerAddress: data.peerAddress, clientAddress, zone, version };
  }

  /** All nodes by ascending id, with their roles in a shard if its leader and members are given. */
  members(leader?: number, confState = EMPTY_CONF_STATE): readonly MemberStatus[] {
    const { data, directory, ports, registry } = this.#deps;
    const { transport } = ports;
    const addresses = directory.peers();
    const { nodes: rows } = registry.local();
    const nodeIds = [...addresses.keys(), data.nodeId].sort((a, b) => a - b);
    return nodeIds.map((nodeId) => {
      const isSelf = nodeId === data.nodeId;
      const address = addresses.get(nodeId);
      // A node that has connected knows better than its row.
      const introduction = transport?.introductionOf(nodeId);
      const said = isSelf ? this.self : (introduction ?? rows.get(nodeId));
      return {
        nodeId,
        peerAddress: isSelf ? data.peerAddress : address === undefined ? '' : formatAddress(address),
        clientAddress: introduction?.clientAddress ?? (said?.clientAddress || undefined),
        zone: said?.zone ?? '',
        version: said?.version ?? '',
        membership: memberKind(confState, nodeId),
        isSelf,
        isConnected: isSelf || transport?.isConnected(nodeId) === true,
        obstacle: isSelf ? undefined : transport?.obstacleTo(nodeId),
        isLeader: nodeId === leader,
      };
    });
  }

  /** To each other node; undefined until it is measured, and for a node of 0.7.0. */
  roundTripsMs(): ReadonlyMap<number, number | undefined> {
    const { directory, ports } = this.#deps;
    return new Map([...directory.peers().keys()].map((nodeId) => [nodeId, ports.transport?.roundTripMs(nodeId)]));
  }

  /** The nodes as rows, for a cluster without a registry. The incarnation is empty until a node has connected. */
  rows(): readonly NodeRow[] {
    return this.members().map(({ nodeId, peerAddress, clientAddress = '', zone, version: runs }) => {
      const known = this.#deps.directory.lookup(nodeId) ?? '';
      const incarnation = known === 'unknownNode' || known === 'removed' ? '' : known;
      return { nodeId, incarnation, peerAddress, clientAddress, zone, version: runs, state: 'active' };
    });
  }
}
