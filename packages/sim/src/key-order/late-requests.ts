/**
 * Delays some writes on their way to a node, as a proxy can. Later messages pass them, and they arrive even if their
 * calls have ended. A slow link does neither: it keeps the order of its bytes, and delivers the cancellation, too.
 */
import type { Connections } from '@kvorum/client';
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';
import type { ClientHost } from '../api-clients/client-host.js';
import { chance, spread } from '../world/chance.js';

const LATE_SHARE = 0.1;
export const LATE_MS_MAX = 4_000;

const delayed: ReadonlySet<string> = new Set(
  (['set', 'delete', 'increment', 'expire', 'txn', 'batch'] as const).map((name) => kvMethods[name].path),
);

export function withLateRequests(connections: Connections, { processor, random }: ClientHost): Connections {
  return {
    open(address, tokenFor) {
      const channel = connections.open(address, tokenFor);
      const unary = channel.unary.bind(channel);
      channel.unary = (path, request, options) => {
        if (!delayed.has(path) || !chance(random, LATE_SHARE)) return unary(path, request, options);
        const copy = request.slice();
        const send = (): void => void unary(path, copy, options).catch(() => undefined);
        processor.setTimer(spread(random, 20, LATE_MS_MAX), send);
        const lost = { code: 14, message: 'the proxy has closed the connection', delivery: 'unknown' };
        return new Promise((_, reject) => {
          processor.setTimer(spread(random, 1, 200), () => reject(Object.assign(new Error(), lost)));
        });
      };
      return channel;
    },
  };
}
