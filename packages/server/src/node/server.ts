/** A running node, for programs that embed it. */
import type { Duration } from '@kvorum/client/internal/base/quantity.js';
import { assert } from '@kvorum/core/base/assert.js';
import type { RecoverOptions } from '../recovery/recover-keyspace.js';
import type { KeyspaceRecovery } from '../recovery/recovery-plan.js';
import type { LoadedKeyspace, RestoreOptions } from '../recovery/restore-keyspace.js';
import type { ClusterService } from '../membership/cluster-service.js';
import type { RunningNode } from './running-node.js';
import { stopNode } from './shutdown.js';
import type { Audit } from '../service/audit/audit.js';
import { DEFAULT_KEYSPACE, type Execute } from '../service/execute.js';
import type { Admission } from '../service/gate/admission.js';
import { createKv } from '../service/kv-facade.js';
import type {
  DeleteResult,
  GetResult,
  KvService,
  Listing,
  ListOptions,
  NodeInfo,
  NodeStatus,
  PutResult,
  ReadOptions,
  WriteOptions,
} from '../service/kv-service.js';

/** `prefix` and `from` may be text. */
export interface NodeListOptions extends Omit<ListOptions, 'prefix' | 'from'> {
  /** Only keys that begin with this. */
  readonly prefix?: string | Uint8Array | undefined;
  /** The key to begin at. */
  readonly from?: string | Uint8Array | undefined;
}

export type RestoreKeyspaceOptions = RestoreOptions;

/** A running node, with the results of its own service. `KvorumNode` wraps it in the methods of a client. */
export interface Server {
  get(key: string | Uint8Array, options?: ReadOptions): Promise<GetResult>;
  put(key: string | Uint8Array, value: string | Uint8Array, options?: WriteOptions): Promise<PutResult>;
  delete(key: string | Uint8Array, options?: WriteOptions): Promise<DeleteResult>;
  list(options?: NodeListOptions): Promise<Listing>;
  /** Everything the service offers, on bytes. */
  readonly kv: KvService;
  /** The same for another keyspace, on whichever nodes it is. Its calls fail if it does not exist. */
  keyspace(name: string): KvService;
  /**
   * Loads a keyspace that is `restoring`, or does not exist, from a backup. Resolves when this node has the data. The
   * keyspace serves once the cluster has copied it to its other nodes.
   */
  restoreKeyspace(
    name: string,
    backup: AsyncIterable<Uint8Array>,
    options?: RestoreKeyspaceOptions,
  ): Promise<LoadedKeyspace>;
  /**
   * The shards of a keyspace that have lost their majority. With options, it begins their recovery, which is over when
   * no shard is left in the result of a later call.
   */
  recoverKeyspace(name: string, options?: RecoverOptions): Promise<KeyspaceRecovery>;
  /** The cluster's members and health, and changes of them. */
  readonly cluster: ClusterService;
  /** What this node knows of itself, its replicas and the members. Asks no other node. */
  status(): NodeStatus;
  /**
   * Changes when the cluster is restored, recovered or emptied, and when the keyspace is dropped and created again. 0
   * until this node knows it.
   */
  historyId(keyspace?: string): number;
  /** The node's metrics as Prometheus text. */
  metricsText(): Promise<string>;
  /**
   * Resolves once a linearizable read succeeds; rejects with a `KvorumError` after `timeoutMs` (default: the request
   * timeout, or five election timeouts if that is longer, up to a minute).
   */
  ready(timeoutMs?: Duration): Promise<void>;
  /** Finishes running requests, flushes, and closes everything. Idempotent. */
  close(): Promise<void>;
  /** Resolves after `close()`; rejects with a `NodeFailedError` if the node stopped by itself. */
  readonly closed: Promise<void>;
  /** `host:port` as bound; undefined without a client port. */
  readonly clientAddress: string | undefined;
  /** `host:port` as bound; undefined for a single node. */
  readonly peerAddress: string | undefined;
}

/** The `execute` of a node from `startServer`; it is not part of the public type. */
export function executeOf(node: Server): Execute {
  assert(node instanceof LocalNode, 'the node was not made by startServer');
  return node.execute;
}

export function gateOf(node: Server): Admission {
  assert(node instanceof LocalNode, 'the node was not made by startServer');
  return node.gate;
}

export function auditOf(node: Server): Audit {
  assert(node instanceof LocalNode, 'the node was not made by startServer');
  return node.audit;
}

/** What the routes for operators use, such as `/readyz`. */
export function infoOf(node: Server): NodeInfo {
  assert(node instanceof LocalNode, 'the node was not made by startServer');
  return node.info;
}

/** Accepts text where the service needs bytes, and hides the parts of the node. */
export class LocalNode implements Server {
  readonly execute: Execute;
  readonly gate: Admission;
  readonly audit: Audit;
  readonly info: NodeInfo;
  readonly kv: KvService;
  readonly cluster: ClusterService;
  readonly closed: Promise<void>;
  readonly clientAddress: string | undefined;
  readonly peerAddress: string | undefined;
  readonly #node: RunningNode;
  #closing: Promise<void> | undefined;

  constructor(node: RunningNode) {
    this.#node = node;
    this.execute = node.execute;
    this.gate = node.gate;
    this.audit = node.audit;
    this.info = node.info;
    this.kv = { ...createKv(node.execute), backup: (options) => node.backups.open(options ?? {}, 'local') };
    this.cluster = node.cluster;
    this.closed = node.lifecycle.closed;
    this.clientAddress = node.ports.clientAddress;
    this.peerAddress = node.ports.peerAddress;
  }

  get(key: string | Uint8Array, options?: ReadOptions): Promise<GetResult> {
    return this.kv.get(toBytes(key), options);
  }

  put(key: string | Uint8Array, value: string | Uint8Array, options?: WriteOptions): Promise<PutResult> {
    return this.kv.put(toBytes(key), toBytes(value), options);
  }

  delete(key: string | Uint8Array, options?: WriteOptions): Promise<DeleteResult> {
    return this.kv.delete(toBytes(key), options);
  }

  list(options?: NodeListOptions): Promise<Listing> {
    return this.kv.list(toListOptions(options));
  }

  keyspace(name: string): KvService {
    const keyspace = name === '' ? DEFAULT_KEYSPACE : name;
    return { ...createKv(this.execute, name), backup: (options) => this.kv.backup({ ...options, keyspace }) };
  }

  restoreKeyspace(
    name: string,
    backup: AsyncIterable<Uint8Array>,
    options: RestoreKeyspaceOptions = {},
  ): Promise<LoadedKeyspace> {
    return this.#node.backups.restore(name, backup, options);
  }

  recoverKeyspace(name: string, options?: RecoverOptions): Promise<KeyspaceRecovery> {
    return this.#node.backups.recover(name, options);
  }

  status(): NodeStatus {
    return this.#node.info.status();
  }

  historyId(keyspace = DEFAULT_KEYSPACE): number {
    if (keyspace === DEFAULT_KEYSPACE) return this.#node.info.historyId();
    return this.#node.membership.registry.local().placement.keyspaces.get(keyspace)?.id ?? 0;
  }

  ready(timeoutMs?: Duration): Promise<void> {
    return this.#node.info.ready(timeoutMs);
  }

  metricsText(): Promise<string> {
    return this.#node.info.metricsText();
  }

  close(): Promise<void> {
    this.#closing ??= stopNode(this.#node);
    return this.#closing;
  }
}

const utf8 = new TextEncoder();

function toBytes(text: string | Uint8Array): Uint8Array {
  return typeof text === 'string' ? utf8.encode(text) : text;
}

function toListOptions(options: NodeListOptions | undefined): ListOptions | undefined {
  if (options === undefined || options === null) return options;
  const { prefix, from, ...rest } = options;
  return {
    ...rest,
    ...(prefix === undefined ? {} : { prefix: toBytes(prefix) }),
    ...(from === undefined ? {} : { from: toBytes(from) }),
  };
}
