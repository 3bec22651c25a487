// docs/limits.md has values of constants: each item of its lists is compared with the source.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { root } from './lib/root.mjs';

/** The text before the colon of each item, and the constant with its value. The end of a constant's name is its unit. */
const ROWS = {
  'a key or prefix': ['protocol/src/limits.ts', 'keyBytesMax'],
  'key and value of one write': ['protocol/src/limits.ts', 'requestBytesMax'],
  'operations in a batch': ['server/src/service/request-checks.ts', 'BATCH_OPERATIONS_MAX'],
  'data that the reads of a batch return': ['server/src/api/grpc/limits.ts', 'BATCH_ANSWER_BYTES_MAX'],
  'values that the `expire` calls of one log entry copy': ['core/src/kv/execution.ts', 'ENTRY_COPY_BYTES_MAX'],
  'operations in a branch of a transaction': ['core/src/kv/transaction.ts', 'TRANSACTION_OPERATIONS_MAX'],
  'nested transactions': ['core/src/kv/transaction.ts', 'TRANSACTION_DEPTH_MAX'],
  'keys that the reads of a transaction return': ['server/src/service/operations/transactions.ts', 'ROWS_MAX'],
  'data that the reads of a transaction return': ['server/src/service/operations/transactions.ts', 'BYTES_MAX'],
  "rows of one answer of [etcd's API](etcd.md)": ['server/src/service/read-scheduler.ts', 'ANSWER_BYTES_MAX'],
  'a gRPC request message': ['server/src/api/grpc/limits.ts', 'MESSAGE_BYTES_MAX'],
  'keys in one answer of `GetLease`': ['server/src/api/grpc/limits.ts', 'LEASE_KEYS_BYTES_MAX'],
  'request line and headers over HTTP': ['server/src/api/http/limits.ts', 'HEADER_BYTES_MAX'],
  'JSON of a transaction over HTTP': ['server/src/api/http/limits.ts', 'TXN_BYTES_MAX'],
  'running requests to keyspaces other than `default`, per node': [
    'server/src/forwarding/router.ts',
    'ROUTED_BYTES_MAX',
  ],
  '`timeout` of a request': ['server/src/service/request-checks.ts', 'REQUEST_TIMEOUT_MS_MAX'],
  'time to live of a key': ['core/src/kv/command.ts', 'TTL_MS_MAX'],
  'time to live of a lease': ['core/src/kv/command.ts', 'LEASE_TTL_MS_MAX'],
  leases: ['core/src/kv/leases.ts', 'LEASES_MAX'],
  "bounds of the grants that cover a lease's keys, to revoke it": [
    'server/src/service/lease-rights.ts',
    'REVOKE_BYTES_MAX',
  ],
  'open sessions': ['core/src/kv/session-codec.ts', 'SESSIONS_MAX'],
  'idle time of a session': ['core/src/kv/session-codec.ts', 'SESSION_IDLE_MS'],
  'client connections of a node': ['server/src/api/http/options.ts', 'connectionsMax'],
  'size of a [mirror](client.md#mirrors)': ['client/src/recipes/mirror.ts', 'MIRROR_BYTES_DEFAULT'],
  'watches of a node': ['server/src/service/watch/limits.ts', 'WATCHES_MAX'],
  'changes that the watches of several slots on a node read ahead': [
    'server/src/service/watch/limits.ts',
    'READ_AHEAD_BYTES_MAX',
  ],
  'watches of a node over HTTP, with the requests that wait for a job, a result or a lock': [
    'server/src/api/http/limits.ts',
    'WATCH_STREAMS_MAX',
  ],
  'HTTP requests that wait at a node to `replace` a job, or to add to a group in a `/txn`': [
    'server/src/api/http/limits.ts',
    'TURNS_WAITING_BYTES_MAX',
  ],
  'open dashboards of a node': ['server/src/api/http/limits.ts', 'LIVE_STREAMS_MAX'],
  'lists that a node keeps open between two pages': ['server/src/api/grpc/open-lists.ts', 'OPEN_LISTS_MAX'],
  'gRPC calls on one connection, watches included': ['server/src/api/grpc/limits.ts', 'concurrentStreamsMax'],
  'gRPC calls on one connection cancelled before any answer': ['server/src/api/grpc/limits.ts', 'resetBurstMax'],
  "watches for etcd's locks and elections on one connection": [
    'server/src/service/watch/limits.ts',
    'WATCHES_PER_CONNECTION_MAX',
  ],
  'waiting HTTP requests on one connection': ['server/src/api/http/limits.ts', 'PIPELINED_REQUESTS_MAX'],
  'time to send the headers of a request': ['server/src/api/http/options.ts', 'headersTimeoutMs'],
  'time to send a whole request': ['server/src/api/http/options.ts', 'receiveTimeoutMs'],
  'idle HTTP connection': ['server/src/api/http/options.ts', 'keepAliveTimeoutMs'],
  'HTTP client that stops reading': ['server/src/api/http/options.ts', 'stallTimeoutMs'],
  'time that [compaction](consistency.md#history-and-compaction) waits for a list or watch': [
    'server/src/compaction/limits.ts',
    'HELD_MS_MAX',
  ],
  'time without data in `POST /restore`, which has no other limit': [
    'server/src/api/http/backup-route.ts',
    'UPLOAD_IDLE_MS',
  ],
  'backups that read a replica at a time': ['server/src/service/shard-kv-service.ts', 'BACKUPS_MAX'],
  'time to send a backup or snapshot': ['server/src/storage/snapshots/send-limit.ts', 'SEND_MS_MAX'],
  nodes: ['server/src/registry/admission.ts', 'NODES_MAX'],
  'nodes in `peers`': ['server/src/options/option-table.ts', 'votersMax'],
  'addresses in `join`': ['server/src/options/option-table.ts', 'JOIN_TARGETS_MAX'],
  'gossip keys': ['server/src/options/option-table.ts', 'GOSSIP_KEYS_MAX'],
  'keyspaces other than `default`': ['server/src/registry/placement.ts', 'KEYSPACES_MAX'],
  'replicas of a keyspace': ['server/src/registry/placement.ts', 'REPLICAS_MAX'],
  'replicas of keyspaces on one node': ['server/src/registry/placement.ts', 'REPLICAS_PER_NODE_MAX'],
  'changes of keyspaces that wait at a node': ['server/src/cluster/limits.ts', 'KEYSPACE_CHANGES_MAX'],
  'membership changes that wait at a node': ['server/src/cluster/limits.ts', 'MEMBER_CHANGES_MAX'],
  'snapshots of keyspaces other than `default` that a node sends, or receives, at once': [
    'server/src/shard/snapshots/snapshot-slots.ts',
    'PLACED_SNAPSHOTS_MAX',
  ],
  'time to leave with `leaveOnStop`': ['server/src/cluster/limits.ts', 'LEAVE_ON_STOP_MS_MAX'],
  users: ['server/src/rights/rights.ts', 'USERS_MAX'],
  roles: ['server/src/rights/rights.ts', 'ROLES_MAX'],
  'roles of a user': ['server/src/rights/rights.ts', 'ROLES_PER_USER_MAX'],
  'grants of all roles': ['server/src/rights/rights.ts', 'GRANTS_MAX'],
  'keys of all grants': ['server/src/rights/rights.ts', 'GRANT_BYTES_MAX'],
  'named tokens': ['server/src/rights/rights.ts', 'TOKENS_MAX'],
  'named tokens of a user': ['server/src/rights/rights.ts', 'TOKENS_PER_USER_MAX'],
  "tokens of etcd's clients that were extended": ['server/src/rights/renewals.ts', 'RENEWED_TOKENS_MAX'],
  'such tokens of a user': ['server/src/rights/renewals.ts', 'RENEWED_PER_USER_MAX'],
  'sign-outs of a user in 12 hours': ['server/src/rights/sign-outs.ts', 'SIGN_OUTS_PER_USER_MAX'],
  'the key or prefix of a grant': ['server/src/rights/rights.ts', 'GRANT_KEY_BYTES_MAX'],
  'characters in the name of a user, role or token': ['server/src/rights/rights.ts', 'NAME_CHARS_MAX'],
  'names of deleted users that are [remembered](security.md#shut-out-a-lost-laptop)': [
    'server/src/rights/rights.ts',
    'DELETED_USERS_MAX',
  ],
  'changes of users and rights that wait at a node': ['server/src/rights/rights-writer.ts', 'RIGHTS_CHANGES_MAX'],
  'changes of users and rights that a node logs in a minute': [
    'server/src/rights/rights-store.ts',
    'LOGGED_CHANGES_MAX',
  ],
  'a password': ['server/src/rights/passwords.ts', 'PASSWORD_BYTES_MAX'],
  'JSON of a request to `/auth`': ['server/src/api/http/auth-routes.ts', 'AUTH_BODY_BYTES_MAX'],
  'requests that wait until a node knows the newest rights': ['server/src/service/authorizer.ts', 'WAITING_BYTES_MAX'],
  'passwords from one address that wait at a node': ['server/src/rights/passwords.ts', 'WAITING_PER_ADDRESS_MAX'],
  'passwords for one user among these': ['server/src/rights/passwords.ts', 'WAITING_PER_NAME_MAX'],
  'different passwords for one user, from all addresses': ['server/src/rights/passwords.ts', 'GUESSES_PER_NAME_MAX'],
  'addresses with passwords that wait at a node': ['server/src/rights/passwords.ts', 'WAITING_ADDRESSES_MAX'],
  'passwords from all addresses that wait at a node': ['server/src/rights/passwords.ts', 'WAITING_PER_NODE_MAX'],
  'time that a password waits': ['server/src/rights/passwords.ts', 'PASSWORD_WAIT_MS_MAX'],
  'attempts of `update` and `json.update`': ['client/src/kv/update.ts', 'ATTEMPTS_MAX'],
  'a job of a queue, as JSON and with its keys': ['protocol/src/limits.ts', 'requestBytesMax'],
  'the `id` of a job': ['client/src/recipes/queue/adding/new-job.ts', 'ID_BYTES_MAX'],
  'a job in a group, as JSON': ['client/src/recipes/queue/adding/new-job.ts', 'GROUP_JOB_BYTES_MAX'],
  'the name of a group of jobs': ['client/src/recipes/queue/adding/new-job.ts', 'GROUP_BYTES_MAX'],
  'the name of a repeating job': ['client/src/recipes/queue/repeating/repeating.ts', 'NAME_BYTES_MAX'],
  'the value of a repeating job, as JSON': ['client/src/recipes/queue/repeating/repeating.ts', 'VALUE_BYTES_MAX'],
  "jobs in one page of a queue's `list`": ['client/src/recipes/queue/reading/job-lists.ts', 'PAGE_JOBS_MAX'],
  'size of such a page over HTTP': ['server/src/api/http/limits.ts', 'JOB_PAGE_BYTES'],
  'groups that `GET /queues/{name}` and the dashboard read for the oldest waiting job': [
    'client/src/recipes/queue/reading/backlog.ts',
    'BACKLOG_GROUPS_MAX',
  ],
  "characters of a failed job's error, in a backoff or a dead letter": [
    'client/src/recipes/queue/running/reason.ts',
    'REASON_CHARACTERS_MAX',
  ],
  'characters of the `stack` of a dead letter': ['client/src/recipes/queue/running/reason.ts', 'STACK_CHARACTERS_MAX'],
  'shortest lease of the client': ['client/src/kv/leases.ts', 'TTL_MS_MIN'],
  'changes of one revision in a watch': ['client/src/watch/limits.ts', 'WATCH_HELD_BYTES_MAX'],
  'characters of one line, row or member of a file for `kvorum import`': [
    'cli/src/transfer/entry.ts',
    'RECORD_CHARS_MAX',
  ],
  'lines in which `kvorum import` looks for the header of CSV': ['cli/src/transfer/csv-header.ts', 'HEADER_LINE_MAX'],
  'keys that `kvorum import` takes from one shard of a backup': ['cli/src/transfer/read-backup.ts', 'CHOSEN_KEYS_MAX'],
  'pages of 1,000 files in the list of a bucket, also for nodes': ['server/src/env/real-bucket.ts', 'PAGES_MAX'],
  'an identity file of age': ['cli/src/backup/encryption.ts', 'IDENTITY_FILE_BYTES_MAX'],
  'a configuration file': ['cli/src/config/read-config.ts', 'CONFIG_FILE_BYTES_MAX'],
  'a file with certificates, for the command': ['cli/src/input.ts', 'PEM_FILE_BYTES_MAX'],
  'time without data during `kvorum backup`': ['cli/src/client/fetch-backup.ts', 'IDLE_MS'],
};

/** A number, or numbers and MIB with `*` or `<<` in between. */
const VALUE = String.raw`((?:[\d_]+|MIB)(?: (?:\*|<<) (?:[\d_]+|MIB))*)`;
const UNITS = {
  bytes: { GiB: 1_073_741_824, MiB: 1_048_576, KiB: 1024, bytes: 1 },
  ms: { years: 31_557_600_000, h: 3_600_000, min: 60_000, s: 1_000, ms: 1 },
};

function evaluate(text) {
  const [first, ...rest] = text.split(' ').map((part) => (part === 'MIB' ? '1048576' : part.replaceAll('_', '')));
  let value = Number(first);
  for (let at = 0; at < rest.length; at += 2) {
    const operand = Number(rest[at + 1]);
    value = rest[at] === '*' ? value * operand : value * 2 ** operand;
  }
  return value;
}

/** The value of `name` in the source: `name = 1`, `name: 1` or `name: { standard: 1`. */
function valueIn(source, name) {
  const found = new RegExp(String.raw`\b${name}(?: =|:) (?:\{ standard: )?${VALUE}[,; ]`).exec(source);
  return found === null ? undefined : evaluate(found[1]);
}

/** A value as the docs write it: in the largest unit that needs at most one decimal. */
function written(name, value) {
  const [, kind] = /([Bb]ytes|BYTES|Ms|(?<=_)MS)(?:_?(?:Max|MAX|MIN|DEFAULT))?$/.exec(name) ?? [];
  if (kind === undefined) return value?.toLocaleString('en');
  const units = Object.entries(UNITS[kind.toLowerCase()]);
  const [unit, size] = units.find(([, each]) => value >= each && Number.isInteger((value / each) * 2)) ?? [];
  return `${(value / size).toLocaleString('en')} ${unit}`;
}

test('docs/limits.md has each limit as the code has it', () => {
  const page = readFileSync(join(root, 'docs', 'limits.md'), 'utf8');
  const listed = [...page.matchAll(/^- (.+?): (?:\*\*(.+?)\*\*)?/gm)].map(([, limit, value]) => [limit, value]);
  const wanted = Object.entries(ROWS).map(([limit, [file, name]]) => {
    const source = readFileSync(join(root, 'packages', file), 'utf8');
    return [limit, written(name, valueIn(source, name))];
  });
  assert.deepEqual(listed.sort(), wanted.sort());
});

test('values are read as the sources write them', () => {
  assert.equal(valueIn('const A_MAX = 65_536;', 'A_MAX'), 65_536);
  assert.equal(valueIn('const a = { aMax: 10 * 60 * 1_000, bMax: 2 };', 'aMax'), 600_000);
  assert.equal(valueIn('const A = 1 << 20;', 'A'), 1_048_576);
  assert.equal(valueIn('aMax: { standard: 4 * MIB, min: 1 }', 'aMax'), 4_194_304);
  assert.equal(valueIn('readonly aMax: number;', 'aMax'), undefined);
});
