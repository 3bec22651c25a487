/**
 * One request to the client port. It gets a line of its own unless the operations that it runs have theirs.
 *
 * Keep-alives, probes, metrics, reflection, the dashboard's files, unknown routes and messages that cannot be decoded
 * get none. Nor do an embedding program's backups, compactions and calls of `cluster`, except `keyspaces.drop`.
 */
import type { Caller } from '../../rights/caller.js';
import type { Rights } from '../../rights/rights.js';
import type { Origin } from '../execute.js';
import type { Audit } from './audit.js';
import { type Line, newLine, setFailure, shownBytes, shownPath, shownText } from './line.js';

/** The lowest value of the option `audit` that logs a request. `always`: unless it fails; then as `admin`. */
export type RequestLevel = 'always' | 'admin' | 'writes' | 'all' | 'never';

/** What a route or a method is for the audit. */
export interface AuditRow {
  readonly operation: string;
  readonly level: RequestLevel;
  readonly api: Origin['api'];
  /** It carries independent operations, like a batch. */
  readonly hasItems?: boolean;
  /** It only finds servers or shards. Idle clients send it, too, so it gets a line only if it fails. */
  readonly isDiscovery?: boolean;
  /** Somebody may type a password or a token in the place of a name. */
  readonly isAboutRights?: boolean;
  readonly isSignIn?: boolean;
}

/** The fields of requests that say what is changed. None of them is meant for a value, a password or a token. */
const TARGET_FIELDS = [
  ...['name', 'user', 'role', 'roles', 'ability', 'access', 'permType', 'keyspace', 'ttl', 'revision'],
  ...['key', 'prefix', 'from', 'to'].flatMap((name) => [name, `${name}Base64`]),
  ...['rangeEnd', 'ID', 'targetID'],
];

export class AuditedRequest {
  readonly row: AuditRow;
  /** It needs no line of its own. */
  isCovered = false;
  /** An operation has a line, so further reads are its steps. */
  hasLine = false;
  /** The caller has the access that it needs. Until then, nothing has changed. Stays false if it needs none. */
  isAdmitted = false;
  keyspace: string | undefined;
  /** For a request that was refused before its keys were known. */
  path: string | undefined;
  readonly #audit: Audit;
  readonly #connection: object;
  #caller: Caller = 'anonymous';
  /** As they were when the caller was identified, because the request may end its own credential. */
  #rights: Rights | undefined;
  #target: Map<string, string> | undefined;

  constructor(audit: Audit, row: AuditRow, connection: object) {
    this.row = row;
    this.#audit = audit;
    this.#connection = connection;
  }

  get isAdmin(): boolean {
    return this.row.level === 'admin' || this.row.level === 'always';
  }

  identify(caller: Caller): void {
    this.#caller = caller;
    this.#rights = this.#audit.rights;
  }

  /** Notes what an administrator's request changes, from its unchecked fields. */
  note(fields: unknown, names: readonly string[] = TARGET_FIELDS): void {
    if (!this.isAdmin || typeof fields !== 'object' || fields === null) return;
    this.#target ??= new Map();
    for (const name of names) {
      const text = textOf(Reflect.get(fields, name));
      if (text !== undefined) this.#target.set(name, text);
    }
  }

  /** @param failure undefined if it succeeded */
  end(failure: unknown): void {
    if (this.isCovered || (this.row.isDiscovery === true && failure === undefined)) return;
    const { operation, level, api } = this.row;
    const sender = this.#audit.senderOf(this.#caller, { api, connection: this.#connection }, this.#rights);
    const line = newLine(sender, operation, this.keyspace && shownText(this.keyspace));
    if (failure !== undefined) setFailure(line, failure, level !== 'all' && this.isAdmitted);
    if (this.path !== undefined) line.path = shownPath(this.path);
    this.#setTarget(line);
    const isWanted = this.#audit.wants(level);
    if (level === 'always' && line.outcome !== 'failed')
      this.#audit.log.writeLarge(line, Number.POSITIVE_INFINITY, isWanted);
    // Of the requests that are open to all, only a sign-in that succeeds shows a right.
    else if (isWanted) this.#audit.log.write(line, this.isAdmitted || (failure === undefined && 'target' in line));
  }

  #setTarget(line: Line): void {
    const { isAboutRights, isSignIn } = this.row;
    // While rights are off, a sign-in succeeds with any name.
    const isChecked = isAboutRights !== true || (line.outcome === 'ok' && isSignIn !== true);
    const fields = [...(this.#target ?? [])].filter(([, text]) => isChecked || this.#audit.isKnownName(text));
    if (fields.length > 0) line.target = Object.fromEntries(fields);
  }
}

function textOf(value: unknown): string | undefined {
  if (value instanceof Uint8Array) return value.length === 0 ? undefined : shownBytes(value);
  if (Array.isArray(value)) return shownText(value.filter((item) => typeof item === 'string').join(','));
  return ['string', 'number', 'bigint'].includes(typeof value) ? shownText(String(value)) : undefined;
}
