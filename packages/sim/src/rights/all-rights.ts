/** Users and rights, in some of the runs: operators turn them on under load, then give and revoke one after the other. */
import { keyAfter, prefixEnd } from '@kvorum/protocol';
import type { Random } from '@kvorum/server/internal/env/env.js';
import type { Caller } from '@kvorum/server/internal/rights/caller.js';
import type { RightsChange } from '@kvorum/server/internal/rights/changes.js';
import { ACKNOWLEDGE_MS } from '@kvorum/server/internal/rights/local-rights.js';
import type { Rights } from '@kvorum/server/internal/rights/rights.js';
import { hashOfToken } from '@kvorum/server/internal/rights/tokens.js';
import { SYSTEM_SHARD } from '@kvorum/server/internal/registry/placement.js';
import { APP_TOKEN } from '../api-clients/client-host.js';
import { checkGrants, checkOwners, checkRevocations } from '../checkers/rights.js';
import type { Knobs } from '../knobs.js';
import type { Machine } from '../machine/machine.js';
import type { MemberBook } from '../membership/member-book.js';
import type { Violate } from '../run-report.js';
import type { SimCluster } from '../sim-cluster.js';
import { chance, pick, stream } from '../world/chance.js';
import type { Tally } from '../world/tally.js';
import { type Answered, type AtNode, NodeCalls } from './node-calls.js';
import { type Right, Users, USERS_PREFIX } from './users.js';

export interface AllRightsDeps {
  readonly seed: number;
  readonly knobs: Knobs;
  readonly cluster: SimCluster;
  readonly book: MemberBook;
  readonly faults: Tally;
  readonly counts: Tally;
  readonly violate: Violate;
}

/** Each waits three seconds for a change while a node is down. */
const OPERATORS = 2;
const RETRY_MS = 100;
/** Requests of users for each change. */
const USES_PER_CHANGE = 5;
const HELD_BACK_SHARE = 0.7;
const NEVER = Number.POSITIVE_INFINITY;

const utf8 = new TextEncoder();
const usersRange = { start: utf8.encode(USERS_PREFIX), end: prefixEnd(utf8.encode(USERS_PREFIX)) };
const readWrite = { kind: 'grant', keyspace: 'default', permission: 'readwrite' } as const;

/** The changes of a step are made at once. `app` is for the real clients; `carl` gets single keys. */
const setUp: readonly (readonly RightsChange[])[] = [
  ['app', 'team', 'single'].map((role) => ({ kind: 'addRole', role })),
  [
    { ...readWrite, role: 'app', start: new Uint8Array(0), end: undefined },
    { kind: 'grantAbility', role: 'app', ability: 'operate' },
    { ...readWrite, role: 'team', ...usersRange },
    { kind: 'addUser', user: 'app', roles: ['app'] },
    { kind: 'addUser', user: 'ann', roles: ['team'] },
    { kind: 'addUser', user: 'carl', roles: ['single'] },
  ],
  [{ kind: 'addToken', user: 'app', token: 'app', hash: hashOfToken(APP_TOKEN) }],
];

/** How a right is given and revoked, and the user and credential that have it. */
interface Plan {
  readonly give: RightsChange;
  readonly revoke: RightsChange;
  readonly user: string;
  readonly credential?: { readonly passwordNumber: number } | { readonly tokenHash: string };
}

export class AllRights {
  readonly #deps: AllRightsDeps;
  readonly #random: Random;
  readonly #calls: NodeCalls;
  readonly #users: Users;
  /** Ids of all nodes that have been members. */
  readonly #admitted = new Set<number>();
  #given = 0;

  constructor(deps: AllRightsDeps) {
    const { seed, cluster, book, violate } = deps;
    const random = stream(seed, 'rights');
    this.#deps = deps;
    this.#random = random;
    this.#calls = new NodeCalls({ cluster, random, violate });
    const isLeftOpen = ({ nodeId, rights }: Machine): boolean =>
      this.#admitted.has(nodeId) && !book.isMember(SYSTEM_SHARD, nodeId) && rights?.local().isEnabled === false;
    this.#users = new Users({ calls: this.#calls, queue: cluster.queue, random, isLeftOpen });
  }

  get revisionsMax(): number {
    return this.#users.requests;
  }

  /** Turning rights on needs every node, so most runs with rights hold back their faults until then. */
  start(startFaults: () => void): void {
    const { cluster, knobs } = this.#deps;
    const isHeldBack = knobs.rightsEveryMs > 0 && chance(this.#random, HELD_BACK_SHARE);
    const timer = isHeldBack ? cluster.queue.after(knobs.faultsMs / 5, startFaults) : undefined;
    const untilMs = cluster.queue.nowMs + knobs.faultsMs / 5;
    if (!isHeldBack) startFaults();
    if (knobs.rightsEveryMs === 0) return;
    void this.#run(() => {
      if (timer === undefined || cluster.queue.nowMs >= untilMs) return;
      timer.cancel();
      startFaults();
    });
  }

  look({ nodeId }: Machine): void {
    if (this.#deps.knobs.rightsEveryMs > 0 && this.#deps.book.isMember(SYSTEM_SHARD, nodeId))
      this.#admitted.add(nodeId);
  }

  stop(): void {
    this.#calls.isStopped = true;
  }

  started(machine: Machine): void {
    this.#users.started(machine);
  }

  check(): void {
    const { knobs, faults, counts, violate } = this.#deps;
    if (knobs.rightsEveryMs === 0) return;
    const { clockDriftMax: drift, clockDriftBound } = knobs;
    const isSlow = drift > clockDriftBound && faults.count('clockDrift') > 0;
    const lateMs = isSlow ? (ACKNOWLEDGE_MS * drift) / (1 - drift) : 0;
    const { notes } = this.#users;
    counts.add(
      'denied after a revocation',
      checkRevocations(notes, lateMs, (message) => violate('revocations', message)),
    );
    checkGrants(notes, lateMs, (message) => violate('grants', message));
    counts.add(
      'denied for the owner',
      checkOwners(notes, (message) => violate('owners', message)),
    );
  }

  async #run(onEnabled: () => void): Promise<void> {
    const { cluster, knobs, counts } = this.#deps;
    while (!cluster.isFormed) await this.#calls.sleep(RETRY_MS);
    for (const step of setUp)
      await Promise.all(step.map((change) => this.#repeat(change.kind, ({ rights }) => rights.change(change))));
    const known = (await this.#repeat('read rights', ({ rights }) => rights.read())).value;
    const open = this.#add('enable', 'anonymous', utf8.encode(`${USERS_PREFIX}open`), NEVER);
    const useEveryMs = knobs.rightsEveryMs / USES_PER_CHANGE;
    void this.#users.useRights(useEveryMs);
    const options = { passwordHash: 'none', trustNetwork: true };
    this.#revoked(open, await this.#repeat('enable', ({ rights }) => rights.enable(options)));
    counts.add('rights turned on');
    onEnabled();
    void this.#users.useOwned(callerOf(known, 'ann'), callerOf(known, 'app'), useEveryMs);
    for (let operator = 0; operator < OPERATORS; operator += 1) void this.#operate();
  }

  /** A change that fails is not repeated: its first copy could come after the revocation. */
  async #operate(): Promise<void> {
    const { cluster, knobs, counts } = this.#deps;
    const change = (what: RightsChange) => this.#calls.call(what.kind, ({ rights }) => rights.change(what));
    for (;;) {
      await this.#calls.sleep(knobs.rightsEveryMs / 2);
      this.#given += 1;
      const key = utf8.encode(`${USERS_PREFIX}${this.#given}`);
      const { give, revoke, user, credential } = pick(this.#random, plansOf(this.#given, key));
      const name = `${revoke.kind} ${this.#given}`;
      const given = await change(give);
      if (given.code !== 'ok') continue;
      const right = this.#add(name, callerOf(given.value, user, credential), key, this.#acknowledgedMs(given));
      await this.#calls.sleep(knobs.rightsEveryMs);
      right.revokingMs = cluster.queue.nowMs;
      const revoked = await change(revoke);
      if (revoked.code !== 'ok') continue;
      this.#revoked(right, revoked);
      counts.add('rights revoked');
    }
  }

  #add(name: string, caller: Caller, key: Uint8Array, givenMs: number): Right {
    const right = { name, caller, key, givenMs, revokingMs: NEVER, revokedMs: NEVER, uses: [] };
    this.#users.add(right);
    return right;
  }

  #revoked(right: Right, answer: Answered<unknown>): void {
    right.revokedMs = this.#acknowledgedMs(answer);
    this.#users.revoked(right);
  }

  /** A clock that is faster than the nodes are configured for ends the wait for silent nodes too early. */
  #acknowledgedMs({ begunMs, answeredMs, gainedMs }: Answered<unknown>): number {
    const isTooFast = gainedMs > (answeredMs - begunMs) * this.#deps.knobs.clockDriftBound + 1e-6;
    return isTooFast ? answeredMs + gainedMs : answeredMs;
  }

  /** Until it succeeds, or an earlier attempt has. */
  async #repeat<Value>(name: string, work: (node: AtNode) => Promise<Value>): Promise<Answered<Value>> {
    for (;;) {
      const answer = await this.#calls.call(name, work);
      if (answer.code === 'ok' || answer.code.endsWith('_EXISTS')) return answer;
      await this.#calls.sleep(RETRY_MS);
    }
  }
}

function plansOf(number: number, key: Uint8Array): readonly Plan[] {
  const [user, token, hash] = [`u${number}`, `t${number}`, number.toString(16).padStart(64, '0')];
  const grant = { ...readWrite, role: 'single', start: key, end: keyAfter(key) };
  const ofUser = { give: { kind: 'addUser', user, roles: ['team'] }, user, credential: { passwordNumber: 1 } } as const;
  return [
    { give: grant, revoke: { ...grant, kind: 'revoke' }, user: 'carl' },
    {
      give: { kind: 'addToken', user: 'ann', token, hash },
      revoke: { kind: 'deleteToken', user: 'ann', token },
      user: 'ann',
      credential: { tokenHash: hash },
    },
    { ...ofUser, revoke: { kind: 'deleteUser', user } },
    { ...ofUser, revoke: { kind: 'revokeRole', user, role: 'team' } },
    { ...ofUser, revoke: { kind: 'setPassword', user, passwordHash: 'another' } },
  ];
}

function callerOf(rights: Rights | undefined, name: string, credential?: Plan['credential']): Caller {
  const user = rights?.users.get(name);
  if (user === undefined) throw new Error(`the user ${name} was added, but is not there`);
  return { userId: user.id, ...credential };
}
