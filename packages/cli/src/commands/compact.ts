/** `kvorum compact`: deletes old versions of keys. */
import { Command } from 'commander';
import { z } from 'zod';
import { askAny } from '../client/ask-any.js';
import { keyspacePath } from '../client/ask-keys.js';
import { hintAtCrossSlot } from '../client/client-failure.js';
import { type Endpoint, readEndpoints } from '../client/endpoint.js';
import { readShown, type ShownAnswer, unexpectedAnswer } from '../client/json-answer.js';
import { readBody } from '../client/request.js';
import { CommandError } from '../command-error.js';
import { integer } from '@kvorum/server/options/option-kinds.js';
import { printJson, printLines } from '../output.js';
import type { Terminal } from '../terminal.js';
import { addDataFlags, type ClientFlags, numberReader, sameKeyspace } from './client-flags.js';

const EXAMPLES = `
Examples:
  kvorum compact          delete all history
  kvorum compact 4711     delete the history before revision 4711`;

const ANSWER_MS = 10_000;
/** Room for one row without its value. */
const ROW_BYTES_MAX = 1024;
const TRY_LATER = 'Try again later: these revisions are kept for at most five minutes.';
const readRevision = numberReader(integer(1, Number.MAX_SAFE_INTEGER, 'count'));
const count = z.object({ revision: z.number() });
const compaction = z.object({ compactRevision: z.number(), revision: z.number() });
const compactionOfShards = z.object({ cursor: z.string() });

export function compactCommand(terminal: Terminal): Command {
  const command = new Command('compact')
    .summary('delete old versions of keys')
    .description(
      'Deletes old versions of keys, but never the current versions. Afterwards, reads and watches of revisions before REVISION fail. Versions that a running watch or list request needs are kept for up to five minutes.',
    )
    .argument(
      '[revision]',
      'delete old versions from before this revision (default: the current revision, which deletes all old versions); not in a sharded keyspace',
      readRevision,
    );
  return addDataFlags(terminal, command, 'time limit for the answer (default: 10s)')
    .addHelpText('after', EXAMPLES)
    .action(async (given: number | undefined, flags: ClientFlags) => {
      const endpoints = readEndpoints(flags, terminal.env);
      const waitMs = flags.timeout ?? ANSWER_MS;
      const path = keyspacePath(flags);
      const revision = given ?? (await newestRevision(endpoints, path, waitMs));
      if (revision === 0) return compactShards(terminal, flags, endpoints, waitMs);
      const { shown, raw } = await compact(endpoints, path, revision, waitMs).catch(
        hintAtCrossSlot('revision', `To delete the old versions in all shards: ${sameKeyspace('compact', flags)}`),
      );
      if (flags.json === true) printJson(terminal.stdout, raw);
      else printLines(terminal.stdout, describe(revision, shown.compactRevision));
    });
}

/** 0 for a sharded keyspace. */
async function newestRevision(endpoints: readonly Endpoint[], path: string, waitMs: number): Promise<number> {
  const answer = await askAny(endpoints, { method: 'GET', target: `${path}/kv/?count`, waitMs });
  return (await readShown(answer, count, 'unexpected answer; check that --endpoint is the address of a kvorum node'))
    .shown.revision;
}

async function compact(
  endpoints: readonly Endpoint[],
  path: string,
  revision: number,
  waitMs: number,
): Promise<ShownAnswer<z.infer<typeof compaction>>> {
  try {
    const answer = await askAny(endpoints, { method: 'POST', target: `${path}/compact?revision=${revision}`, waitMs });
    return await readShown(answer, compaction, unexpectedAnswer('/compact'));
  } catch (error) {
    // The cluster or another user has already compacted it.
    const done =
      error instanceof CommandError && error.code === 'COMPACTED' ? error.fields['compactRevision'] : undefined;
    if (typeof done !== 'number') throw error;
    return { shown: { compactRevision: done, revision: done }, raw: { compactRevision: done } };
  }
}

/** The cursor of a list has the newest revision of each shard. The answer has the same cursor if all got that far. */
async function compactShards(
  { stdout }: Terminal,
  flags: ClientFlags,
  endpoints: readonly Endpoint[],
  waitMs: number,
): Promise<void> {
  const path = keyspacePath(flags);
  // The range has at most one key. A list that a limit cuts would hold its revisions against the next compaction.
  const list = await askAny(endpoints, { method: 'GET', target: `${path}/kv/?end=%00%00&keys`, waitMs });
  await readBody(list, ROW_BYTES_MAX);
  const cursor = list.headers['x-kvorum-cursor'];
  if (typeof cursor !== 'string') throw new CommandError('failed', unexpectedAnswer('/kv/'));
  const answer = await askAny(endpoints, { method: 'POST', target: `${path}/compact?cursor=${cursor}`, waitMs });
  const { shown } = await readShown(answer, compactionOfShards, unexpectedAnswer('/compact'));
  if (flags.json === true) printJson(stdout, shown);
  else if (shown.cursor === cursor) printLines(stdout, ['the old versions are deleted in all shards']);
  else
    printLines(stdout, [
      'some shards keep old versions, because a watch or a list request still needs them',
      TRY_LATER,
    ]);
}

function describe(wanted: number, compactRevision: number): readonly string[] {
  const done = `the oldest revision that can be read is ${compactRevision}`;
  if (compactRevision >= wanted) return [done];
  return [`${done}, not ${wanted}, because a watch or a list request still needs the revisions in between`, TRY_LATER];
}
