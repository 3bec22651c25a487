/** Names as the system resolves them (including the hosts file), and SRV records from its name servers. */
import { systemWords } from '@kvorum/protocol';
import { resolveSrv } from 'node:dns/promises';
import { lookUpAll } from '@kvorum/grpc/internal/node/lookup.js';
import { errorCode } from './disk-failure.js';
import type { Names } from './names.js';
import { NetworkError } from './network.js';

export const realNames: Names = {
  addresses: (host) => named(host, lookUpAll(host, { order: 'verbatim' })),
  async service(name) {
    const found = await named(name, resolveSrv(name));
    const byWish = [...found].sort((a, b) => a.priority - b.priority || b.weight - a.weight);
    return byWish.map((record) => ({ host: record.name, port: record.port }));
  },
};

async function named<T>(name: string, answer: Promise<T>): Promise<T> {
  try {
    return await answer;
  } catch (cause) {
    const code = errorCode(cause);
    throw new NetworkError(`cannot resolve ${name} (${systemWords(code)})`, code, cause);
  }
}
