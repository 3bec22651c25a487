/** The methods of mökv's api.KV, on the same operations as kvorum.v1.KV. Keys are text here. */
import { Buffer } from 'node:buffer';
import { TextDecoder } from 'node:util';
import type { Init } from '@kvorum/protocol';
import { kvMethods, type GetResponse } from '@kvorum/protocol/api/kv.js';
import { operations } from '../../service/operations/operations.js';
import { forgetRow, pacedList } from '../paced-streams.js';
import { kvStatus } from './kv-errors.js';
import { keyNotFound } from './kv-service-table.js';
import { type MethodCall, serviceRows } from './method-row.js';
import { getServers } from './servers.js';

export const apiKvRows = serviceRows(kvMethods, kvStatus, {
  get: {
    access: 'read',
    answer: async ({ key }, call) => {
      const found = await call.execute(operations.get, '', { key: Buffer.from(key), options: {} });
      if (found.kv === undefined) throw keyNotFound(found.revision);
      return { key, value: found.kv.value };
    },
  },
  set: {
    access: 'write',
    answer: ({ key, value }, call) =>
      call.execute(operations.put, '', { key: Buffer.from(key), value, options: {} }).then(ok),
  },
  delete: {
    access: 'write',
    answer: ({ key }, call) => call.execute(operations.delete, '', { key: Buffer.from(key), options: {} }).then(ok),
  },
  list: { access: 'read', answer: (_request, call) => textRows(call) },
  getServers: { access: 'user', isDiscovery: true, answer: (_request, call) => getServers('', call) },
});

function ok(): { ok: boolean } {
  return { ok: true };
}

/** All rows with a text key. */
async function* textRows(call: MethodCall): AsyncGenerator<Init<GetResponse>> {
  const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
  const { pages } = await pacedList(call, {}, (rest) => call.execute(operations.list, '', rest));
  for await (const page of pages) {
    for (const row of page) {
      const key = textOf(decoder, row.key);
      if (key === undefined) continue;
      const response = { key, value: row.value };
      yield response;
      forgetRow(response);
    }
  }
}

function textOf(decoder: TextDecoder, key: Uint8Array): string | undefined {
  try {
    return decoder.decode(key);
  } catch {
    return undefined;
  }
}
