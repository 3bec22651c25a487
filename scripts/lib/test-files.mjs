// Finds the test files, and knows which of them are too long for `npm test`.
import { existsSync, readdirSync } from 'node:fs';
import { join, relative, sep } from 'node:path';
import { packageFolders } from './prepare.mjs';
import { root } from './root.mjs';

/**
 * The long files, by the path of their source. `npm test` leaves them out, so that it stays below three minutes on two
 * cores, and downloads or builds no other program.
 */
export const LONG = [
  // Real processes, networks and browsers, and comparisons with other programs.
  /^test\//,
  /^examples\/(?!smoke\.)/,
  /^packages\/grpc\/src\/interop\//,
  // Whole clusters.
  /^packages\/server\/src\/testing\//,
  /^packages\/server\/src\/offline\//,
  /^packages\/server\/src\/node\/(budget|[^/]*clusters?|gossip-keys[^/]*|history|missing-nodes|node|tls|watch-load)\./,
  /^packages\/server\/src\/(forwarding\/[^/]*-cluster|api\/(keyspace|sharded)-requests)\./,
  /^packages\/(server\/src\/cluster\/keyspaces\/node-keyspace-service|cli\/src\/commands\/keyspace)\./,
  /^packages\/server\/src\/node\/replicas\/(?!rules\.)/,
  /^packages\/client\/src\/([^/]*cluster|no-quorum)\./,
  /^packages\/server\/src\/(api\/grpc\/grpc-node|embedded\/version-fixtures)\./,
  // A node or a store that is started again for each kind of damage.
  /^packages\/server\/src\/env\/native-store-files\./,
  /^packages\/server\/src\/node\/(damaged-store|directory-access|resource-error)\./,
  // Hundreds of waiters, keep-alives and watches through etcd's API.
  /^packages\/server\/src\/api\/etcd\/(lease|lock|watch-stream)\./,
  // Members, users and large bodies through etcd's gateway.
  /^packages\/server\/src\/api\/etcd\/(auth|gateway|operator-methods)\./,
  // Every route and method, and thousands of random requests, while rights are on.
  /^packages\/server\/src\/(api\/guarded-ports|service\/guard-secrecy)\./,
  // Ranges of thousands of keys through etcd's API.
  /^packages\/server\/src\/api\/etcd\/kv\./,
  // Requests at the size of each limit.
  /^packages\/server\/src\/api\/limits\./,
  // Recipes with thousands of jobs or waiters, and clients under restores.
  /^packages\/client\/src\/(recipes\/(lock|nested-names|queue\/(queue|taker))|new-history)\./,
  // Clients that sign in.
  /^packages\/client\/src\/(recipes\/)?rights\./,
  // Backups of clusters with keyspaces, and a power failure at each step of a restore.
  /^packages\/server\/src\/(backup\/|storage\/backup-format\.)/,
  // Closed clusters that are restored, recovered and started in unusual ways.
  /^packages\/server\/src\/rights\/closed-cluster\./,
  // Signing in at real nodes.
  /^packages\/(server\/src\/api\/http\/auth-routes|cli\/src\/commands\/auth)\./,
  // Keyspaces in the client, in the commands and in the node of `kvorum/testing`.
  /^packages\/(client\/src\/keyspaces|cli\/src\/commands\/keyspace-flag|server\/src\/embedded\/(keyspaces|sharded))\./,
  // Recipes, adapters, watches and commands in a sharded keyspace.
  /^packages\/(client\/src\/(recipes|adapters|watch)|cli\/src\/commands)\/sharded\./,
  // Files of every kind and size through import and export, and etcdctl's transactions.
  /^packages\/cli\/src\/(transfer\/|commands\/txn-etcdctl\.)/,
  // The demo and the command as processes.
  /^packages\/cli\/src\/(backup\/|recovery\/|lock\/locked-command\.|demo\/demo\.|main\.)/,
  /^scripts\/start\./,
  // Indexes of thousands of keys, built in two ways.
  /^packages\/core\/src\/kv\/index-(builder|items)\./,
  // Checks of stores under random writes.
  /^packages\/server\/src\/storage\/store-check\./,
  // Simulated clusters, except for one seed.
  /^packages\/sim\/src\/(?!smoke\.|checkers\/|linearizability\/|world\/)/,
];

/**
 * The compiled test files of a set, sorted.
 * @param {'short' | 'long' | 'all'} set
 * @param {string[]} filters if there are any, only files whose path contains one of them
 */
export function testFiles(set, filters = []) {
  const others = ['scripts', 'test', 'examples', 'bench'].map((name) => join(root, name));
  return [...packageFolders().map((folder) => join(folder, 'dist')), ...others]
    .flatMap(findTests)
    .filter((path) => set === 'all' || isLong(path) === (set === 'long'))
    .filter((path) => filters.length === 0 || filters.some((filter) => isMeant(path, filter)))
    .sort();
}

/** The source file's path within the repository, with forward slashes. */
export function label(path) {
  const own = relative(root, path).split(sep).join('/');
  return own.replace(/^(packages\/[^/]+)\/dist\/(.*)\.js$/, '$1/src/$2.ts');
}

function isLong(path) {
  return LONG.some((pattern) => pattern.test(label(path)));
}

/** Ignores the repository's own folder, which can have any name. */
function isMeant(path, filter) {
  return path === filter || label(path).includes(filter) || relative(root, path).includes(filter);
}

function findTests(folder) {
  if (!existsSync(folder)) return [];
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return findTests(path);
    return /\.test\.m?js$/.test(entry.name) ? [path] : [];
  });
}
