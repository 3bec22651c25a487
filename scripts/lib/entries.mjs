// The entry points of the package `kvorum`, as paths below `packages` of a built checkout.
import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { root } from './root.mjs';

const { exports } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));

/**
 * The files that programs import or that run as a process or thread, by their name in `lib`. All except the codecs must
 * be in one folder, since they look for each other there.
 */
export const entriesOf = (checkout) => ({
  kvorum: 'server/dist/embedded/index.js',
  testing: 'server/dist/embedded/test-node.js',
  client: 'client/dist/index.js',
  keyv: 'client/dist/adapters/keyv.js',
  'express-session': 'client/dist/adapters/express-session.js',
  'express-rate-limit': 'client/dist/adapters/express-rate-limit.js',
  unstorage: 'client/dist/adapters/unstorage.js',
  'socket.io': 'client/dist/adapters/socket-io.js',
  grpc: 'grpc/dist/index.js',
  main: 'cli/dist/main.js',
  'age-worker': 'server/dist/env/age-worker.js',
  'bcrypt-worker': 'server/dist/env/bcrypt-worker.js',
  'log-writer-worker': 'server/dist/env/log-writer-worker.js',
  'read-store-process': 'server/dist/storage/stores/read-store-process.js',
  ...Object.fromEntries(
    ['kvorum/v1', 'api'].flatMap((folder) =>
      readdirSync(join(checkout, 'packages/protocol/dist', folder))
        .filter((name) => name.endsWith('.js'))
        .map((name) => [`protocol/${folder}/${basename(name, '.js')}`, `protocol/dist/${folder}/${name}`]),
    ),
  ),
});

/** Whether package.json lets programs import this entry. */
export function isExported(name) {
  if (name === 'kvorum') return '.' in exports;
  return (name.startsWith('protocol/') ? './protocol/*.js' : `./${name}`) in exports;
}
