/** Commands and options of etcdctl, redis-cli, consul, zkcli and kubectl, and their names here. */
import { familiarWrites } from '../commands/writes.js';

/**
 * Commands of one to three words; the longest match counts. The meaning is a command to type, if it begins with
 * `kvorum`, or a sentence.
 */
export const familiarCommands: ReadonlyMap<string, string> = rows(
  // Keys and values
  ['cat, read, fetch, show, getset', 'kvorum get KEY'],
  ['kv, kv get, kv read', 'kvorum get KEY'],
  ['mget, hgetall', 'kvorum get PREFIX --prefix'],
  ['exists, stat, type, strlen, describe, object, ttl, pttl', 'kvorum get KEY --json'],
  ...familiarWrites,
  ['multi, exec, transaction', "kvorum txn --if 'KEY = VALUE' --then 'put KEY VALUE'"],
  ['session, session create', 'kvorum lease grant 30s'],
  ['keys, scan', 'kvorum ls PREFIX, without *'],
  ['find, search, dir, range, kv list, kv ls', 'kvorum ls PREFIX'],
  ['count, dbsize, getallchildrennumber', 'kvorum ls --count'],
  ['subscribe, psubscribe, monitor, tail, listen', 'kvorum watch KEY'],
  // The cluster
  ['ping, check, endpoint health, cluster info', 'kvorum health'],
  ['info, cluster-info, endpoint, endpoint status, leader', 'kvorum status'],
  ['member, member list, nodes, get nodes, peers, cluster nodes, operator raft list-peers', 'kvorum members'],
  ['member add', 'kvorum join ADDRESS, on the new machine'],
  ['member remove, operator raft remove-peer, force-leave', 'kvorum remove NODE'],
  ['member promote', 'kvorum promote NODE'],
  ['move-leader, step-down, failover, operator raft transfer-leader', 'kvorum transfer-leader NODE'],
  ['drain, cordon', 'kvorum leave NODE'],
  ['keyspaces, namespace, namespaces, database, databases', 'kvorum keyspace list'],
  ['compaction', 'kvorum compact'],
  ['config get', 'kvorum settings NAME'],
  ['config set', 'kvorum settings NAME VALUE'],
  ['validate', 'kvorum config check'],
  ['keygen', 'kvorum gossip-keys generate'],
  ['keyring', 'kvorum gossip-keys list'],
  ['tls, tls ca, tls cert, cert', 'kvorum certs create'],
  // Nodes
  ['server, agent, start, run, up, node', 'kvorum serve'],
  ['stop, shutdown, down, quit, kill', 'Stop a node where it runs, with Ctrl-C or SIGTERM.'],
  ['benchmark, check perf, perf', 'kvorum bench mixed'],
  // Backups
  ['snapshot, snapshot save, save, bgsave, dump', 'kvorum backup FILE'],
  ['snapshot status, snapshot inspect', 'kvorum backup verify FILE'],
  ['snapshot restore', 'kvorum restore FILE'],
  ['kv export', 'kvorum export PREFIX'],
  ['kv import, load, migrate, make-mirror', 'kvorum import FILE'],
  // Rights
  ['acl, users, acl list', 'kvorum user list'],
  ['signin, sign-in, auth login', 'kvorum login USER'],
  ['passwd, password', 'kvorum user passwd'],
  // Not available
  ['defrag, alarm', 'Not needed: nodes manage their disk space. To see problems: kvorum health'],
);

/**
 * Options without their dashes. The meaning is one or more options, of which the first that the command has is
 * suggested, or a sentence.
 */
export const familiarOptions: ReadonlyMap<string, string> = rows(
  // Clients
  ['http-addr, host, server, addr, address, p, port, u, url', '--endpoint'],
  ['cacert, cafile, ca-file, ca-cert, certificate-authority', '--ca'],
  ['cert-file, client-cert, client-certificate', '--cert --tls-cert'],
  ['key-file, client-key', '--key --tls-key'],
  ['tls-server-name', '--server-name'],
  ['command-timeout, dial-timeout, request-timeout, wait', '--timeout'],
  ['namespace, ns, db, database, bucket', '--keyspace'],
  ['w, write-out, o, output, format', '--json'],
  ['username', '--user'],
  ['password, pass, a', '--password-file'],
  ['token', '--token-file'],
  // Keys and values
  ['recurse, recursive, R, all', '--prefix'],
  ['r', '--prefix --recipient'],
  ['rev, from-rev, start-rev, version', '--revision --from-revision'],
  ['consistency, stale', '--serializable'],
  ['nx, NX, create', '--if-absent'],
  ['cas, modify-index', '--if-revision'],
  ['prev-kv', '--prev'],
  ['n, max', '--limit'],
  ['limit', 'To list some keys: kvorum ls PREFIX --limit N'],
  ['keys-only, keys', 'To list keys without their values: kvorum ls PREFIX --keys-only'],
  ['count-only, count', 'To count keys: kvorum ls PREFIX --count'],
  ['print-value-only, value-only, raw', 'kvorum get prints only the value.'],
  ['i, interactive', 'To type a transaction line by line: kvorum txn -'],
  ['ex, EX, px, PX, expire, expires', '--ttl'],
  // Backups
  ['identity', 'To decrypt a backup: kvorum backup fetch FILE.age FILE --identity KEY-FILE'],
  // Nodes
  ['data, data-directory, d, dir', '--data-dir'],
  ['listen-client-urls, bind, client, listen', '--client-address'],
  ['advertise-client-urls', '--advertise-client-address'],
  ['listen-peer-urls', '--peer-address'],
  ['initial-advertise-peer-urls, advertise', '--advertise-peer-address'],
  ['initial-cluster', '--peers'],
  ['retry-join', '--join'],
  ['name', '--node-id'],
  ['trusted-ca-file, client-ca-file', '--tls-client-ca'],
);

function rows(...pairs: readonly (readonly [words: string, meant: string])[]): ReadonlyMap<string, string> {
  return new Map(pairs.flatMap(([words, meant]) => words.split(', ').map((word): [string, string] => [word, meant])));
}
