// One client for the whole application, and a storage for the throttler.
import { Global, Inject, Module, type OnApplicationShutdown } from '@nestjs/common';
import type { ThrottlerStorage } from '@nestjs/throttler';
import { type Client, connect, type Kv } from 'kvorum/client';

export const KV = Symbol('kvorum');

@Global()
@Module({
  providers: [{ provide: KV, useFactory: () => connect(process.env.KVORUM_ENDPOINTS?.split(',')) }],
  exports: [KV],
})
export class KvorumModule implements OnApplicationShutdown {
  constructor(@Inject(KV) readonly kv: Client) {}

  /** The last hook: by now, workers and requests have ended. */
  onApplicationShutdown(): Promise<void> {
    return this.kv.close();
  }
}

/** A visitor is blocked until the end of the window, whatever `blockDuration` says. */
export function throttlerStorage(kv: Kv): ThrottlerStorage {
  return {
    async increment(key, per, limit, _blockDuration, name) {
      const { allowed, remaining, resetMs } = await kv.rateLimit(`throttler/${name}/${key}`, { limit, per });
      const seconds = Math.ceil(resetMs / 1_000);
      return { totalHits: limit - remaining, isBlocked: !allowed, timeToExpire: seconds, timeToBlockExpire: seconds };
    },
  };
}
