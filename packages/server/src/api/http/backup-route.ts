/**
 * `GET /backup`: keyspaces with their history, as a stream in the backup format. The stream is sent as fast as the
 * client reads. After an error the final chunk is not sent, so that the client can tell that the backup is incomplete.
 * `POST /restore` loads one keyspace from such a stream. `/recover` shows and repairs shards without a majority.
 *
 * - `GET /backup` streams all keyspaces, or only `keyspace=NAME`, and cuts the connection if it fails.
 *   `skipUnavailable` leaves out shards that do not answer, and `serializable` needs no quorum.
 *   The headers have the revision of `default` and, if that is all, `X-Kvorum-Bytes-Estimate`.
 * - `POST /restore?keyspace=NAME` loads that keyspace from the backup in the body; it serves once it is `active`.
 *   `bumpRevision=N` replaces the default raise. With `allowMissing`, slots that the backup lacks begin empty.
 * - `GET /recover?keyspace=NAME` lists shards without a majority, until they are repaired. `POST` with their
 *   `lostNodes=4,5` begins the repair, and takes `acceptCorrupt`, `bumpRevision` and `withoutCopy=empty` or `backup`.
 *   After the latter, send the backup to `/restore` with `shard=ID`.
 */
import { RAISE_BY_MAX } from '../../storage/snapshots/restored-state.js';
import type { Backup } from '../../service/kv-service.js';
import { BACKUP_FORMAT } from '../../storage/snapshots/snapshot-format.js';
import { streamBody } from './body.js';
import { drained } from './drained.js';
import type { Exchange } from './exchange.js';
import { invalidValue } from './invalid.js';
import { neverIdle } from './never-idle.js';
import { integerIn, parseFlag, parseOverride, parseText, parseTimeout } from './query.js';
import { route } from './route.js';

const PATH = '/backup';
/** How long an upload may stay silent. */
const UPLOAD_IDLE_MS = 60_000;
const parameters = {
  keyspace: parseText,
  serializable: parseFlag,
  skipUnavailable: parseOverride,
  // It has no effect. The command of 0.7.0 sends it.
  format: integerIn(BACKUP_FORMAT, BACKUP_FORMAT),
  timeout: parseTimeout,
};

export const backupRoute = route(
  { name: 'backup', methods: ['GET'], path: PATH, parameters, access: 'backup', ports: 'client', hint: PATH },
  async (exchange, { keyspace, serializable, skipUnavailable, timeout: timeoutMs }, { backups, clock }) => {
    const consistency = serializable === true ? 'serializable' : 'linearizable';
    const backup = await backups.open({ keyspace, consistency, skipUnavailable, timeoutMs }, exchange.caller);
    const chunks = neverIdle(clock, backup.chunks);
    await send(exchange, { ...backup, chunks });
  },
);

export const restoreRoute = route(
  {
    name: 'backup',
    methods: ['POST'],
    path: '/restore',
    parameters: {
      keyspace: parseText,
      bumpRevision: integerIn(0, RAISE_BY_MAX),
      allowMissing: parseOverride,
      shard: integerIn(1, Number.MAX_SAFE_INTEGER),
    },
    access: 'root',
    ports: 'client',
  },
  async (exchange, { keyspace, ...options }, { backups }) => {
    if (keyspace === undefined) throw invalidValue('keyspace', keyspace, 'the name of a keyspace in the backup');
    exchange.sendJson(200, await backups.restore(keyspace, streamBody(exchange, UPLOAD_IDLE_MS), options));
  },
);

export const recoverRoutes = [
  route(
    {
      name: 'backup',
      methods: ['GET'],
      path: '/recover',
      parameters: { keyspace: parseText },
      access: 'observe',
      ports: 'client',
    },
    async (exchange, { keyspace }, { backups }) => {
      exchange.sendJson(200, await backups.recover(named(keyspace)), ['Cache-Control', 'no-store']);
    },
  ),
  route(
    {
      name: 'backup',
      methods: ['POST'],
      path: '/recover',
      parameters: {
        keyspace: parseText,
        lostNodes: parseNodes,
        withoutCopy: parseSource,
        acceptCorrupt: parseOverride,
        bumpRevision: integerIn(1, RAISE_BY_MAX),
      },
      access: 'root',
      ports: 'client',
    },
    async (exchange, { keyspace, lostNodes = [], ...options }, { backups }) => {
      exchange.sendJson(200, await backups.recover(named(keyspace), { ...options, lostNodes }));
    },
  ),
];

function named(keyspace: string | undefined): string {
  if (keyspace === undefined) throw invalidValue('keyspace', keyspace, 'the name of a keyspace');
  return keyspace;
}

function parseNodes(text: string | undefined, field: string): readonly number[] {
  const ids = parseText(text, field).split(',');
  if (ids.every((id) => /^[1-9]\d{0,8}$/.test(id))) return [...new Set(ids.map(Number))];
  throw invalidValue(field, text, 'node ids, separated by commas');
}

function parseSource(text: string | undefined, field: string): 'empty' | 'backup' {
  if (text === 'empty' || text === 'backup') return text;
  throw invalidValue(field, text, 'empty or backup');
}

/** The headers are sent with the first chunk, so that an early failure has its own status. */
async function send(exchange: Exchange, { revision, bytesEstimate, chunks, close }: Backup): Promise<void> {
  const { response } = exchange;
  try {
    for await (const chunk of chunks) {
      if (exchange.isGone) return;
      if (!response.headersSent) {
        exchange.begin(200, [
          'Content-Type',
          'application/octet-stream',
          'Cache-Control',
          'no-store',
          'X-Kvorum-Revision',
          String(revision),
          'X-Kvorum-Bytes-Estimate',
          String(bytesEstimate),
        ]);
      }
      if (!response.write(chunk)) await drained(exchange);
    }
    response.end();
  } finally {
    close();
  }
}
