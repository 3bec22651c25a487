/**
 * A watch that goes through the stream of etcd's API, beside a second watch of all keys, and often asks for progress.
 * Its reader gets progress as an empty batch, so the checker of watches holds it to its promise.
 */
import { WatchStream, type WatchStreamRequest } from '@kvorum/server/internal/api/etcd/watch-stream.js';
import type { Random } from '@kvorum/server/internal/env/env.js';
import type { Server } from '@kvorum/server/internal/node/server.js';
import type { Watch, WatchBatch, WatchOptions } from '@kvorum/server/internal/service/kv-service.js';
import { chance } from '../world/chance.js';

const [OWN_ID, OTHER_ID] = [1n, 2n];

/** @param progressShare how many of the answers are followed by a progress request */
export async function etcdWatch(
  node: Server,
  options: WatchOptions,
  random: Random,
  progressShare: number,
): Promise<Watch> {
  const revision = (): number => node.status().shards.find(({ keyspace }) => keyspace === 'default')?.revision ?? 0;
  const stream = new WatchStream({ open: (wanted) => node.kv.watch(wanted), revision });
  const waiting: WatchStreamRequest[] = [
    { kind: 'create', id: OWN_ID, options },
    { kind: 'progress' },
    { kind: 'create', id: OTHER_ID, options: { fromRevision: 0 } },
  ];
  let wake: (() => void) | undefined;
  const requestProgress = (): void => {
    waiting.push({ kind: 'progress' });
    wake?.();
  };

  async function* requests(): AsyncGenerator<WatchStreamRequest> {
    for (;;) {
      yield* waiting.splice(0);
      if (waiting.length === 0) await new Promise<void>((resolve) => (wake = resolve));
    }
  }

  async function* batches(): AsyncGenerator<WatchBatch> {
    for await (const answer of answers) {
      if (answer.kind === 'canceled' && answer.id === OWN_ID) throw answer.reason ?? new Error('canceled unasked');
      if (answer.kind === 'progress') yield { revision: answer.revision, events: [], isFragment: false };
      if (answer.kind !== 'events') continue;
      if (chance(random, progressShare)) requestProgress();
      if (answer.id === OWN_ID) yield { revision: answer.revision, events: answer.events, isFragment: false };
    }
  }

  const answers = stream.answers(requests());
  const { value: first } = await answers.next();
  if (first.kind === 'refused') {
    stream.close();
    throw first.reason;
  }
  const fromRevision = options.fromRevision || first.revision + 1;
  return { fromRevision, batches: batches(), requestProgress, close: () => stream.close() };
}
