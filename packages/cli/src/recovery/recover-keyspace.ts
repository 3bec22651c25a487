/** `kvorum recover --keyspace`: shows the plan, asks, begins the recovery, and waits until the shards serve. */
import { setTimeout as sleep } from 'node:timers/promises';
import { bestCopy } from '@kvorum/server/internal/recovery/recovery-plan.js';
import { counted, listed } from '@kvorum/server/internal/cluster/health/words.js';
import { type Slots, slotsText, containsSlots } from '@kvorum/server/internal/storage/slot-ranges.js';
import { checkBackup, type FoundKeyspace, findKeyspace, sendKeyspace } from '../backup/backup-parts.js';
import { askRecovery, type SeenRecovery } from '../client/keyspaces.js';
import { CommandError, usageError } from '../command-error.js';
import type { ClientFlags } from '../commands/client-flags.js';
import { confirmName } from '../confirm-name.js';
import { formatTable, printJson, printLine, printLines } from '../output.js';
import type { Terminal } from '../terminal.js';

export interface OnlineFlags extends ClientFlags {
  readonly plan?: boolean;
  readonly from?: string;
  readonly empty?: boolean;
  readonly yes?: boolean;
  readonly acceptCorrupt?: boolean;
  readonly bumpRevision?: number;
}

type Shard = SeenRecovery['shards'][number];

/** What becomes of a shard. */
interface Step {
  readonly shard: Shard;
  readonly source: 'begun' | 'copy' | 'backup' | 'empty' | 'none';
}

const POLL_MS = 300;
const REPORT_MS = 5_000;
const SILENT_MS_DEFAULT = 30_000;

export async function recoverKeyspace(terminal: Terminal, name: string, flags: OnlineFlags): Promise<void> {
  const { stdout, commandName } = terminal;
  const isJson = flags.json === true;
  const say = (lines: readonly string[]): void => void (isJson || printLines(stdout, lines));
  if (flags.from === '') throw usageError('the file name is empty');
  const backup = flags.from === undefined ? undefined : await checkBackup(terminal, flags.from, isJson);
  const { shown: plan, raw } = await askRecovery(terminal, flags, name);
  const saved = backup && findKeyspace([backup], name);
  const steps = plan.shards.map((shard) => ({ shard, source: sourceOf(plan, shard, flags, saved) }));
  const shardsWith = (...sources: Step['source'][]) =>
    steps.flatMap((one) => (sources.includes(one.source) ? one.shard : []));
  const [toBegin, left] = [shardsWith('copy', 'backup', 'empty'), shardsWith('none')];
  const lostNodes = [...new Set(toBegin.flatMap((shard) => shard.lostNodes))].sort((a, b) => a - b);
  say(formatRecovery(plan, steps, lostNodes, flags));
  if (flags.plan === true) {
    if (isJson) printJson(stdout, raw);
    else if (left.length > 0) say([withoutCopyAdvice(plan, left, flags)]);
    return;
  }
  if (toBegin.length > 0) {
    if (flags.yes !== true)
      await confirmName(terminal, {
        name,
        isJson,
        warning: `The recovery of the keyspace ${name} cannot be undone.`,
        undone: 'changed',
        hint: 'In a script, add --yes.',
      });
    const { acceptCorrupt, bumpRevision } = flags;
    const withoutCopy = flags.empty === true ? 'empty' : shardsWith('backup').length > 0 ? 'backup' : undefined;
    await askRecovery(terminal, flags, name, {
      lostNodes: lostNodes.join() || undefined,
      withoutCopy,
      acceptCorrupt,
      bumpRevision,
    });
    if (saved !== undefined)
      for (const { id, slots } of shardsWith('backup'))
        await sendKeyspace(terminal, { ...flags, shard: id }, onlySlots(saved, slots));
  }
  const recovered = shardsWith('begun', 'copy', 'backup', 'empty');
  if (recovered.length > 0) {
    await waitForSuccessors(terminal, flags, name, recovered);
    say([`ok, recovered ${partOf(plan, recovered)}`]);
  }
  say(
    plan.otherKeyspaces.map(
      (other) => `The keyspace ${other} has lost its majority, too: ${commandName} recover --keyspace ${other}`,
    ),
  );
  if (left.length > 0)
    throw new CommandError('failed', `cannot recover ${partOf(plan, left)}: no usable copy has survived`, {
      code: 'SLOTS_MISSING',
      hint: withoutCopyAdvice(plan, left, flags),
    });
  if (isJson) printJson(stdout, { name, recovered, removedNodes: lostNodes, otherKeyspaces: plan.otherKeyspaces });
}

function sourceOf(
  plan: SeenRecovery,
  shard: Shard,
  flags: OnlineFlags,
  saved: FoundKeyspace | undefined,
): Step['source'] {
  if (shard.successor !== null) return 'begun';
  if (bestCopy(shard, flags.acceptCorrupt === true) !== undefined) return 'copy';
  if (flags.empty === true) return 'empty';
  const fits = saved !== undefined && (saved.isSharded === true) === plan.isSharded;
  return fits && onlySlots(saved, shard.slots).shards.length > 0 ? 'backup' : 'none';
}

function onlySlots(keyspace: FoundKeyspace, wanted: Slots): FoundKeyspace {
  const isWanted = ({ slots }: { readonly slots: Slots }): boolean => containsSlots(slots, wanted);
  const others = keyspace.shards
    .filter((shard) => !isWanted(shard))
    .map(({ slots }) => ({ slots, problem: 'not sent' }));
  return { ...keyspace, shards: keyspace.shards.filter(isWanted), missingSlots: [...keyspace.missingSlots, ...others] };
}

function formatRecovery(
  plan: SeenRecovery,
  steps: readonly Step[],
  lostNodes: readonly number[],
  flags: OnlineFlags,
): readonly string[] {
  const { name, isSharded, shardCount } = plan;
  if (steps.length === 0) return [`ok, nothing to recover: every shard of the keyspace ${name} has its majority`];
  const rows = steps.map(({ shard, source }) => {
    const sources = {
      begun: 'a recovery that has begun',
      copy: `node ${shard.copies[0]?.nodeId}${shard.parent === undefined ? '' : ', before the split'}`,
      backup: flags.from ?? '',
      empty: 'no keys',
      none: '-',
    };
    const copies = shard.copies.map(
      ({ nodeId, lastIndex, lastTerm, revision, keys, isCorrupt }) =>
        `node ${nodeId}: ${isCorrupt ? 'corrupt, ' : ''}entry ${lastIndex}, term ${lastTerm}, revision ${revision}, ${counted(keys, 'key')}`,
    );
    const found = [...copies, ...shard.damaged.map((nodeId) => `node ${nodeId}: unreadable`)].join('; ');
    const slots = isSharded ? `${shard.slots[0]}-${shard.slots[1] - 1}` : 'all';
    return [`${shard.id}`, slots, shard.lostNodes.join() || '-', sources[source], found || 'none'];
  });
  const has = (wanted: Step['source']): boolean => steps.some(({ source }) => source === wanted);
  const notes: readonly (readonly [boolean, string])[] = [
    [has('copy'), 'Writes that had not reached the surviving copy are lost, even if they were acknowledged.'],
    [has('backup'), 'A shard from the backup loses all writes since the backup.'],
    [has('empty'), 'A shard without a copy loses all its keys.'],
    [
      has('copy') || has('backup') || has('empty'),
      'These shards lose their history, and their revisions jump. Their watches end with COMPACTED.',
    ],
    [
      lostNodes.length > 0,
      `This removes ${nodesOf(lostNodes)} from the cluster for good. Make sure that ${lostNodes.length === 1 ? 'it is' : 'they are'} stopped, and not only cut off.`,
    ],
  ];
  return [
    `The keyspace ${name} has no majority${isSharded ? ` in ${steps.length} of ${counted(shardCount, 'shard')}` : ''}:`,
    ...formatTable(['SHARD', 'SLOTS', 'LOST NODES', 'CONTINUES WITH', 'SURVIVING COPIES'], rows).map(
      (line) => `  ${line}`,
    ),
    ...notes.flatMap(([applies, note]) => (applies ? note : [])),
  ];
}

/** Copying takes as long as the data needs, so only silence has a time limit. */
async function waitForSuccessors(terminal: Terminal, flags: OnlineFlags, name: string, shards: readonly Shard[]) {
  let heardMs = performance.now();
  let reportedMs = heardMs;
  for (;;) {
    await sleep(POLL_MS);
    const isLate = performance.now() - heardMs > (flags.timeout ?? SILENT_MS_DEFAULT);
    const answer = await askRecovery(terminal, flags, name).catch((error: unknown) => {
      if (isLate || !(error instanceof CommandError) || error.exit !== 'unavailable') throw error;
    });
    if (answer === undefined) continue;
    heardMs = performance.now();
    const open = answer.shown.shards.filter(({ id }) => shards.some((shard) => shard.id === id));
    if (open.length === 0) return;
    const stuck = open.filter(({ successor }) => successor === null);
    if (stuck.length > 0)
      throw new CommandError(
        'unavailable',
        `the recovery of ${partOf(answer.shown, stuck)} has not finished, because a node has failed or cannot read its copy`,
        {
          code: 'UNAVAILABLE',
          hint: 'No surviving copy was deleted. Start the nodes that have failed since, and type the command again.',
        },
      );
    if (flags.json === true || heardMs - reportedMs < REPORT_MS) continue;
    reportedMs = heardMs;
    const awaited = open.flatMap(
      ({ successor }) => successor?.planned.filter((id) => !successor.replicas.includes(id)) ?? [],
    );
    const where = awaited.length === 0 ? '' : ` to ${nodesOf([...new Set(awaited)].sort((a, b) => a - b))}`;
    printLine(terminal.stderr, `copying ${counted(open.length, 'shard')}${where}`);
  }
}

function withoutCopyAdvice(plan: SeenRecovery, shards: readonly Shard[], { from }: OnlineFlags): string {
  const ways = [
    from === undefined
      ? '--from BACKUP to load them from a backup'
      : `--from with another backup, because ${from} lacks them`,
    ...(shards.some(({ copies }) => copies.length > 0) ? ['--accept-corrupt to take a corrupt copy'] : []),
    '--empty to give them up',
  ];
  return `For the keys of ${partOf(plan, shards)}, use ${listed(ways, 'or')}.`;
}

function partOf({ name, isSharded }: SeenRecovery, shards: readonly Shard[]): string {
  return `the ${isSharded ? `${slotsText(shards.map(({ slots }) => slots))} of the ` : ''}keyspace ${name}`;
}

function nodesOf(nodeIds: readonly number[]): string {
  return `${nodeIds.length === 1 ? 'node' : 'nodes'} ${listed(nodeIds.map(String), 'and')}`;
}
