/**
 * `GET /backup`: the default keyspace at one revision with its history, as a stream in the backup format. The stream is
 * sent as fast as the client reads. After an error the final chunk is not sent, so that the client can tell that the
 * backup is incomplete.
 */
import { KvorumError } from '@kvorum/protocol';
import type { Backup } from '../../service/kv-service.js';
import { operations } from '../../service/operations.js';
import { asFormat1 } from '../../storage/format-1-backup.js';
import { drained } from './drained.js';
import type { Exchange } from './exchange.js';
import { parseFlag, parseText, parseTimeout } from './query.js';
import { route } from './route.js';

const PATH = '/backup';
const parameters = { keyspace: parseText, serializable: parseFlag, timeout: parseTimeout };

export const backupRoute = route(
  { name: 'backup', methods: ['GET'], path: PATH, parameters, access: 'backup', ports: 'client', hint: PATH },
  async (exchange, { keyspace, serializable, timeout }) => {
    if (keyspace !== undefined && keyspace !== 'default') {
      throw new KvorumError('KEYSPACE_NOT_FOUND', `unknown keyspace ${JSON.stringify(keyspace.slice(0, 64))}`, {
        field: 'keyspace',
        allowed: 'default',
      });
    }
    const consistency = serializable === true ? 'serializable' : 'linearizable';
    await send(exchange, await exchange.execute(operations.backup, { consistency }, timeout));
  },
);

/** The headers are sent with the first chunk, so that an early failure has its own status. */
async function send(exchange: Exchange, { revision, bytesEstimate, chunks, close }: Backup): Promise<void> {
  const { request, response } = exchange;
  // The `kvorum backup` of versions that know only format 1 sends neither header.
  const isOldCommand = request.headers['user-agent'] === undefined && request.headers['accept'] === undefined;
  try {
    for await (const chunk of isOldCommand ? asFormat1(chunks) : chunks) {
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
