/** Options for how a node finds its cluster, and how the cluster manages its members. */
import { gossipPortDefault } from '@kvorum/protocol';
import type { ResolvedNodeOptions } from './node-options.js';
import { integerOr, joinTargets, oneOfNumbers, secretKeys } from './membership-kinds.js';
import { addressOr, boolean, integer, nameOr, oneOf } from './option-kinds.js';
import type { OptionRow } from './option-row.js';
import { wantedVotersAllowed } from './voters.js';

/** Places to look for a cluster. */
const JOIN_TARGETS_MAX = 32;
/** Limit of `bootstrapExpect`. */
const EXPECTED_NODES_MAX = 9;
/** Limit of gossip keys. */
const GOSSIP_KEYS_MAX = 8;

type MembershipOptionName =
  | 'join'
  | 'bootstrap'
  | 'bootstrapExpect'
  | 'voters'
  | 'role'
  | 'deadNodeGraceMs'
  | 'leaveOnStop'
  | 'advertisePeerAddress'
  | 'gossipAddress'
  | 'advertiseGossipAddress'
  | 'gossipKeys'
  | 'gossipLabel'
  | 'gossipPreset'
  | 'gossipProtocol';

export const membershipOptions: {
  readonly [Name in MembershipOptionName]: OptionRow<ResolvedNodeOptions[Name]>;
} = {
  join: {
    group: 'Membership',
    kind: joinTargets(JOIN_TARGETS_MAX),
    default: [],
    defaultWords: 'none',
    description: `gossip addresses of nodes of the cluster to join; the address of one running node is enough; the default port is ${gossipPortDefault}`,
  },
  bootstrap: {
    group: 'Membership',
    kind: boolean(),
    default: false,
    description:
      'create a new cluster with this node, which other nodes can join; ignored if the data directory already belongs to a cluster',
  },
  bootstrapExpect: {
    group: 'Membership',
    kind: integerOr(1, EXPECTED_NODES_MAX, 'off', undefined),
    default: undefined,
    description:
      'number of nodes to wait for before creating a new cluster. Set it to the number of nodes that you start. If you start twice this number or more, two clusters can form. Needs the option join',
  },
  voters: {
    group: 'Membership',
    kind: oneOfNumbers(wantedVotersAllowed),
    default: 3,
    description:
      'number of voters in a new cluster; any other nodes are learners, which copy the data, serve requests, and replace voters that fail',
  },
  role: {
    group: 'Membership',
    kind: oneOf(['voter', 'learner']),
    default: 'voter',
    description:
      'role of a joining node. voter: the cluster can make it a voter when one is needed. learner: it copies the data and serves requests, but votes only after kvorum promote',
  },
  deadNodeGraceMs: {
    group: 'Membership',
    kind: integer(1000, 604_800_000, 'ms'),
    default: 600_000,
    description: 'how long a voter may be down before a learner takes its place; it then becomes a learner itself',
  },
  leaveOnStop: {
    group: 'Membership',
    kind: boolean(),
    default: false,
    description:
      'on SIGTERM or Ctrl-C, leave the cluster for good; if no other node can take over its vote, the node stops but stays a member',
  },
  advertisePeerAddress: {
    group: 'Membership',
    kind: addressOr(1, 'auto'),
    default: undefined,
    defaultWords: 'peerAddress',
    description: 'address that other nodes use for this node; needed if peerAddress is 0.0.0.0 or [::]',
  },
  gossipAddress: {
    group: 'Membership',
    kind: addressOr(0, 'off'),
    default: undefined,
    defaultWords: `port ${gossipPortDefault} on the host of peerAddress if the node joins or bootstraps a cluster, otherwise off`,
    description:
      'address on which this node accepts gossip, over UDP and TCP; nodes use gossip to find each other and detect failures',
  },
  advertiseGossipAddress: {
    group: 'Membership',
    kind: addressOr(1, 'auto'),
    default: undefined,
    defaultWords: 'gossipAddress',
    description: 'address to which other nodes send gossip for this node; needed if gossipAddress is 0.0.0.0 or [::]',
  },
  gossipKeys: {
    group: 'Membership',
    kind: secretKeys(GOSSIP_KEYS_MAX),
    default: [],
    defaultWords: 'none: no encryption',
    description:
      'keys for the encryption of gossip: the first key encrypts, and all keys can decrypt; there is no flag for the keys, and they are never logged',
  },
  gossipLabel: {
    group: 'Membership',
    kind: nameOr(64, 'none'),
    default: undefined,
    description:
      'ignore all gossip without this label, such as that of other clusters on the network; must be the same on all nodes',
  },
  gossipPreset: {
    group: 'Membership',
    kind: oneOf(['lan', 'wan', 'local']),
    default: 'lan',
    description: 'how fast gossip finds failures: lan for one network, wan for several regions, local for one machine',
  },
  gossipProtocol: {
    group: 'Membership',
    kind: oneOf(['serf', 'memberlist']),
    default: 'serf',
    description:
      'format of gossip; matters only if other programs join the gossip: "serf" for Serf agents, "memberlist" for programs built on memberlist. Must be the same on all nodes',
  },
};
