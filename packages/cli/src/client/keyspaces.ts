/** HTTP requests for keyspaces and their moves. The schemas have only the fields that commands show. */
import { isKeyspaceName, keyspaceNamesAllowed } from '@kvorum/protocol';
import { z } from 'zod';
import { CommandError } from '../command-error.js';
import type { Terminal } from '../terminal.js';
import { askAny } from './ask-any.js';
import { askCluster, keyspaceInfo, type SeenKeyspace, shardInfo, splitInfo, withQuery } from './cluster.js';
import type { ConnectionFlags } from './connection.js';
import { readEndpoints } from './endpoint.js';
import { readShown, type ShownAnswer, unexpectedAnswer } from './json-answer.js';

const keyspaceList = z.object({ keyspaces: z.array(keyspaceInfo) });

const keyLocation = z.object({ keyspace: z.string(), slot: z.number().nullable(), shard: shardInfo });

const rebalance = z.object({
  isPaused: z.boolean(),
  waitingForRoom: z.number().default(0),
  movesLeft: z.number(),
  bytesLeft: z.number(),
  msLeft: z.number().nullable(),
  moves: z.array(
    z.object({
      keyspace: z.string(),
      shard: z.number(),
      from: z.number().nullable(),
      to: z.number().nullable(),
      state: z.string(),
      bytes: z.number(),
      copiedBytes: z.number(),
    }),
  ),
  splits: z.array(splitInfo.extend({ keyspace: z.string(), shard: z.number(), bytes: z.number() })).default([]),
});

const loadedKeyspace = z.object({
  name: z.string(),
  shard: z.number(),
  revision: z.number(),
  bumpedRevision: z.number(),
});

const nodeIds = z.array(z.number());

const recovery = z.object({
  name: z.string(),
  isSharded: z.boolean(),
  shardCount: z.number(),
  shards: z.array(
    z.object({
      id: z.number(),
      slots: z.tuple([z.number(), z.number()]),
      lostNodes: nodeIds,
      copies: z.array(
        z.object({
          nodeId: z.number(),
          lastIndex: z.number(),
          lastTerm: z.number(),
          revision: z.number(),
          keys: z.number(),
          isCorrupt: z.boolean(),
        }),
      ),
      parent: z.number().optional(),
      damaged: nodeIds,
      successor: z.object({ replicas: nodeIds, planned: nodeIds }).nullable(),
    }),
  ),
  otherKeyspaces: z.array(z.string()),
});

/** A survey waits for replicas that are being opened, and a recovery makes three of them. */
const RECOVERY_MS = 30_000;
/** How long a node may take no data, and how long it may need after the last: it reads the whole store once more. */
const UPLOAD_IDLE_MS = 300_000;

export type LoadedKeyspace = z.infer<typeof loadedKeyspace>;
export type SeenLocation = z.infer<typeof keyLocation>;
export type SeenRecovery = z.infer<typeof recovery>;
export type SeenRebalance = z.infer<typeof rebalance>;

export function fetchKeyspaces(
  terminal: Terminal,
  flags: ConnectionFlags,
): Promise<ShownAnswer<z.infer<typeof keyspaceList>>> {
  return askCluster(terminal, flags, 'GET', '/keyspaces', keyspaceList);
}

/** GET describes, PUT creates, POST alters. */
export function askKeyspace(
  terminal: Terminal,
  flags: ConnectionFlags,
  method: 'GET' | 'PUT' | 'POST',
  name: string,
  query: Parameters<typeof withQuery>[1] = {},
): Promise<ShownAnswer<SeenKeyspace>> {
  return askCluster(terminal, flags, method, withQuery(pathOf(name), query), keyspaceInfo);
}

export function locateKey(
  terminal: Terminal,
  flags: ConnectionFlags,
  name: string,
  key: Uint8Array,
): Promise<ShownAnswer<SeenLocation>> {
  // Only reserved and binary bytes, so that a long key fits into the request.
  const encoded = Buffer.from(key)
    .toString('latin1')
    .replace(/[^\w./:-]/g, (byte) => `%${byte.charCodeAt(0).toString(16).padStart(2, '0')}`);
  return askCluster(terminal, flags, 'GET', `${pathOf(name)}/locate?key=${encoded}`, keyLocation);
}

/** Resolves with the answer. */
export async function dropKeyspace(terminal: Terminal, flags: ConnectionFlags, name: string): Promise<unknown> {
  const target = withQuery(pathOf(name), { timeout: flags.timeout });
  return (await askCluster(terminal, flags, 'DELETE', target, z.looseObject({}))).raw;
}

/** Without `query`, it changes nothing. */
export function askRecovery(
  terminal: Terminal,
  flags: ConnectionFlags,
  name: string,
  query?: Parameters<typeof withQuery>[1],
): Promise<ShownAnswer<SeenRecovery>> {
  const target = withQuery('/recover', { keyspace: name, ...query });
  return askCluster(
    terminal,
    { ...flags, timeout: RECOVERY_MS },
    query === undefined ? 'GET' : 'POST',
    target,
    recovery,
  );
}

/** @param body opens a backup from its beginning */
export async function uploadKeyspace(
  terminal: Terminal,
  flags: ConnectionFlags & { readonly bumpRevision?: number; readonly allowMissing?: boolean; readonly shard?: number },
  name: string,
  body: () => AsyncIterable<Uint8Array>,
): Promise<LoadedKeyspace> {
  const { bumpRevision, allowMissing, shard } = flags;
  const target = withQuery('/restore', { keyspace: name, bumpRevision, allowMissing, shard });
  const unknownHint = `The keyspace ${name} may not be restored. Type the command again.`;
  const request = { method: 'POST', target, waitMs: UPLOAD_IDLE_MS, body, unknownHint } as const;
  const answer = await askAny(readEndpoints(flags, terminal.env), request);
  return (await readShown(answer, loadedKeyspace, unexpectedAnswer(target))).shown;
}

/** Without `verb`, it changes nothing. */
export function askRebalance(
  terminal: Terminal,
  flags: ConnectionFlags,
  verb?: 'pause' | 'resume',
): Promise<ShownAnswer<SeenRebalance>> {
  if (verb === undefined) return askCluster(terminal, flags, 'GET', '/cluster/rebalance', rebalance);
  return askCluster(terminal, flags, 'POST', `/cluster/rebalance/${verb}`, rebalance);
}

function pathOf(name: string): string {
  const shown = JSON.stringify(name.slice(0, 80));
  if (isKeyspaceName(name)) return `/keyspaces/${name}`;
  throw new CommandError('usage', `invalid keyspace name ${shown}; allowed: ${keyspaceNamesAllowed}`, {
    code: 'INVALID_ARGUMENT',
    fields: { field: 'name', allowed: keyspaceNamesAllowed },
  });
}
