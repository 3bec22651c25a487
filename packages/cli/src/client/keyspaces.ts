/** HTTP requests for keyspaces and their moves. The schemas have only the fields that commands show. */
import { isKeyspaceName, keyspaceNamesAllowed } from '@kvorum/protocol';
import { z } from 'zod';
import { CommandError } from '../command-error.js';
import type { Terminal } from '../terminal.js';
import { askCluster, keyspaceInfo, type SeenKeyspace, withQuery } from './cluster.js';
import type { ConnectionFlags } from './connection.js';
import type { ShownAnswer } from './json-answer.js';

const keyspaceList = z.object({ keyspaces: z.array(keyspaceInfo) });

const rebalance = z.object({
  isPaused: z.boolean(),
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
});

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

/** Resolves with the answer. */
export async function dropKeyspace(terminal: Terminal, flags: ConnectionFlags, name: string): Promise<unknown> {
  const target = withQuery(pathOf(name), { timeout: flags.timeout });
  return (await askCluster(terminal, flags, 'DELETE', target, z.looseObject({}))).raw;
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
