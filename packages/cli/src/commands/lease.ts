/** `kvorum lease`: manages leases. */
import { setTimeout as sleep } from 'node:timers/promises';
import { showQuantity } from '@kvorum/client/internal/base/quantity.js';
import { Command, Option } from 'commander';
import { z } from 'zod';
import { bytesOfField, showOnOneLine } from '../bytes-text.js';
import { askKeys, askList } from '../client/ask-keys.js';
import { withQuery } from '../client/cluster.js';
import type { ListPiece } from '../client/json-list.js';
import { CommandError, usageError } from '../command-error.js';
import { listenForStop } from '../node/stop-requests.js';
import { formatTable, printJson, printLine, printLines, printPaced } from '../output.js';
import type { Terminal } from '../terminal.js';
import { addDataFlags, type ClientFlags, readLease, readTtl, sameKeyspace } from './client-flags.js';

const lease = z.object({ id: z.string(), ttlMs: z.number(), remainingMs: z.number(), owner: z.string().optional() });
const leases = z.object({ leases: z.array(lease) });
const leaseWithKeys = lease.extend({
  keys: z.array(z.object({ key: z.string().optional(), keyBase64: z.string().optional() })),
});
const revoked = z.object({ deleted: z.number(), revision: z.number() });
const revokedStep = z.object({ revoked: z.number(), deleted: z.number(), cursor: z.number().optional() });

type Lease = z.infer<typeof lease>;

interface GrantFlags extends ClientFlags {
  readonly id?: bigint;
  readonly for?: string;
}

const EXAMPLES = `
Example of a service that is listed while it runs:
  id=$(kvorum lease grant 30s)
  kvorum put services/web/1 10.0.0.7:80 --lease $id
  kvorum lease keep-alive $id`;

/** The upper bound for a pause, because timers overflow with very long delays. */
const PAUSE_MS_MAX = 86_400_000;

/** A longer list is aligned and printed in parts of this many rows. */
const TABLE_ROWS = 10_000;

export function leaseCommand(terminal: Terminal): Command {
  return new Command('lease')
    .summary('create, show and revoke leases')
    .description(
      'Keys that are written with a lease are deleted together when the lease ends: when the lease is revoked, or gets no keep-alive within its time to live.',
    )
    .addHelpText('after', EXAMPLES)
    .addCommand(grantCommand(terminal))
    .addCommand(listCommand(terminal))
    .addCommand(showCommand(terminal))
    .addCommand(keepAliveCommand(terminal))
    .addCommand(revokeCommand(terminal));
}

function grantCommand(terminal: Terminal): Command {
  const command = new Command('grant')
    .summary('create a lease and print its id')
    .argument('<ttl>', 'time to live without a keep-alive, such as 30s', readTtl)
    .addOption(new Option('--id <id>', 'id of the new lease (default: any free id)').argParser(readLease))
    .option('--for <key>', 'needed in a sharded keyspace: the lease can hold this key, and all keys with its {tag}');
  return addDataFlags(terminal, command)
    .addHelpText(
      'after',
      "\nExamples:\n  kvorum lease grant 30s\n  kvorum lease grant 30s --keyspace sessions --for '{ann}'",
    )
    .action(async (ttlMs: number, flags: GrantFlags) => {
      const id = flags.id === undefined ? '' : `&id=${flags.id}`;
      const key = flags.for === undefined ? '' : `&key=${encodeURIComponent(flags.for)}`;
      const request = { method: 'POST', target: `/leases?ttl=${ttlMs}ms${id}${key}` } as const;
      const { shown, raw } = await askKeys(terminal, flags, request, lease).catch((error: unknown) => {
        throw explainGrant(error, ttlMs, flags);
      });
      if (flags.json === true) printJson(terminal.stdout, raw);
      else printLine(terminal.stdout, shown.id);
    });
}

/** The API calls the key of a lease `key`, but `--key` is the file for TLS. */
function explainGrant(error: unknown, ttlMs: number, flags: GrantFlags): unknown {
  if (!(error instanceof CommandError)) return error;
  const { exit, message, code, fields } = error;
  const grant = `${sameKeyspace('lease grant', flags)} ${showQuantity(ttlMs, 'ms')} --for KEY`;
  if (code === 'CROSS_SLOT')
    return usageError('the id of --id has another slot than the key of --for', `Leave out --id: ${grant}`);
  if (flags.key !== undefined && fields['option'] === 'cert') {
    return new CommandError(exit, message, { code, fields, hint: `To create a lease for a key: ${grant}` });
  }
  if (code !== 'INVALID_ARGUMENT' || fields['field'] !== 'key' || flags.for !== undefined) return error;
  const hint = `Name one of its keys; the others need the same {tag}: ${grant}`;
  return new CommandError('usage', 'in a sharded keyspace, a lease holds only keys of one slot', {
    code,
    fields,
    hint,
  });
}

function listCommand(terminal: Terminal): Command {
  return addDataFlags(terminal, new Command('list').alias('ls').summary('show all leases'))
    .addHelpText('after', '\nExample:\n  kvorum lease list')
    .action(async (flags: ClientFlags) => {
      const pieces = askList(terminal, flags, '/leases', leases);
      await (flags.json === true ? printPieces(terminal, pieces) : printLeases(terminal, pieces));
    });
}

function showCommand(terminal: Terminal): Command {
  return addDataFlags(terminal, idCommand('show', 'show a lease and its keys'))
    .alias('timetolive')
    .addHelpText('after', '\nExample:\n  kvorum lease show 7')
    .action(async (id: bigint, flags: ClientFlags) => {
      const pieces = askList(terminal, flags, `/leases/${id}?keys`, leaseWithKeys);
      await (flags.json === true ? printPieces(terminal, pieces) : printKeys(terminal, pieces));
    });
}

function keepAliveCommand(terminal: Terminal): Command {
  const command = idCommand('keep-alive', 'keep a lease alive until Ctrl-C')
    .description(
      'Renews the lease until Ctrl-C, through another node if one fails. Exit code 1 if the lease expires or is revoked.',
    )
    .option('--once', 'send one keep-alive and exit');
  return addDataFlags(terminal, command, 'time limit for each answer (default: 10s)')
    .addHelpText('after', '\nExample:\n  kvorum lease keep-alive 7')
    .action(async (id: bigint, flags: ClientFlags & { readonly once?: boolean }) => {
      const first = await keepAlive(terminal, flags, id);
      if (flags.once !== true) await keepAliveOn(terminal, flags, first.shown);
      else if (flags.json === true) printJson(terminal.stdout, first.raw);
      else printLine(terminal.stdout, `ok, the lease expires in ${showQuantity(first.shown.ttlMs, 'ms')}`);
    });
}

function revokeCommand(terminal: Terminal): Command {
  const command = new Command('revoke')
    .summary('revoke a lease and delete its keys')
    .argument('[id]', 'id of the lease', readLease)
    .option('--owner <user>', 'instead of one lease, all of this owner; needs root');
  return addDataFlags(terminal, command)
    .addHelpText('after', '\nExamples:\n  kvorum lease revoke 7\n  kvorum lease revoke --owner shop')
    .action(async (id: bigint | undefined, flags: ClientFlags & { readonly owner?: string }) => {
      if ((id === undefined) === (flags.owner === undefined))
        throw usageError('give either the id of a lease or --owner', `To see both: ${sameKeyspace('lease ls', flags)}`);
      if (flags.owner !== undefined) return revokeOfOwner(terminal, flags, flags.owner);
      const { shown, raw } = await askKeys(terminal, flags, { method: 'DELETE', target: `/leases/${id}` }, revoked);
      if (flags.json === true) printJson(terminal.stdout, raw);
      else printLine(terminal.stdout, `lease revoked, keys deleted: ${shown.deleted}, revision ${shown.revision}`);
    });
}

async function revokeOfOwner(terminal: Terminal, flags: ClientFlags, owner: string): Promise<void> {
  const sum = { revoked: 0, deleted: 0 };
  for (let cursor: number | undefined = 0; cursor !== undefined;) {
    const target: string = withQuery('/leases', { owner, cursor: String(cursor) });
    const { shown } = await askKeys(terminal, flags, { method: 'DELETE', target }, revokedStep);
    sum.revoked += shown.revoked;
    sum.deleted += shown.deleted;
    ({ cursor } = shown);
  }
  if (flags.json === true) printJson(terminal.stdout, sum);
  else printLine(terminal.stdout, `leases of ${owner} revoked: ${sum.revoked}, keys deleted: ${sum.deleted}`);
}

function idCommand(name: string, summary: string): Command {
  return new Command(name).summary(summary).argument('<id>', 'id of the lease', readLease);
}

function keepAlive(terminal: Terminal, flags: ClientFlags, id: bigint | string): ReturnType<typeof askKeys<Lease>> {
  return askKeys(terminal, flags, { method: 'POST', target: `/leases/${id}/keep-alive` }, lease);
}

/** Sends three keep-alives per ttl. Retries a failed one quickly, until the lease has certainly expired. */
async function keepAliveOn(terminal: Terminal, flags: ClientFlags, { id, ttlMs }: Lease): Promise<void> {
  const stop = listenForStop(terminal.control, false);
  const pause = (ms: number): Promise<void> => sleep(Math.min(ms, PAUSE_MS_MAX), undefined, { signal: stop.signal });
  printLine(terminal.stderr, `keeping lease ${id} alive; stop with Ctrl-C`);
  const timeout = Math.max(100, Math.min(flags.timeout ?? PAUSE_MS_MAX, 10_000, Math.floor(ttlMs / 3)));
  try {
    let heardMs = performance.now();
    for (let pauseMs = ttlMs / 3; ;) {
      await pause(pauseMs);
      const sentMs = performance.now();
      try {
        await keepAlive(terminal, { ...flags, timeout }, id);
        heardMs = sentMs;
        pauseMs = ttlMs / 3;
      } catch (error) {
        const isOver = error instanceof CommandError && error.code === 'LEASE_NOT_FOUND';
        if (isOver || performance.now() - heardMs > ttlMs) throw error;
        pauseMs = ttlMs / 30;
      }
    }
  } catch (error) {
    if (!stop.signal.aborted) throw error;
  } finally {
    stop.close();
  }
}

async function printPieces({ stdout }: Terminal, pieces: AsyncIterable<ListPiece<unknown>>): Promise<void> {
  for await (const { text } of pieces) await printPaced(stdout, text);
}

async function printLeases(
  { stdout }: Terminal,
  pieces: AsyncIterable<ListPiece<z.infer<typeof leases>>>,
): Promise<void> {
  let waiting: Lease[] = [];
  let printedHeaders = 0;
  const print = async (rows: readonly Lease[]): Promise<void> => {
    await printPaced(stdout, linesOf(tableOf(rows).slice(printedHeaders)));
    printedHeaders = 1;
  };
  for await (const { shown } of pieces) {
    waiting = waiting.concat(shown.leases);
    while (waiting.length >= TABLE_ROWS) await print(waiting.splice(0, TABLE_ROWS));
  }
  await print(waiting);
}

async function printKeys(
  { stdout }: Terminal,
  pieces: AsyncIterable<ListPiece<z.infer<typeof leaseWithKeys>>>,
): Promise<void> {
  let isFirst = true;
  for await (const { shown } of pieces) {
    const keys = shown.keys.map(({ key, keyBase64 }) => showOnOneLine(bytesOfField(key, keyBase64)));
    if (isFirst) printLines(stdout, [...tableOf([shown]), '', ...(keys.length === 0 ? ['no keys'] : [])]);
    isFirst = false;
    await printPaced(stdout, linesOf(keys));
  }
}

function linesOf(lines: readonly string[]): string {
  return lines.map((line) => `${line}\n`).join('');
}

function tableOf(shown: readonly Lease[]): readonly string[] {
  const columns = shown.some(({ owner }) => owner !== undefined) ? 4 : 3;
  const rows = shown.map(({ id, ttlMs, remainingMs, owner = '-' }) =>
    [id, showQuantity(ttlMs, 'ms'), showLeft(remainingMs), owner].slice(0, columns),
  );
  return formatTable(['LEASE', 'TTL', 'LEFT', 'OWNER'].slice(0, columns), rows);
}

/** Whole seconds, except below one second. */
function showLeft(ms: number): string {
  return showQuantity(ms < 1_000 ? ms : Math.floor(ms / 1_000) * 1_000, 'ms');
}
