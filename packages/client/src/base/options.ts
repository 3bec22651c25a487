/** The options of a client, with their defaults and ranges. */
import { checkOptions } from './call-options-check.js';
import { invalidArgument } from './errors.js';
import { HOUR_MS, integerOf, timeoutRange } from './integer-options.js';
import type { Duration } from './quantity.js';
import { checkTls, type TlsOption } from './tls.js';

/** The ranges and defaults of times are in milliseconds. */
export interface ClientOptions {
  /**
   * Whether writes carry a session and a sequence number, so that a retried write is applied only once. Without a
   * session, a write is retried only if the first attempt was certainly not applied, and calls have no order. Default true.
   *
   * Nodes forget a session after an hour of silence, as when its process is frozen. If the connection has broken
   * unnoticed, too, the next write can fail with SESSION_EXPIRED.
   */
  readonly session?: boolean | undefined;
  /**
   * Whether JSON keeps 64-bit integers as bigints, and refuses a value whose content it would lose, such as a Set, an
   * Error or NaN. Default true. With false, the client reads and writes as `JSON.parse` and `JSON.stringify` do, and the
   * process gets the warning `KVORUM_JSON_LOSS` once for each kind of loss in a write.
   */
  readonly strictJson?: boolean | undefined;
  /**
   * Whether a call inside a recording span of OpenTelemetry gets a span of its own. Only the first 256 calls below each
   * parent do. Default true.
   */
  readonly spans?: boolean | undefined;
  /**
   * The timeout of a call, including retries, unless the call sets its own. In `list`, `update` and calls for many keys, it
   * applies to each step. From 1 to 3,600,000. Default 10,000.
   */
  readonly timeoutMs?: Duration | undefined;
  /**
   * A fixed timeout for one attempt of a call that can be retried. From 1 to 60,000. Default 3,000, and more if the line
   * or the server is slow but works, because a retry would add to its load.
   */
  readonly attemptTimeoutMs?: Duration | undefined;
  /** Reads prefer followers in this zone, then a leader in it, then the nearest other nodes. */
  readonly zone?: string | undefined;
  /** How long {@link connect} waits for the first server. From 1 to 3,600,000. Default 5,000. */
  readonly connectTimeoutMs?: Duration | undefined;
  /**
   * The timeout for connecting to a server, after the DNS lookup of its name. The TLS handshake gets an additional 5,000.
   * From 1 to 60,000. Default 1,000.
   */
  readonly dialTimeoutMs?: Duration | undefined;
  /**
   * How often to ping a server while calls wait for it, and how long to wait for the answer. A NAT or load balancer can
   * forget a connection, so one that was silent for twice this time is pinged before it is used. From 1,000 to 3,600,000.
   * Default 5,000.
   */
  readonly keepaliveMs?: Duration | undefined;
  /** The maximum number of calls in one batch, where a transaction's keys beyond 8 count as calls. 1 turns batching off. From 1 to 1,000. Default 256. */
  readonly maxBatchOperations?: number | undefined;
  /**
   * The maximum number of batches of each kind in flight to one server, and in a sharded keyspace for one shard.
   * Further calls wait and go into the next batch. From 1 to 1,000. Default 4.
   */
  readonly maxBatchesInFlight?: number | undefined;
  /**
   * Connections for calls. Watches open one more for each hundred, and the calls of several keyspaces up to 8
   * more if they fill these. From 1 to 16. Default 1.
   */
  readonly connectionsPerServer?: number | undefined;
  /** How often to refresh the list of servers. A failure also triggers a refresh. From 100 to 3,600,000. Default 5,000. */
  readonly refreshMs?: Duration | undefined;
  /** The keyspace of the client's own calls; `keyspace()` gives others. Default `'default'`. */
  readonly keyspace?: string | undefined;
  /** Whether to use TLS, and the certificates for it. Default: as the target's scheme says, otherwise no TLS. */
  readonly tls?: TlsOption | undefined;
  /** With `password` or `getPassword`: the client signs in as this user, and again whenever its token has ended. */
  readonly user?: string | undefined;
  /** The password of `user`. */
  readonly password?: string | undefined;
  /** A token from `kvorum token create`, instead of `user` and `password`. */
  readonly token?: string | undefined;
  /**
   * Instead of `token`, for one that is replaced while the client runs. Called before the first request, and again when
   * a node refuses the token; the request is repeated if it has changed. Locks, leases, watches and workers go on if the
   * user is the same. If the function fails later, or takes over 10 s, requests are retried as in an outage. After 30 s
   * of that, they fail with UNAUTHENTICATED.
   */
  readonly getToken?: (() => string | Promise<string>) | undefined;
  /** Instead of `password`; it works like `getToken`. A line break at the end is removed. */
  readonly getPassword?: (() => string | Promise<string>) | undefined;
}

type WithoutDefault = 'zone' | 'tls' | 'user' | 'password' | 'token' | 'getToken' | 'getPassword';

/** Options with defaults filled in. */
export type ResolvedClientOptions = {
  readonly [Name in Exclude<keyof ClientOptions, WithoutDefault>]-?: Name extends `${string}Ms`
    ? number
    : Exclude<ClientOptions[Name], undefined>;
} & { readonly [Name in WithoutDefault]: ClientOptions[Name] } & {
  /** `attemptTimeoutMs` was not given, so attempts get more time where `attempt-times.ts` says. */
  readonly extendsAttempts?: boolean;
};

const defaults: ResolvedClientOptions = {
  session: true,
  strictJson: true,
  spans: true,
  timeoutMs: 10_000,
  attemptTimeoutMs: 3_000,
  zone: undefined,
  connectTimeoutMs: 5_000,
  dialTimeoutMs: 1_000,
  keepaliveMs: 5_000,
  maxBatchOperations: 256,
  maxBatchesInFlight: 4,
  connectionsPerServer: 1,
  refreshMs: 5_000,
  keyspace: 'default',
  tls: undefined,
  user: undefined,
  password: undefined,
  token: undefined,
  getToken: undefined,
  getPassword: undefined,
};

/** Allowed integers, both ends included. */
const ranges = [
  ['timeoutMs', ...timeoutRange],
  ['attemptTimeoutMs', 1, 60_000],
  ['connectTimeoutMs', 1, HOUR_MS],
  ['dialTimeoutMs', 1, 60_000],
  ['keepaliveMs', 1_000, HOUR_MS],
  ['maxBatchOperations', 1, 1_000],
  ['maxBatchesInFlight', 1, 1_000],
  ['connectionsPerServer', 1, 16],
  ['refreshMs', 100, HOUR_MS],
] as const;

/** Fills in defaults. Throws INVALID_ARGUMENT that names the option, its value and what is allowed. */
export function resolveClientOptions(options: ClientOptions): ResolvedClientOptions {
  checkOptions(options, new Set(Object.keys(defaults)));
  const resolved = { ...defaults, ...definedOf(options) };
  for (const [name, min, max] of ranges) resolved[name] = integerOf(name, resolved[name], min, max);
  for (const name of ['keyspace', 'zone'] as const) {
    const value: unknown = resolved[name];
    if (value !== undefined && (typeof value !== 'string' || value === '')) {
      throw invalidArgument(name, `${name} is ${JSON.stringify(value)}; allowed: a name`);
    }
  }
  checkTls(resolved.tls);
  checkCredentials(resolved);
  return { ...resolved, extendsAttempts: options.attemptTimeoutMs === undefined };
}

/** Whether the text has only characters that a token can have. */
export function isToken(text: string): boolean {
  return /^[!-~]+$/.test(text);
}

/** No message shows a value, because a secret may be in the wrong option. */
function checkCredentials({ user, password, token, getPassword, getToken }: ResolvedClientOptions): void {
  for (const [name, value] of Object.entries({ user, password, token })) {
    if (value === undefined || (typeof value === 'string' && value !== '')) continue;
    throw invalidArgument(
      name,
      `${name} is ${value === '' ? 'empty' : `of type ${typeof value}`}; allowed: a non-empty string`,
    );
  }
  for (const [name, get, plainName, plain] of [
    ['getToken', getToken, 'token', token],
    ['getPassword', getPassword, 'password', password],
  ] as const) {
    if (get === undefined) continue;
    if (typeof get !== 'function') throw invalidArgument(name, `${name} is of type ${typeof get}; allowed: a function`);
    if (plain !== undefined)
      throw invalidArgument(name, `${name} was given together with ${plainName}; pass only one of the two`);
  }
  const hasPassword = (password ?? getPassword) !== undefined;
  if ((token ?? getToken) !== undefined && (user !== undefined || hasPassword))
    throw invalidArgument(
      token === undefined ? 'getToken' : 'token',
      'a token was given together with a user or password; pass only one of the two',
    );
  if (token !== undefined && !isToken(token.trim()))
    throw invalidArgument('token', 'token has characters that no token has; pass it as kvorum token create printed it');
  if (user !== undefined && !hasPassword)
    throw invalidArgument('password', 'user needs the option password or getPassword');
  if (user === undefined && hasPassword) throw invalidArgument('user', 'a password needs the option user');
}

/** Drops undefined options, so that they get their defaults. */
function definedOf(options: ClientOptions): Partial<ResolvedClientOptions> {
  return Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined));
}
