/**
 * The table of all node options. Flags, environment variables, YAML keys, defaults, range checks, `kvorum config` and
 * the tables in docs/configuration.md are created from it.
 */
import { clientPortDefault, peerPortDefault } from '@kvorum/protocol';
import { integerOr } from './membership-kinds.js';
import { membershipOptions } from './membership-options.js';
import type { OptionName, ResolvedNodeOptions } from './node-options.js';
import {
  address,
  addressOr,
  boolean,
  fraction,
  integer,
  nameOr,
  nameText,
  oneOf,
  path,
  peerMap,
} from './option-kinds.js';
import type { OptionRow } from './option-row.js';
import { securityOptions } from './security-options.js';

const KIB = 1024;
const MIB = 1024 * KIB;
const GIB = 1024 * MIB;
const TIB = 1024 * GIB;

/** The largest node id. */
export const nodeIdMax = 65_535;
/** The most nodes that can create a cluster together. */
export const votersMax = 9;

export type OptionTable = { readonly [Name in OptionName]: OptionRow<ResolvedNodeOptions[Name]> };

export const optionTable: OptionTable = {
  nodeId: {
    group: 'Identity',
    kind: integerOr(1, nodeIdMax, 'auto', 0),
    default: 0,
    defaultWords: 'auto',
    description:
      "the node's id, unique in the cluster. With auto, the first node is 1, and the cluster numbers the others. You cannot change it later",
  },
  clusterName: {
    group: 'Identity',
    kind: nameText(64),
    default: 'kvorum',
    description: 'name of the cluster, the same on all its nodes',
  },
  zone: {
    group: 'Identity',
    kind: nameOr(64, 'none'),
    default: undefined,
    description: 'where the node runs, such as a data center; clients can prefer nodes of their own zone',
  },
  dataDir: {
    group: 'Storage',
    kind: path(),
    default: './kvorum-data',
    description: 'directory for the data of this node; created if missing, used by one process at a time',
  },
  storage: {
    group: 'Storage',
    kind: oneOf(['disk', 'memory']),
    default: 'disk',
    description: 'where the data is kept: on disk, or only in memory until the process ends',
  },
  peers: {
    group: 'Network',
    kind: peerMap(votersMax, nodeIdMax),
    default: new Map(),
    defaultWords: 'this node alone',
    description:
      'fixed list of all nodes of the cluster, with their peer addresses; the same on every node; cannot be combined with the option join',
  },
  peerAddress: {
    group: 'Network',
    kind: address(0),
    default: { host: '127.0.0.1', port: peerPortDefault },
    defaultWords: `the node's address in the option peers, else 127.0.0.1:${peerPortDefault}`,
    description: 'address on which this node accepts connections from other nodes',
  },
  clientAddress: {
    group: 'Network',
    kind: addressOr(0, 'off'),
    default: { host: '127.0.0.1', port: clientPortDefault },
    description: 'address on which this node accepts connections from clients; with "off", it accepts no clients',
  },
  advertiseClientAddress: {
    group: 'Network',
    kind: addressOr(1, 'auto'),
    default: undefined,
    defaultWords: 'clientAddress',
    description: 'client address that this node advertises to clients and other nodes',
  },
  ...membershipOptions,
  ...securityOptions,
  demoRoutes: {
    group: 'Network',
    kind: boolean(),
    default: false,
    description:
      'also serve /Set/{key}/{value}, /Get, /Delete, /isLeader and /Health; only for trying kvorum, because a GET request can write',
  },
  tracing: {
    group: 'Network',
    kind: boolean(),
    default: false,
    description:
      'create OpenTelemetry spans for requests; they are exported only if you load an OpenTelemetry SDK into the process, for example with NODE_OPTIONS',
  },
  heartbeatMs: {
    group: 'Timing',
    kind: integer(10, 10_000, 'ms'),
    default: 100,
    description: 'how often a leader sends heartbeats',
  },
  electionTimeoutMs: {
    group: 'Timing',
    kind: integer(30, 100_000, 'ms'),
    default: 700,
    description:
      'how long a follower waits for the leader before it starts an election (randomized, up to twice as long); must be at least 3 × heartbeatMs',
  },
  linearizableReads: {
    group: 'Timing',
    kind: oneOf(['readIndex', 'lease']),
    default: 'readIndex',
    description:
      'how the leader makes sure that reads are up to date. readIndex: it asks a majority of the voters. lease: it uses a leader lease, which is faster, but needs clocks that run at the same rate, within clockDriftBound',
  },
  clockDriftBound: {
    group: 'Timing',
    kind: fraction(0.001, 0.5),
    default: 0.05,
    description:
      'how much faster or slower the clock of a node may run (0.05 is 5%). Used only with a leader lease (linearizableReads); with more drift, reads can return stale data',
  },
  requestTimeoutMs: {
    group: 'Timing',
    kind: integer(100, 60_000, 'ms'),
    default: 5000,
    description: 'time limit of a request',
  },
  connectTimeoutMs: {
    group: 'Timing',
    kind: integer(10, 60_000, 'ms'),
    default: 1000,
    description: 'time limit for connecting to another node',
  },
  drainTimeoutMs: {
    group: 'Timing',
    kind: integer(0, 600_000, 'ms'),
    default: 5000,
    description: 'how long a stopping node waits for open requests to finish',
  },
  walSegmentBytes: {
    group: 'Storage',
    kind: integer(4 * KIB, GIB, 'bytes'),
    default: 16 * MIB,
    description: 'size of one file of the write-ahead log',
  },
  logRetainBytes: {
    group: 'Storage',
    kind: integer(4 * KIB, 64 * GIB, 'bytes'),
    default: 64 * MIB,
    description:
      'how much of the Raft log a node keeps for slow followers, per shard (Raft group); a follower that is further behind gets a snapshot',
  },
  logRetainBytesNode: {
    group: 'Storage',
    kind: integer(4 * KIB, TIB, 'bytes'),
    default: 256 * MIB,
    description:
      'how much of the Raft log a node keeps for slow followers, for all shards (Raft groups) together; must not be less than logRetainBytes, the limit for each shard',
  },
  logWindowBytes: {
    group: 'Storage',
    kind: integer(0, 16 * GIB, 'bytes'),
    default: 16 * MIB,
    description: 'memory for caching the newest Raft log entries, per shard (Raft group)',
  },
  ringBytes: {
    group: 'Storage',
    kind: integer(4 * MIB, 16 * GIB, 'bytes'),
    default: 64 * MIB,
    description:
      'size of the memory buffer for recent writes, per shard (Raft group). Writes wait while it is full of data that is in the write-ahead log, but not yet in the database file',
  },
  diskReserveBytes: {
    group: 'Storage',
    kind: integer(0, TIB, 'bytes'),
    default: 256 * MIB,
    description:
      'disk space to keep free; if the leader or too many voters have less free space, writes fail with NO_SPACE, but deletes work',
  },
  maxInflightMessages: {
    group: 'Limits',
    kind: integer(1, 1024, 'count'),
    default: 8,
    description: 'how many log messages the leader sends to a follower without waiting for answers',
  },
  maxInflightBytes: {
    group: 'Limits',
    kind: integer(64 * KIB, GIB, 'bytes'),
    default: 8 * MIB,
    description: 'how much log data the leader sends to a follower without waiting for answers',
  },
  peerQueueBytes: {
    group: 'Limits',
    kind: integer(4 * MIB, 4 * GIB, 'bytes'),
    default: 64 * MIB,
    description: 'size of the queue of messages to one other node; if the queue is full, messages are dropped',
  },
  requestQueueBytes: {
    group: 'Limits',
    kind: integer(2 * MIB, 4 * GIB, 'bytes'),
    default: 64 * MIB,
    description: 'maximum total size of waiting requests; further requests are refused with TOO_MANY_REQUESTS',
  },
  requestQueueCount: {
    group: 'Limits',
    kind: integer(1, 1_000_000, 'count'),
    default: 20_000,
    description: 'maximum number of waiting requests; further requests are refused with TOO_MANY_REQUESTS',
  },
  maxConnections: {
    group: 'Limits',
    kind: integer(1, 1_000_000, 'count'),
    default: 10_000,
    description: 'maximum number of client connections; further connections are closed at once',
  },
  snapshotBytesPerSecond: {
    group: 'Limits',
    kind: integer(0, 64 * GIB, 'bytesPerSecond'),
    // Sending takes the leader's event loop 4 ms per MB: an eighth of its time at this rate. For the effect on puts,
    // see bench/snapshot.mjs.
    default: 32 * MIB,
    description:
      'maximum rate at which a node sends snapshots (copies of all data); 0 means no limit. Keep it above 4 MiB per second, or large snapshots time out',
  },
};

/** The names of all options, in table order. */
export const optionNames: readonly OptionName[] = Object.keys(optionTable).filter(isOptionName);

/** True if there is an option with this name. */
export function isOptionName(name: string): name is OptionName {
  return Object.hasOwn(optionTable, name);
}

/** The option's value in the form that people write. */
export function showOption(options: ResolvedNodeOptions, name: OptionName): string {
  return showAs(optionTable, options, name);
}

/** The option's default in words. */
export function showDefault(name: OptionName): string {
  return optionTable[name].defaultWords ?? showDefaultAs(optionTable, name);
}

function showDefaultAs<Name extends OptionName>(table: OptionTable, name: Name): string {
  return table[name].kind.show(table[name].default);
}

// Generic, so that TypeScript knows that row and value match.
function showAs<Name extends OptionName>(table: OptionTable, options: ResolvedNodeOptions, name: Name): string {
  return table[name].kind.show(options[name]);
}

/** The command line flag of an option: `heartbeatMs` → `--heartbeat-ms`. */
export function flagOf(name: OptionName): string {
  return `--${kebab(name)}`;
}

/** The environment variable of an option: `heartbeatMs` → `KVORUM_HEARTBEAT_MS`. */
export function envOf(name: OptionName): string {
  return `KVORUM_${kebab(name).replaceAll('-', '_').toUpperCase()}`;
}

function kebab(name: string): string {
  return name.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
}
