// A NestJS app that adds jobs, does them, and shares its rate limit with its other processes.
// `node dist/main.js [port]`; KVORUM_ENDPOINTS names the nodes.
import { setTimeout } from 'node:timers/promises';
import {
  Controller,
  Inject,
  Injectable,
  Module,
  type OnApplicationBootstrap,
  type OnModuleDestroy,
  Param,
  Post,
} from '@nestjs/common';
import { APP_GUARD, NestFactory } from '@nestjs/core';
import { ThrottlerGuard, ThrottlerModule } from '@nestjs/throttler';
import type { Job, Kv } from 'kvorum/client';
import { KV, KvorumModule, throttlerStorage } from './kvorum.module.js';

interface Email {
  readonly to: string;
}

@Controller('emails')
class EmailController {
  constructor(@Inject(KV) readonly kv: Kv) {}

  @Post(':to')
  add(@Param('to') to: string): Promise<string> {
    return this.kv.queue<Email>('emails').add({ to });
  }
}

@Injectable()
class EmailWorker implements OnApplicationBootstrap, OnModuleDestroy {
  readonly #stop = new AbortController();
  #working: Promise<void> | undefined;

  constructor(@Inject(KV) readonly kv: Kv) {}

  /** `work` runs until it is stopped, so it is not awaited here. If it fails for good, the process ends. */
  onApplicationBootstrap(): void {
    const options = { concurrency: 5, signal: this.#stop.signal };
    this.#working = this.kv.queue<Email>('emails').work((job) => this.#send(job), options);
  }

  /** Takes no more jobs, and waits for those that run. */
  async onModuleDestroy(): Promise<void> {
    this.#stop.abort();
    await this.#working;
  }

  async #send({ value }: Job<Email>): Promise<void> {
    console.log(`sending to ${value.to}`);
    await setTimeout(500);
    console.log(`sent to ${value.to}`);
  }
}

@Module({
  imports: [
    KvorumModule,
    ThrottlerModule.forRootAsync({
      inject: [KV],
      useFactory: (kv: Kv) => ({
        throttlers: [{ limit: 3, ttl: 60_000, blockDuration: 600_000 }],
        storage: throttlerStorage(kv),
      }),
    }),
  ],
  controllers: [EmailController],
  providers: [EmailWorker, { provide: APP_GUARD, useClass: ThrottlerGuard }],
})
class AppModule {}

const app = await NestFactory.create(AppModule, { logger: ['error', 'warn'] });
app.enableShutdownHooks();
await app.listen(process.argv[2] ?? 8080, '127.0.0.1');
console.log(await app.getUrl());
