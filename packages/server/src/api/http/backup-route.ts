/**
 * `GET /backup`: keyspaces with their history, as a stream in the backup format. The stream is sent as fast as the
 * client reads. After an error the final chunk is not sent, so that the client can tell that the backup is incomplete.
 * `POST /restore` loads one keyspace from such a stream.
 */
import { RAISE_BY_MAX } from '../../storage/restored-state.js';
import type { Backup } from '../../service/kv-service.js';
import { asFormat1 } from '../../storage/format-1-backup.js';
import { BACKUP_FORMAT } from '../../storage/snapshot-format.js';
import { streamBody } from './body.js';
import { drained } from './drained.js';
import type { Exchange } from './exchange.js';
import { invalidValue } from './invalid.js';
import { integerIn, parseFlag, parseText, parseTimeout } from './query.js';
import { route } from './route.js';

const PATH = '/backup';
/** How long an upload may stay silent. */
const UPLOAD_IDLE_MS = 60_000;
const parameters = {
  keyspace: parseText,
  serializable: parseFlag,
  skipUnavailable: parseFlag,
  format: integerIn(BACKUP_FORMAT, BACKUP_FORMAT),
  timeout: parseTimeout,
};

export const backupRoute = route(
  { name: 'backup', methods: ['GET'], path: PATH, parameters, access: 'backup', ports: 'client', hint: PATH },
  async (exchange, { keyspace, serializable, skipUnavailable, format, timeout: timeoutMs }, { backups }) => {
    const consistency = serializable === true ? 'serializable' : 'linearizable';
    const backup = await backups.open({ keyspace, consistency, skipUnavailable, timeoutMs }, 'remote');
    await send(exchange, format === undefined ? { ...backup, chunks: asFormat1(backup.chunks) } : backup);
  },
);

export const restoreRoute = route(
  {
    name: 'backup',
    methods: ['POST'],
    path: '/restore',
    parameters: { keyspace: parseText, bumpRevision: integerIn(0, RAISE_BY_MAX) },
    access: 'root',
    ports: 'client',
  },
  async (exchange, { keyspace, bumpRevision }, { backups }) => {
    if (keyspace === undefined) throw invalidValue('keyspace', keyspace, 'the name of a keyspace in the backup');
    exchange.sendJson(200, await backups.restore(keyspace, streamBody(exchange, UPLOAD_IDLE_MS), bumpRevision));
  },
);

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
