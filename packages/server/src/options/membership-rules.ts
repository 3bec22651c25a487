/**
 * Rules between options for membership: which exclude each other, which need each other, and which values depend on
 * others.
 */
import { gossipPortDefault } from '@kvorum/protocol';
import type { Address } from '../env/network.js';
import { formatAddress, isWildcard } from './address.js';
import type { OptionName, ResolvedNodeOptions } from './node-options.js';

/** A rule that the given options break. */
export interface BrokenRule {
  readonly option: OptionName;
  readonly allowed: string;
  /** What is wrong and what to do. */
  readonly message: string;
}

type Given = (name: OptionName) => boolean;

/**
 * Whether the node finds its cluster, or creates one that others can join; otherwise it creates a fixed one from
 * `peers`, or runs alone.
 */
export function growsByJoining(options: Pick<ResolvedNodeOptions, 'join' | 'bootstrap' | 'bootstrapExpect'>): boolean {
  return options.join.length > 0 || options.bootstrap || options.bootstrapExpect !== undefined;
}

/** The default gossip address. */
export function defaultGossipAddress(options: ResolvedNodeOptions): Address | undefined {
  return growsByJoining(options) ? gossipBeside(options) : undefined;
}

/** The usual gossip port at the peer address. */
export function gossipBeside({ peerAddress }: Pick<ResolvedNodeOptions, 'peerAddress'>): Address {
  return { host: peerAddress.host, port: gossipPortDefault };
}

/** Every broken rule. `options` include defaults; `isGiven` says which were given. */
export function brokenMembershipRules(options: ResolvedNodeOptions, isGiven: Given): readonly BrokenRule[] {
  const { join, bootstrap, bootstrapExpect, storage } = options;
  const broken: BrokenRule[] = [];
  const refuse = (isBroken: boolean, option: OptionName, allowed: string, message: string): void => {
    if (isBroken) broken.push({ option, allowed, message });
  };
  const grows = growsByJoining(options);
  const way = join.length > 0 ? 'join' : bootstrap ? 'bootstrap' : 'bootstrapExpect';
  refuse(
    grows && isGiven('peers'),
    'peers',
    `none with ${way}`,
    `options peers and ${way} cannot be combined: if the cluster has a fixed list of nodes, remove the option ${way}; otherwise remove the option peers`,
  );
  refuse(
    bootstrap && bootstrapExpect !== undefined,
    'bootstrap',
    'false with bootstrapExpect',
    'options bootstrap and bootstrapExpect cannot be combined: use bootstrap if one node creates the cluster, or bootstrapExpect if several nodes create it together',
  );
  refuse(
    bootstrap && join.length > 0,
    'bootstrap',
    'false with join',
    'options bootstrap and join cannot be combined: set the option bootstrap on the first node of a new cluster, and the option join on all others',
  );
  refuse(
    bootstrapExpect !== undefined && join.length === 0,
    'bootstrapExpect',
    'off without join',
    'option bootstrapExpect needs the option join, with the addresses of the other nodes',
  );
  refuse(
    bootstrapExpect !== undefined && bootstrapExpect > 1 && storage === 'memory',
    'bootstrapExpect',
    'off or 1 with storage memory',
    'option bootstrapExpect cannot be combined with storage memory: start the first node with the option bootstrap, and the others with the option join',
  );
  refuse(
    (join.length > 0 || bootstrapExpect !== undefined) && options.gossipAddress === undefined,
    'gossipAddress',
    `an address with ${way}`,
    `option gossipAddress is off, but the option ${way} needs gossip: remove gossipAddress, or set it to an address`,
  );
  refuse(
    options.role === 'learner' && (join.length === 0 || bootstrapExpect !== undefined),
    'role',
    `voter ${join.length === 0 ? 'without join' : 'with bootstrapExpect'}`,
    `a node with role learner cannot create a cluster: ${join.length === 0 ? 'set the option join' : 'remove the option bootstrapExpect'}`,
  );
  if (grows) {
    refuse(
      isUnreachable(options.peerAddress, options.advertisePeerAddress),
      'advertisePeerAddress',
      ...advertisedInPlaceOf(options, 'peerAddress', 'advertisePeerAddress'),
    );
  }
  refuse(
    isUnreachable(options.gossipAddress, options.advertiseGossipAddress),
    'advertiseGossipAddress',
    ...advertisedInPlaceOf(options, 'gossipAddress', 'advertiseGossipAddress'),
  );
  return broken;
}

/** Whether the address is a wildcard, with no advertised address for others to connect to. */
function isUnreachable(bound: Address | undefined, advertised: Address | undefined): boolean {
  return bound !== undefined && isWildcard(bound.host) && advertised === undefined;
}

/** What is allowed, and the message. */
function advertisedInPlaceOf(
  options: ResolvedNodeOptions,
  name: 'peerAddress' | 'gossipAddress',
  advertiseOption: OptionName,
): [allowed: string, message: string] {
  const bound = options[name];
  const allowed = 'host:port that other nodes can reach';
  const why = `because ${name} ${bound === undefined ? '' : formatAddress(bound)} is a wildcard address`;
  return [allowed, `option ${advertiseOption} is missing: set it to a ${allowed}, ${why}`];
}
