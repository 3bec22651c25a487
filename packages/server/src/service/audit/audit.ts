/**
 * Logs who did what, on the node where a request arrives. Operations on keys get their lines around `execute`; the
 * interfaces give all other requests an `AuditedRequest`. While the audit is off, only large deletes are looked at.
 */
import { Buffer } from 'node:buffer';
import type { KeyRange } from '@kvorum/core/kv/read-types.js';
import { hasOperation, type Transaction } from '@kvorum/core/kv/transaction.js';
import { keyAfter, prefixEnd } from '@kvorum/protocol';
import type { Clock, Log } from '../../env/env.js';
import type { ResolvedNodeOptions } from '../../options/node-options.js';
import { type Caller, namesOf } from '../../rights/caller.js';
import type { Rights } from '../../rights/rights.js';
import { type Call, DEFAULT_KEYSPACE, type Execute, type Origin } from '../execute.js';
import type { Authorizer } from '../authorizer.js';
import type { ListOptions, TxnResult } from '../kv-service.js';
import type { PagedList } from '../list-pages.js';
import { type Operation, overlap } from '../operation.js';
import type { KeysRequest } from '../operations/get-page.js';
import { rangeOf } from '../operations/list-operations.js';
import { operations } from '../operations/operations.js';
import { LOCAL_OWNER, ownerName } from '../owner.js';
import { AuditLog } from './audit-log.js';
import { AuditedRequest, type AuditRow, type RequestLevel } from './audited-request.js';
import { type Line, membersOf, newLine, type Sender, setFailure, shownBytes, shownRange, shownText } from './line.js';
import { isRangeDelete, isWrite, type NotedTxn, noteTxn, setSteps, stepsOf } from './txn-steps.js';

/** A delete of a prefix or a range is logged from this size on, even while the audit is off. */
export const LARGE_DELETE_KEYS = 100;

const ranks = { off: 0, always: 1, admin: 1, writes: 2, all: 3, never: 4 } as const;

export interface AuditDeps {
  readonly clock: Clock;
  readonly log: Log;
  /** Without the audit. */
  readonly execute: Execute;
  readonly rights: { local(): Rights };
  readonly authorizer: Pick<Authorizer, 'grantedKeys'>;
  readonly addressOf: (connection: object) => string;
}

type AnyOperation = Operation<unknown, unknown>;

interface KeyResult {
  readonly revision: number;
  readonly count?: number;
}

interface KnownSender extends Sender {
  readonly caller: Caller;
  readonly rights: Rights;
  /** How its last line about a key began. */
  head?: { readonly operation: string; readonly keyspace: string; readonly bytes: Uint8Array };
}

/** One per node. */
export class Audit {
  readonly log: AuditLog;
  readonly #deps: AuditDeps;
  readonly #rank: number;
  readonly #prefixes: readonly KeyRange[];
  /** By connection. */
  readonly #senders = new WeakMap<object, KnownSender>();
  readonly #local: KnownSender;

  constructor(deps: AuditDeps, { audit, auditPrefixes }: Pick<ResolvedNodeOptions, 'audit' | 'auditPrefixes'>) {
    this.log = new AuditLog(deps);
    this.#deps = deps;
    const rights = deps.rights.local();
    const user = ownerName(rights, LOCAL_OWNER.id);
    this.#local = { user, token: undefined, address: undefined, api: 'embedded', caller: 'local', rights };
    this.#rank = ranks[audit];
    this.#prefixes = auditPrefixes.map((text) => Buffer.from(text)).map((start) => ({ start, end: prefixEnd(start) }));
  }

  get isOn(): boolean {
    return this.#rank > ranks.off;
  }

  /** Whether the lines may show only some keys. */
  get isNarrowed(): boolean {
    return this.#prefixes.length > 0;
  }

  get rights(): Rights {
    return this.#deps.rights.local();
  }

  wants(level: RequestLevel): boolean {
    return ranks[level] <= this.#rank;
  }

  /** Undefined if such requests get no line. */
  begin(row: AuditRow, connection: object): AuditedRequest | undefined {
    return row.level === 'always' || this.wants(row.level) ? new AuditedRequest(this, row, connection) : undefined;
  }

  /** Adds no step between an operation and its caller. */
  readonly execute: Execute = (operation, request, call) => {
    const running = this.#deps.execute(operation, request, call);
    const row = operation as AnyOperation;
    if (call.isForDelete === true)
      this.#followDeletePrefix(request as ListOptions, call, running as Promise<PagedList>);
    else if (this.#rank >= ranks.writes || row.txnOf !== undefined) this.#follow(row, request, call, running);
    return running;
  };

  /** For the program that embeds the node. Settles like `dropping`. */
  async followDrop(keyspace: string, dropping: Promise<void>): Promise<void> {
    const line = newLine(this.#local, 'dropKeyspace', shownText(String(keyspace)));
    try {
      await dropping;
    } catch (error) {
      setFailure(line, error, true);
      throw error;
    } finally {
      const isWanted = this.wants('admin');
      if (line.outcome !== 'failed') this.log.writeLarge(line, Number.POSITIVE_INFINITY, isWanted);
      else if (isWanted) this.log.write(line);
    }
  }

  senderOf(caller: Caller, origin: Omit<Origin, 'audited'> | undefined, rights = this.rights): KnownSender {
    if (caller === 'local' || origin === undefined) return this.#local;
    const { api, connection } = origin;
    const last = this.#senders.get(connection);
    if (last?.caller === caller && last.rights === rights && last.api === api) return last;
    const { user, token } = namesOf(rights, caller);
    const address = last?.address ?? this.#deps.addressOf(connection);
    const sender = { user, token, address, api, caller, rights };
    this.#senders.set(connection, sender);
    return sender;
  }

  /** Whether it is the name of a user or a role. */
  isKnownName(name: string): boolean {
    const { users, roles } = this.rights;
    return users.has(name) || roles.has(name);
  }

  #follow(operation: AnyOperation, request: unknown, call: Call, running: Promise<unknown>): void {
    const audited = call.origin?.audited;
    if (audited?.row.hasItems === true) audited.isCovered = true;
    // Only the parts of a backup name a slot.
    if (operation.isAudited === false || call.slot !== undefined) return;
    try {
      const txn = operation.txnOf?.(request);
      if (txn === undefined) this.#followSingle(operation, request, call, running);
      else this.#followTxn(txn, call, running as Promise<TxnResult>);
    } catch (error) {
      // An untyped program can pass anything as a request. `execute` has refused it.
      if (call.caller === 'local') return;
      // The operation runs already, so its caller must get its result.
      const cause = error instanceof Error ? error.stack : String(error);
      this.#deps.log.error('bug in kvorum, please report it: a request has no audit line', { cause });
    }
  }

  #followSingle(operation: AnyOperation, request: unknown, call: Call, running: Promise<unknown>): void {
    const isChange = operation.access !== 'read';
    if (!this.#takes(isChange, call)) return;
    const key = operation.onlyKey?.(request);
    if (key !== undefined) return this.#followKey(operation, key, call, running as Promise<KeyResult>);
    if (operation.name === operations.getPage.name) {
      for (const [at, each] of (request as KeysRequest).keys.entries())
        this.#followKey(operations.get, each, call, running as Promise<KeyResult>, at);
      return;
    }
    const [range] = operation.ranges(request);
    if (range !== undefined && !this.#overlaps(range)) return;
    const line = this.#newLine(operation.name, call);
    if (range !== undefined) Object.assign(line, shownRange(range));
    else if (operation.leases !== undefined) line.lease = operation.leases(request).join();
    running.then(
      (result) => {
        const { revision, deleted, id } = (result ?? {}) as { revision?: number; deleted?: number; id?: bigint };
        line.revision = revision || undefined;
        if (deleted !== undefined) line.deleted = deleted;
        if (id !== undefined) line.lease = String(id);
        this.log.write(line);
      },
      (error: unknown) => {
        setFailure(line, error, isChange);
        this.log.write(line);
      },
    );
  }

  /**
   * Plain puts and gets. Their lines are joined from parts, because `JSON.stringify` would double their cost.
   * @param at its position in a page, which may end before it
   */
  #followKey(
    { name, access }: Pick<AnyOperation, 'name' | 'access'>,
    stored: Uint8Array,
    call: Call,
    running: Promise<KeyResult>,
    at = 0,
  ): void {
    if (this.isNarrowed && !this.#overlaps({ start: stored, end: keyAfter(stored) })) return;
    const key = shownBytes(stored);
    const { keyspace } = call;
    const sender = this.#senderOfLine(call);
    if (sender.head?.operation !== name || sender.head.keyspace !== keyspace) {
      const fields = membersOf({ ...newLine(sender, name, shownKeyspace(keyspace)), outcome: undefined });
      sender.head = { operation: name, keyspace, bytes: Buffer.from(`,${fields},"key":"`) };
    }
    const { bytes } = sender.head;
    running.then(
      ({ revision, count = 1 }) => {
        if (at < count) this.log.writeKey(bytes, key, revision);
      },
      (error: unknown) => {
        const line = { ...newLine(sender, name, shownKeyspace(keyspace)), key };
        setFailure(line, error, access !== 'read');
        this.log.write(line);
      },
    );
  }

  #followTxn(txn: Transaction, call: Call, running: Promise<TxnResult>): void {
    const mayBeLarge = hasOperation(txn, isRangeDelete);
    if (this.#rank < ranks.writes && !mayBeLarge) return;
    const isChange = hasOperation(txn, isWrite);
    // A transaction without writes is the whole request, not a step of a write.
    const isTaken = this.#takes(isChange, call, call.origin?.audited?.row.level === 'writes');
    let isWanted = isTaken && !this.isNarrowed;
    const noted = noteTxn(txn, (isWriteStep, range) => {
      const isShown = isTaken && this.wants(isWriteStep ? 'writes' : 'all') && this.#overlaps(range);
      isWanted ||= isShown;
      return isShown;
    });
    if (!isWanted && !mayBeLarge) return;
    const line = this.#newLine('txn', call);
    running.then(
      (result) => this.#endTxn(line, noted, isWanted, result),
      (error: unknown) => {
        setFailure(line, error, isChange);
        this.#endTxn(line, noted, isWanted, undefined);
      },
    );
  }

  #endTxn(line: Line, noted: NotedTxn, isWanted: boolean, result: TxnResult | undefined): void {
    const all = stepsOf(noted, result);
    const ranges = all.filter((each) => each.isRangeDelete);
    const keys = ranges.reduce((sum, { step }) => sum + (step.deleted ?? 0), 0);
    const isLarge = keys >= LARGE_DELETE_KEYS || (line.outcome === 'unknown' && ranges.length > 0);
    if (!isLarge && !isWanted) return;
    const steps = all.filter((each) => each.isWanted || isLarge);
    const isOneStep = noted.compares.length + noted.failure.length === 0 && noted.success.length === 1;
    // etcd's DeleteRange, among others, runs as a transaction.
    if (isOneStep && steps.length === 1) Object.assign(line, steps[0]?.step);
    else {
      if (result !== undefined) line.branch = result.succeeded ? 'success' : 'failure';
      setSteps(line, steps);
    }
    line.revision = result?.revision || undefined;
    if (result !== undefined && keys > 0) line.before = result.revision - 1;
    if (isLarge) this.log.writeLarge(line, keys, isWanted);
    else this.log.write(line);
  }

  /** The client deletes the keys of this list one by one, so the position of the list shows all of them. */
  #followDeletePrefix({ prefix }: ListOptions, call: Call, listing: Promise<PagedList>): void {
    const range = rangeOf({ prefix });
    const isWanted = this.#takes(true, call) && this.#overlaps(range);
    const line = Object.assign(this.#newLine('deletePrefix', call), shownRange(range));
    const { keyspace, caller, historyId } = call;
    const write = (count: number | undefined): void => {
      line.count = count;
      if (count === undefined || count >= LARGE_DELETE_KEYS) this.log.writeLarge(line, count ?? 0, isWanted);
      else if (isWanted) this.log.write(line);
    };
    listing.then(
      ({ revision, cursor }) => {
        // Asked only now, because the list has waited for the newest rights.
        const writable = this.#deps.authorizer.grantedKeys(caller, 'write', keyspace, range);
        line.outcome = ({ all: 'started', some: 'unknown', none: 'failed' } as const)[writable];
        if (writable !== 'all') line.error = 'PERMISSION_DENIED';
        if (writable === 'none') {
          if (isWanted) this.log.write(line);
          return;
        }
        line.before = cursor ?? revision;
        const keys = cursor === undefined ? { prefix, revision } : { prefix, cursor };
        // The list does not wait for the count. If that fails, the delete may be large.
        this.#deps.execute(operations.count, keys, { keyspace, caller, historyId, timeoutMs: undefined }).then(
          ({ count }) => write(count),
          () => write(undefined),
        );
      },
      (error: unknown) => {
        setFailure(line, error, false);
        if (isWanted) this.log.write(line);
      },
    );
  }

  /**
   * Whether an operation gets a line, if its keys are wanted. Reads that are steps of a write or of an earlier read get
   * none. Otherwise it stands for its request.
   */
  #takes(isChange: boolean, { origin }: Call, isWhole = false): boolean {
    const audited = origin?.audited;
    const isWanted = this.wants(isChange ? 'writes' : 'all');
    if (audited === undefined || audited.row.hasItems === true) return isWanted;
    if (!isChange && !isWhole && (audited.row.level !== 'all' || audited.hasLine)) return false;
    audited.isCovered ||= !audited.isAdmin;
    return isWanted;
  }

  #overlaps(range: KeyRange): boolean {
    return !this.isNarrowed || this.#prefixes.some((own) => overlap(own, range));
  }

  #newLine(operation: string, call: Call): Line {
    return newLine(this.#senderOfLine(call), operation, shownKeyspace(call.keyspace));
  }

  #senderOfLine({ caller, origin }: Call): KnownSender {
    if (origin?.audited !== undefined) origin.audited.hasLine = true;
    return this.senderOf(caller, origin);
  }
}

function shownKeyspace(name: string): string {
  return name === '' ? DEFAULT_KEYSPACE : shownText(name);
}
