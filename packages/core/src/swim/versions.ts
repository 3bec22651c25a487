/**
 * Compatibility of members: each has to use protocol versions that the others support, for gossip and for the
 * application.
 */
import type { ProtocolVersions } from './message.js';

/** The protocol versions of this engine, without an application protocol. */
export const MEMBERLIST_VERSIONS: ProtocolVersions = {
  protocolMin: 1,
  protocolMax: 5,
  protocolCurrent: 2,
  delegateMin: 0,
  delegateMax: 0,
  delegateCurrent: 0,
};

/**
 * The versions that serf's agents announce for their own layer. They refuse members with others, and programs without
 * such a layer refuse theirs.
 */
export const SERF_VERSIONS: ProtocolVersions = {
  ...MEMBERLIST_VERSIONS,
  delegateMin: 2,
  delegateMax: 5,
  delegateCurrent: 4,
};

/** From this version on, members answer pings on streams. */
export const STREAM_PING_PROTOCOL = 3;

/** These texts are the same on both sides. */
const SAME_VERSION = 'run the same version of the program on all nodes';
const KINDS_DIFFER =
  'one node uses the gossip protocol "serf", and the other uses "memberlist": gossipProtocol must be the same on all nodes';

/**
 * Why two living members are incompatible; undefined if they are compatible. memberlist compares all members of two
 * lists with each other, which would let two invented members prevent every join.
 */
export function versionsRefusal(own: ProtocolVersions, other: ProtocolVersions): string | undefined {
  if (other.protocolMin < 1 || other.protocolMin > other.protocolMax)
    return `invalid protocol versions; ${SAME_VERSION}`;
  const protocol = {
    min: Math.max(own.protocolMin, other.protocolMin),
    max: Math.min(own.protocolMax, other.protocolMax),
  };
  const delegate = {
    min: Math.max(own.delegateMin, other.delegateMin),
    max: Math.min(own.delegateMax, other.delegateMax),
  };
  for (const { protocolCurrent, delegateCurrent } of [own, other]) {
    if (protocolCurrent < protocol.min || protocolCurrent > protocol.max)
      return `one node uses version ${protocolCurrent} of the gossip protocol, which the other does not support; ${SAME_VERSION}`;
    if (delegateCurrent < delegate.min || delegateCurrent > delegate.max) {
      if ((own.delegateMax === 0) !== (other.delegateMax === 0)) return KINDS_DIFFER;
      return `one node uses version ${delegateCurrent} of the application protocol, which the other does not support; ${SAME_VERSION}`;
    }
  }
  return undefined;
}
