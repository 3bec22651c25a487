/** Reads a node's `/health`. The schemas have only the fields that commands show. */
import { z } from 'zod';
import { CommandError } from '../command-error.js';
import { readAnswerError } from './answer-error.js';
import type { Endpoint } from './endpoint.js';
import { readShown } from './json-answer.js';
import { ask } from './request.js';

const shardStatus = z.object({
  shard: z.number(),
  keyspace: z.string(),
  role: z.string(),
  leader: z.number().nullish(),
  term: z.number(),
  commitIndex: z.number(),
  appliedIndex: z.number(),
  revision: z.number(),
  /** Only for callers with the ability observe. */
  keys: z.number().optional(),
});

const memberStatus = z.object({
  nodeId: z.number(),
  peerAddress: z.string().nullish(),
  clientAddress: z.string().nullish(),
  isSelf: z.boolean(),
  isConnected: z.boolean(),
  isLeader: z.boolean(),
  membership: z.enum(['voter', 'learner', 'none']),
});

export const nodeStatus = z.object({
  nodeId: z.number(),
  version: z.string(),
  clusterId: z.string(),
  state: z.string(),
  isReady: z.boolean(),
  warnings: z.array(z.string()),
  shards: z.array(shardStatus),
  members: z.array(memberStatus),
  storage: z.string(),
  uptimeMs: z.number(),
});

/** For callers without credentials. */
const healthOnly = z.strictObject({ health: z.unknown().nonoptional() });

export type SeenStatus = z.infer<typeof nodeStatus>;
export type SeenShard = z.infer<typeof shardStatus>;

/** Asks one endpoint. Throws NoAnswerError, or a {@link CommandError} if the answer has another format. */
export async function fetchStatus(
  endpoint: Omit<Endpoint, 'address'>,
  timeoutMs: number,
): Promise<{ status: SeenStatus; raw: unknown }> {
  // With `strictHealth`, only this parameter gets the status.
  const answer = await ask(endpoint, 'GET', '/health?status', timeoutMs);
  // The credentials were refused, or could not be checked.
  if ([401, 403, 429, 503].includes(answer.status)) throw await readAnswerError(answer);
  const foreignAnswer = `unexpected answer to /health (HTTP ${answer.status}); is this a kvorum node?`;
  const { shown: status, raw } = await readShown(answer, nodeStatus.or(healthOnly), foreignAnswer);
  if ('nodeId' in status) return { status, raw };
  const hint = 'Sign in: kvorum login USER';
  throw new CommandError('denied', 'the node shows its status only to users', { code: 'UNAUTHENTICATED', hint });
}

/** The shard of the default keyspace. */
export function defaultShard(status: SeenStatus): SeenShard | undefined {
  return status.shards.find(({ keyspace }) => keyspace === 'default') ?? status.shards.at(-1);
}

/** Shows a pre-candidate as a candidate. */
export function showRole(role: string): string {
  return role === 'preCandidate' ? 'candidate' : role;
}
