/**
 * Who causes the load of this node, and on which keys. A request counts once, at the node that its client called:
 * forwarded ones do not pass `execute` again. `cluster-load.ts` adds the nodes up.
 *
 * Each step of a transaction counts, and so does a call that times out. An overloaded node refuses calls unread, so they
 * count for the last prefix of their connection.
 */
import { KvorumError } from '@kvorum/protocol';
import type { Clock, Log } from '../../env/env.js';
import type { NodeLoad } from '../../membership/calls/call-table.js';
import type { CallerName, LoadTable } from '../../membership/load-report.js';
import { type Caller, namesOf } from '../../rights/caller.js';
import type { RightsStore } from '../../rights/rights-store.js';
import type { Call } from '../execute.js';
import { LOCAL_OWNER, ownerName } from '../owner.js';
import { ignore } from '../streams.js';
import { countOperation, requestCosts } from './count-operation.js';
import { addCounts, busiestFirst, Counters, type Counts, firstPeriod, noCounts, PERIOD_MS } from './counters.js';
import { headOf, type Keys, nameOf, prefixesOf } from './prefixes.js';
import { Sender, type SenderOwner } from './sender.js';

/** More than are shown, because nodes have different ones, and a user may not see all. */
const REPORTED_ROWS = 200;
const LOGGED_CALLERS = 3;

export interface LoadMeterDeps {
  readonly clock: Clock;
  readonly log: Log;
  readonly nodeId: number;
  readonly rights: Pick<RightsStore, 'local' | 'keyspaceId'>;
  readonly addressOf: (connection: object) => string;
}

/** One per node. */
export class LoadMeter implements SenderOwner {
  period = 0;
  readonly #deps: LoadMeterDeps;
  readonly #startMs: number;
  readonly #tables = { caller: new Counters(), prefix: new Counters(), key: new Counters() };
  readonly #total = new Counters();
  /** The last known one of each connection. */
  readonly #senders = new WeakMap<object, Sender>();
  /** Keys of one prefix come in runs. */
  #last = { id: -1, keyspace: '', head: '', names: [''] };
  /** Of a xorshift generator: a sample needs no good numbers, and those of `Env` would be allocated. */
  #chance = 0x2545f491;

  constructor(deps: LoadMeterDeps) {
    this.#deps = deps;
    this.#startMs = deps.clock.nowMs();
  }

  /** Without it, a connection that has become quiet would be sampled like a busy one. */
  tick(): void {
    this.#advance();
  }

  /** Also notes that the caller uses this connection now. */
  senderOn(connection: object, caller: Caller): Sender {
    const { isEnabled } = this.#deps.rights.local();
    const last = this.#senders.get(connection);
    if (last?.caller === caller && last.areRightsOn === isEnabled) return last;
    const sender = new Sender(this, JSON.stringify(this.#nameOf(connection, caller)), caller, isEnabled);
    this.#senders.set(connection, sender);
    return sender;
  }

  /** Undefined for what the node does by itself in the name of a user. */
  senderOf({ caller, origin }: Call): Sender | undefined {
    if (origin !== undefined) return this.senderOn(origin.connection, caller);
    return caller === 'local' ? this.senderOn(this, caller) : undefined;
  }

  /** Call it right after the start of an operation. Returns what its caller gets. */
  count<Result>(sender: Sender, name: string, keyspace: string, request: unknown, running: Promise<Result>) {
    sender.noteRequest(requestCosts[name] ?? 1);
    try {
      return (countOperation[name]?.(sender, keyspace, request, running) ?? running) as Promise<Result>;
    } catch (error) {
      this.#reportIfValid(running, error);
      return running;
    }
  }

  /** The expected cost of this number of requests, in operations, from the connection's recent requests. */
  costOf(connection: object, requests: number): number {
    return this.#senders.get(connection)?.costOf(requests) ?? requests;
  }

  hasLeases(connection: object): boolean {
    return this.#senders.get(connection)?.hasLeases === true;
  }

  /** The gate has refused a call. */
  countRefused(connection: object, operations: number): void {
    this.senderOn(connection, this.#senders.get(connection)?.caller ?? 'anonymous').countRefused(operations, 'gate');
  }

  /** Counts a failed call as refused, if it lacked a right. The name in a failed sign-in may be a mistyped password. */
  countFailure(connection: object, caller: Caller, error: unknown): void {
    if (!(error instanceof KvorumError)) return;
    if (error.code === 'PERMISSION_DENIED') this.senderOn(connection, caller).countRefused(1, 'rights');
    if (error.code !== 'UNAUTHENTICATED') return;
    const name = JSON.stringify({ address: this.#deps.addressOf(connection) });
    new Sender(this, name, 'anonymous', true).countRefused(1, 'rights');
  }

  /** The busiest rows of the last minute, as counts a second. */
  report(by: LoadTable): NodeLoad {
    const ageMs = this.#advance();
    const first = firstPeriod(this.period);
    const seconds = Math.max(1, (ageMs - first * PERIOD_MS) / 1_000);
    const rateOf = (counts = noCounts()): Counts => addCounts(noCounts(), counts, 1 / seconds);
    const rows = busiestFirst(this.#tables[by].since(first)).slice(0, REPORTED_ROWS);
    return {
      total: rateOf(this.#total.since(first).get('')),
      rows: rows.map(([name, counts]) => ({ name, ...rateOf(counts) })),
    };
  }

  /**
   * For the log: `shop (token web) at 10.0.0.7: 80 %, 10.0.0.9: 15 %`, for at least `lastMs` and at most a minute. It
   * makes no rates: the first fraction in `Counts` lets V8 compile the path of requests again, just as CPU runs out.
   */
  busiestCallers(lastMs: number): string {
    const wanted = Math.floor((this.#advance() - lastMs) / PERIOD_MS);
    const first = Math.max(firstPeriod(this.period), wanted);
    const total = this.#total.since(first).get('') ?? noCounts();
    const rows = busiestFirst(this.#tables.caller.since(first));
    const shown = rows.slice(0, LOGGED_CALLERS).map(([name, { work }]) => {
      const { user, token, address }: CallerName = JSON.parse(name);
      const who = token === undefined ? user : `${user} (token ${token})`;
      return `${who === undefined ? '' : `${who} at `}${address}: ${Math.round((100 * work) / total.work) || '<1'} %`;
    });
    return shown.join(', ');
  }

  // For senders.

  isOneIn(n: number): boolean {
    this.#chance ^= this.#chance << 13;
    this.#chance ^= this.#chance >>> 17;
    this.#chance ^= this.#chance << 5;
    return (this.#chance >>> 2) % n === 0;
  }

  add(caller: string, given: string, keys: Keys | undefined, counts: Counts, factor: number): void {
    this.#advance();
    const { period } = this;
    this.#total.add(period, '', counts, factor);
    this.#tables.caller.add(period, caller, counts, factor);
    const keyspace = given || 'default';
    const id = keys && this.#deps.rights.keyspaceId(keyspace);
    if (keys === undefined || id === undefined) return;
    const names = this.#namesOfPrefixes(id, keyspace, headOf(keys.text));
    for (const name of names) this.#tables.prefix.add(period, name, counts, factor);
    // The first name is that of the empty prefix. A key's first sample counts once, or chance would make it look hot.
    if (keys.isOne) this.#tables.key.add(period, names[0] + keys.text, counts, factor, 1);
  }

  #namesOfPrefixes(id: number, keyspace: string, head: string): readonly string[] {
    if (this.#last.id !== id || this.#last.keyspace !== keyspace || this.#last.head !== head)
      this.#last = { id, keyspace, head, names: prefixesOf(head).map(nameOf.bind(undefined, id, keyspace)) };
    return this.#last.names;
  }

  /** Returns the age of the meter. */
  #advance(): number {
    const ageMs = this.#deps.clock.nowMs() - this.#startMs;
    this.period = Math.floor(ageMs / PERIOD_MS);
    return ageMs;
  }

  #nameOf(connection: object, caller: Caller): CallerName {
    const rights = this.#deps.rights.local();
    if (caller === 'local') return { user: ownerName(rights, LOCAL_OWNER.id), address: `node ${this.#deps.nodeId}` };
    return { ...(rights.isEnabled && namesOf(rights, caller)), address: this.#deps.addressOf(connection) };
  }

  /** An untyped program can pass anything as a request. Its operation then fails, too. */
  #reportIfValid(running: Promise<unknown>, error: unknown): void {
    const cause = error instanceof Error ? error.stack : String(error);
    const message = 'bug in kvorum, please report it: a request is missing in kvorum top';
    running.then(() => this.#deps.log.error(message, { cause }), ignore);
  }
}
