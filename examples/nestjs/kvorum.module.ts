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

/** A visitor's counter expires with the window. The first refused request gives it the time of the block instead. */
export function throttlerStorage(kv: Kv): ThrottlerStorage {
  return {
    async increment(visitor, windowMs, limit, blockMs, name) {
      const key = `throttler/${name}/${visitor}`;
      const { value: totalHits } = await kv.increment(key, { ttl: windowMs });
      if (totalHits === limit + 1 && blockMs > 0) await kv.expire(key, blockMs);
      const seconds = Math.ceil(((await kv.get(key))?.ttlMs ?? 0) / 1_000);
      return { totalHits, isBlocked: totalHits > limit, timeToExpire: seconds, timeToBlockExpire: seconds };
    },
  };
}
