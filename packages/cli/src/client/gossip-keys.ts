/** HTTP requests for `kvorum gossip-keys`. Never sends a key over an unencrypted network connection. */
import { networkInterfaces } from 'node:os';
import { isLoopback } from '@kvorum/server/options/address.js';
import { z } from 'zod';
import { CommandError } from '../command-error.js';
import type { Terminal } from '../terminal.js';
import { askAny } from './ask-any.js';
import type { ConnectionFlags } from './connection.js';
import { readEndpoints } from './endpoint.js';
import { readShown, type ShownAnswer, unexpectedAnswer } from './json-answer.js';

const keyReport = z.object({
  isSame: z.boolean(),
  nodes: z.array(
    z.object({
      nodeId: z.number(),
      peerAddress: z.string(),
      keys: z.array(z.string()),
      extras: z.array(z.string()),
      error: z.string().optional(),
    }),
  ),
});

export type SeenGossipKeys = z.infer<typeof keyReport>;

/** Longer than all steps of a change take, in milliseconds. */
const WAIT_MS_DEFAULT = 60_000;

export interface GossipKeyRequest {
  /** Undefined: only list the keys. */
  readonly verb?: 'install' | 'use' | 'remove' | 'rotate';
  /** The fingerprint of a key that the nodes have. */
  readonly fingerprint?: string;
  /** The content of a key file. */
  readonly keys?: Uint8Array;
  readonly isForced?: boolean | undefined;
}

/** Resolves with the fingerprints of all nodes' keys after the change. Throws a {@link CommandError}. */
export async function askGossipKeys(
  terminal: Terminal,
  flags: ConnectionFlags,
  { verb, fingerprint, keys, isForced = false }: GossipKeyRequest,
): Promise<ShownAnswer<SeenGossipKeys>> {
  const endpoints = readEndpoints(flags, terminal.env);
  const open = endpoints.find(({ host, url }) => !url.startsWith('https:') && !isThisMachine(host));
  if (open !== undefined) {
    const allowed = 'a node on this machine, or https';
    const message = `refusing to send gossip keys unencrypted to ${open.url}: use https, or run the command on the machine of the node`;
    throw new CommandError('usage', message, { code: 'INVALID_OPTION', fields: { option: 'endpoint', allowed } });
  }
  const path = verb === undefined ? '/cluster/gossip-keys' : `/cluster/gossip-keys/${verb}`;
  const query = [...(fingerprint === undefined ? [] : [`key=${fingerprint}`]), ...(isForced ? ['force'] : [])];
  const target = query.length === 0 ? path : `${path}?${query.join('&')}`;
  const method = verb === undefined ? 'GET' : 'PUT';
  const answer = await askAny(endpoints, { method, target, waitMs: flags.timeout ?? WAIT_MS_DEFAULT, body: keys });
  return readShown(answer, keyReport, unexpectedAnswer(path));
}

function isThisMachine(host: string): boolean {
  if (isLoopback(host)) return true;
  return Object.values(networkInterfaces()).some((all) => all?.some(({ address }) => address === host));
}
