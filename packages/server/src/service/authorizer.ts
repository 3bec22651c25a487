/**
 * The one place that decides whether a caller may do something. Rights are looked up in this node's copy, where the
 * request arrives. What no row allows is refused.
 */
import { compareBytes, EMPTY_BYTES } from '@kvorum/core/base/bytes.js';
import { type CommandCaller, NO_OWNER } from '@kvorum/core/kv/owners.js';
import type { KeyRange } from '@kvorum/core/kv/read-types.js';
import { KvorumError } from '@kvorum/protocol';
import type { Clock } from '../env/env.js';
import { type Caller, isEarly, userOf } from '../rights/caller.js';
import {
  abilityDenied,
  credentialsEnded,
  credentialsUnconfirmed,
  keysDenied,
  keyspaceDenied,
  leaseDenied,
  noCredentials,
} from '../rights/denials.js';
import { type GrantedRanges, type Permissions, permissionsOf } from '../rights/permissions.js';
import type { RightsStore } from '../rights/rights-store.js';
import { ANONYMOUS, type Rights, type User } from '../rights/rights.js';
import { definite } from '../shard/outcome.js';
import type { Access } from './access.js';
import type { Call } from './execute.js';
import { GuardedStreams } from './guarded-streams.js';
import type { Sender } from './load/sender.js';
import { type Operation, overlap } from './operation.js';
import { LOCAL_OWNER, type Owner, ownerName } from './owner.js';
import { failureError } from './public-errors.js';
import { checkTimeout } from './request-checks.js';
import type { RequestLimits } from './request-limits.js';

/** Memory of all requests that wait until the node knows the newest rights. */
export const WAITING_BYTES_MAX = 64 * 1024 * 1024;

/** Approximate memory of a waiting request besides its bytes. */
const WAITING_OVERHEAD_BYTES = 1024;

export interface AuthorizerDeps {
  readonly rights: Pick<RightsStore, 'local' | 'onChange' | 'keyspaceId' | 'isFresh' | 'whenFresh'>;
  readonly clock: Clock;
  readonly requestTimeoutMs: number;
  readonly limits: RequestLimits;
}

/** Runs a request that may run. With an owner, the request is already checked. */
export type Start = <Request, Result>(
  operation: Operation<Request, Result>,
  request: Request,
  call: Call,
  owner: Owner | undefined,
  sender?: Sender,
) => Promise<Result>;

/** What `execute` and the ports ask of an authorizer. */
export interface Checks
  extends Pick<
    Authorizer,
    'isOn' | 'isKnown' | 'admit' | 'refusal' | 'requireWriter' | 'ownerOf' | 'ownerName' | 'run'
  > {
  readonly streams: Pick<GuardedStreams, 'onChange'>;
}

/** Lets everybody do everything. Only where nothing is served that rights protect, or all callers are local. */
export const noChecks: Checks = {
  isOn: false,
  isKnown: true,
  admit: () => undefined,
  refusal: () => undefined,
  requireWriter: () => Promise.resolve(),
  ownerOf: () => undefined,
  ownerName: () => undefined,
  run: (operation, request, call, start) => start(operation, request, call, undefined),
  streams: { onChange: () => () => undefined },
};

interface KnownCaller {
  readonly rights: Rights;
  readonly caller: Caller;
  readonly user: User | undefined;
  readonly permissions: Permissions;
}

/** One per node. */
export class Authorizer {
  readonly streams: GuardedStreams;
  readonly #deps: AuthorizerDeps;
  /** The rights that `#byUser` is from. Its key undefined is for callers without credentials. */
  #rights: Rights | undefined;
  readonly #byUser = new Map<User | undefined, Permissions>();
  /** Users with the same roles share their permissions, which last until one of those roles changes. */
  readonly #byRoles = new Map<string, Permissions>();
  /** A connection's requests come in runs, and each is looked at twice. */
  #last: KnownCaller | undefined;
  #waitingBytes = 0;

  constructor(deps: AuthorizerDeps) {
    this.#deps = deps;
    this.streams = new GuardedStreams(deps);
  }

  get isOn(): boolean {
    return this.#deps.rights.local().isEnabled;
  }

  /** False on a new node that cannot tell yet whether rights are on. They count as on meanwhile. */
  get isKnown(): boolean {
    return this.#deps.rights.local().isKnown;
  }

  /**
   * The step before the handler of a route or method. Throws or rejects if it is refused, and returns a promise only if
   * it has to wait. Rows that need `read` or `write` pass with any right, because only `execute` knows their keys.
   * @param isChange it changes something without `execute`, so old rights are not good enough
   */
  admit(caller: Caller, access: Access, isChange: boolean): Promise<void> | undefined {
    const { rights, requestTimeoutMs } = this.#deps;
    const { isEnabled, isKnown } = rights.local();
    if (!isEnabled || access === 'open' || caller === 'local') return undefined;
    if (!isKnown || (isChange && !rights.isFresh()))
      return rights.whenFresh(requestTimeoutMs).then(() => this.require(caller, access));
    this.require(caller, access);
    return undefined;
  }

  /** Throws unless the caller has this access, as far as this node knows. */
  require(caller: Caller, access: Access): void {
    const refusal = this.refusal(caller, access);
    if (refusal !== undefined) throw refusal;
  }

  refusal(caller: Caller, access: Access): KvorumError | undefined {
    const rights = this.#deps.rights.local();
    if (!rights.isEnabled || access === 'open' || caller === 'local') return undefined;
    const known = this.#lookUp(rights, caller);
    return known === undefined ? credentialsEnded() : this.#refusalOf(known, access);
  }

  /** Which keys of the range the caller may read or write, as far as this node knows. */
  grantedKeys(caller: Caller, access: 'read' | 'write', keyspace: string, range: KeyRange): 'all' | 'some' | 'none' {
    const { rights } = this.#deps;
    if (!this.isOn || caller === 'local') return 'all';
    const permissions = this.#lookUp(rights.local(), caller)?.permissions;
    const granted = permissions?.keyspaces.get(rights.keyspaceId(keyspace) ?? -1)?.[access];
    if (permissions?.isRoot === true || granted?.covers(range) === true) return 'all';
    return granted?.ranges.some((own) => overlap(own, range)) === true ? 'some' : 'none';
  }

  /** Rejects if the caller may write no key of the range. It saves work before `execute`, which checks the exact keys. */
  async requireWriter(caller: Caller, keyspace: string, range: KeyRange): Promise<void> {
    const isRefused = (): boolean => this.grantedKeys(caller, 'write', keyspace, range) === 'none';
    if (!isRefused()) return;
    await this.admit(caller, 'write', true);
    if (isRefused()) throw keysDenied(userOf(this.#deps.rights.local(), caller), keyspace, 'write', range);
  }

  /** For whom the caller's connections and streams count. Undefined while rights are off. */
  ownerOf(caller: Caller): CommandCaller | undefined {
    const rights = this.#deps.rights.local();
    if (!rights.isEnabled) return undefined;
    if (caller === 'local') return LOCAL_OWNER;
    const known = this.#lookUp(rights, caller);
    return { id: known?.user?.id ?? NO_OWNER, isRoot: known?.permissions.isRoot === true };
  }

  ownerName(id: number | undefined): string | undefined {
    return id === undefined ? undefined : ownerName(this.#deps.rights.local(), id);
  }

  /** The step of `execute`. May throw. */
  run<Request, Result>(operation: Operation<Request, Result>, request: Request, call: Call, start: Start) {
    const { rights } = this.#deps;
    const now = rights.local();
    if (!now.isEnabled) return this.#start(operation, request, call, start, undefined);
    operation.check?.(request, this.#deps.limits);
    if (call.caller === 'local') return start(operation, request, call, now.isKnown ? LOCAL_OWNER : undefined);
    if (!now.isKnown || !(rights.isFresh() || operation.acceptsOldData?.(request) === true))
      return this.#runWhenFresh(operation, request, call, start);
    return this.#start(operation, request, call, start, this.#ownerOf(now, operation, request, call));
  }

  /** The owner of a request that another node has checked and forwarded. */
  forwardedOwner({ id, isRoot }: CommandCaller, keyspace: string | undefined): Owner {
    const { rights } = this.#deps;
    const granted: Owner['granted'] = (access, key) => {
      if (keyspace === undefined || !rights.isFresh())
        throw new KvorumError('UNAVAILABLE', 'it does not know the newest rights', { mayHaveHappened: false });
      const now = rights.local();
      const user = now.usersById.get(id);
      if (user === undefined && id !== NO_OWNER) return undefined;
      const ranges = this.#permissionsOf(now, user).keyspaces.get(rights.keyspaceId(keyspace) ?? -1);
      return ranges?.[access].rangeWith(key);
    };
    return { id, isRoot, granted };
  }

  /** Requests go on in the order of their arrival. They are copied, because callers reuse their bytes. */
  async #runWhenFresh<Request, Result>(
    operation: Operation<Request, Result>,
    request: Request,
    call: Call,
    start: Start,
  ): Promise<Result> {
    const { rights, clock, requestTimeoutMs } = this.#deps;
    const timeoutMs = checkTimeout(call.timeoutMs) ?? requestTimeoutMs;
    const untilMs = clock.nowMs() + timeoutMs;
    const size = { bytes: WAITING_OVERHEAD_BYTES };
    const copy = copyOf(request, size);
    this.#waitingBytes += size.bytes;
    try {
      if (this.#waitingBytes > WAITING_BYTES_MAX)
        throw failureError(definite('overloaded'), operation.access !== 'read');
      await rights.whenFresh(timeoutMs);
    } finally {
      this.#waitingBytes -= size.bytes;
    }
    const rest = { ...call, timeoutMs: Math.max(1, Math.floor(untilMs - clock.nowMs())) };
    return this.#start(operation, copy, rest, start, this.#ownerOf(rights.local(), operation, copy, rest));
  }

  #start<Request, Result>(
    operation: Operation<Request, Result>,
    request: Request,
    call: Call,
    start: Start,
    owner: GrantedCaller | undefined,
  ): Promise<Result> {
    const { streaming } = operation;
    if (streaming !== undefined && call.caller !== 'local') {
      const copy = copyOf(request, { bytes: 0 });
      const recheck = (now: Rights): Owner | undefined => this.#ownerOf(now, operation, copy, call);
      // A stream outlasts the grants that it began with.
      const lasting: Owner | undefined = owner && {
        id: owner.id,
        isRoot: owner.isRoot,
        keyspaceId: owner.keyspaceId,
        granted: (access, key) => (recheck(this.#deps.rights.local()) ?? owner).granted(access, key),
      };
      return start(operation, copy, call, lasting).then((stream) =>
        streaming.guarded(stream, this.streams.gate(recheck)),
      );
    }
    const result = start(operation, request, call, owner);
    if (owner?.ranges?.hasWriteOnly !== true) return result;
    return operation.forWriter?.(result, request, (key) => owner.granted('read', key) !== undefined) ?? result;
  }

  /** Throws unless the caller may send this checked request. Undefined while rights are off. */
  #ownerOf<Request>(
    rights: Rights,
    operation: Operation<Request, unknown>,
    request: Request,
    call: Call,
  ): GrantedCaller | undefined {
    const { caller } = call;
    if (!rights.isEnabled || caller === 'local') return undefined;
    const known = this.#lookUp(rights, caller);
    if (known === undefined) throw credentialsEnded();
    const { user, permissions } = known;
    const id = user?.id ?? NO_OWNER;
    if (permissions.isRoot) return new GrantedCaller(id, true, undefined, undefined);
    const { needs } = operation;
    const isAbility = needs === 'backup' || needs === 'operate';
    const refusal = this.#refusalOf(known, isAbility ? needs : 'user');
    if (refusal !== undefined) throw refusal;
    if (isAbility) return new GrantedCaller(id, false, undefined, undefined);
    const keyspace = call.keyspace || 'default';
    const keyspaceId = this.#deps.rights.keyspaceId(keyspace);
    const ranges = keyspaceId === undefined ? undefined : permissions.keyspaces.get(keyspaceId);
    const key = operation.onlyKey?.(request);
    if (key !== undefined && ranges?.[operation.access === 'read' ? 'read' : 'write'].rangeWith(key) !== undefined)
      return new GrantedCaller(id, false, ranges, keyspaceId);
    for (const range of operation.ranges(request)) {
      if (ranges?.[range.access].covers(range) === true) continue;
      const other = range.access === 'read' ? 'write' : 'read';
      const needsBoth =
        ranges?.[other].covers(range) === true ||
        [...operation.ranges(request)].some((each) => each.access === other && isSameRange(each, range));
      throw keysDenied(user, keyspace, range.access, range, needsBoth);
    }
    if (needs === 'writer' && (ranges?.write.ranges.length ?? 0) === 0) throw leaseDenied(user, keyspace);
    // Clients with an ability ask for the servers of a keyspace before they use it.
    if (
      ranges === undefined &&
      keyspace !== 'default' &&
      (operation.access !== 'read' || permissions.abilities.size === 0)
    )
      throw keyspaceDenied(user, keyspace);
    return new GrantedCaller(id, false, ranges, ranges && keyspaceId);
  }

  #refusalOf({ caller, user, permissions }: KnownCaller, access: Exclude<Access, 'open'>): KvorumError | undefined {
    const { isRoot, abilities } = permissions;
    if (isRoot) return undefined;
    if (user === undefined && abilities.size === 0 && !this.#hasGrant(permissions))
      return isEarly(caller) ? credentialsUnconfirmed() : noCredentials();
    if (access === 'user' || access === 'read' || access === 'write') return undefined;
    return access !== 'root' && abilities.has(access) ? undefined : abilityDenied(user, access);
  }

  /** Those of a dropped keyspace stay stored, but nobody can see or revoke them. */
  #hasGrant({ roles }: Permissions): boolean {
    for (const role of roles)
      for (const grant of role.grants)
        if (grant.keyspaceId === this.#deps.rights.keyspaceId(grant.keyspace)) return true;
    return false;
  }

  /** Undefined if the user or their credential is gone. */
  #lookUp(rights: Rights, caller: Exclude<Caller, 'local'>): KnownCaller | undefined {
    if (this.#last?.caller === caller && this.#last.rights === rights) return this.#last;
    const user = userOf(rights, caller);
    if (user === undefined && caller !== 'anonymous' && !isEarly(caller)) return undefined;
    this.#last = { rights, caller, user, permissions: this.#permissionsOf(rights, user) };
    return this.#last;
  }

  #permissionsOf(rights: Rights, user: User | undefined): Permissions {
    if (rights !== this.#rights) this.#forget(rights);
    const known = this.#byUser.get(user);
    if (known !== undefined) return known;
    const names = user?.roles ?? [ANONYMOUS];
    const key = JSON.stringify(names);
    const permissions = this.#byRoles.get(key) ?? permissionsOf(names.flatMap((name) => rights.roles.get(name) ?? []));
    if (permissions.roles.length === names.length) this.#byRoles.set(key, permissions);
    this.#byUser.set(user, permissions);
    return permissions;
  }

  #forget(rights: Rights): void {
    this.#rights = rights;
    this.#byUser.clear();
    if (this.#byRoles.size > rights.users.size + 1) this.#byRoles.clear();
    for (const [key, { roles }] of this.#byRoles)
      if (roles.some((role) => rights.roles.get(role.name) !== role)) this.#byRoles.delete(key);
  }
}

/** A caller with their grants in one keyspace. */
class GrantedCaller implements Owner {
  readonly id: number;
  readonly isRoot: boolean;
  readonly ranges: GrantedRanges | undefined;
  readonly keyspaceId: number | undefined;

  constructor(id: number, isRoot: boolean, ranges: GrantedRanges | undefined, keyspaceId: number | undefined) {
    this.id = id;
    this.isRoot = isRoot;
    this.ranges = ranges;
    this.keyspaceId = keyspaceId;
  }

  granted(access: 'read' | 'write', key: Uint8Array): KeyRange | undefined {
    return this.ranges?.[access].rangeWith(key);
  }
}

function isSameRange(a: KeyRange, b: KeyRange): boolean {
  return compareBytes(a.start, b.start) === 0 && compareBytes(a.end ?? EMPTY_BYTES, b.end ?? EMPTY_BYTES) === 0;
}

/** A request with bytes of its own, whose size is added to `size`. `budget` and `connection` are shared on purpose. */
function copyOf<Value>(value: Value, size: { bytes: number }): Value {
  if (typeof value !== 'object' || value === null) return value;
  if (value instanceof Uint8Array) {
    size.bytes += value.length;
    return new Uint8Array(value) as Value;
  }
  if (Array.isArray(value)) return value.map((item: unknown) => copyOf(item, size)) as Value;
  const copy = { ...value } as Record<string, unknown>;
  for (const name in copy) {
    const field = copy[name];
    if (typeof field === 'object' && name !== 'budget' && name !== 'connection') copy[name] = copyOf(field, size);
  }
  return copy as Value;
}
