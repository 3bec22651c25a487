/** Says what a backup has, what it lacks, and how to load it. */
import type { BackedUpKeyspace, BackupContent } from '@kvorum/server';
import { counted } from '@kvorum/server/internal/cluster/health/words.js';
import { slotsText } from '@kvorum/server/internal/storage/slot-ranges.js';
import { formatAddress, isWildcard, parseAddress } from '@kvorum/server/options/address.js';
import { isBucketAddress } from '@kvorum/server/options/bucket-address.js';
import { shellWord } from '@kvorum/server/options/shell-word.js';
import { formatTable, printJson, printLines } from '../output.js';
import { showBytes } from '../progress.js';
import type { Terminal } from '../terminal.js';
import type { CopiedBackup } from './backup-file.js';

export const MISSING_SLOTS_ADVICE =
  'To take those slots from another backup, add --with OTHER-FILE to keyspace restore. To give up their keys, add --allow-missing.';

/** Reports a backup that was written to `file`, or to standard output for `-`. */
export function printSaved(terminal: Terminal, file: string, content: CopiedBackup, isJson: boolean): void {
  const isPrinted = file === '-';
  const output = isPrinted ? terminal.stderr : terminal.stdout;
  if (isJson) return printJson(output, { file, ...content });
  printLines(output, reportBackup(`ok, ${isPrinted ? 'standard output' : file}: `, content, content.bytes));
  if (content.recipients === undefined) return;
  const check = isBucketAddress(file)
    ? `${terminal.commandName} backup fetch ${shellWord(file)} FILE --identity KEY-FILE`
    : `${terminal.commandName} backup verify ${isPrinted ? 'FILE' : shellWord(file)} --identity KEY-FILE`;
  printLines(output, [
    `It is encrypted for ${counted(content.recipients.length, 'recipient')}. To try a key: ${check}`,
  ]);
}

/** @param start of the first line */
export function reportBackup(start: string, content: BackupContent, fileBytes: number): readonly string[] {
  const { keyspaces, missing } = content;
  const end = `${showBytes(fileBytes)}, verified`;
  if (keyspaces.length === 1 && missing.length === 0 && keyspaces[0]?.name === content.keyspace)
    return [
      `${start}revision ${content.revision}, ${counted(content.records, 'record')}, ${end}`,
      ...rightsLine(content),
    ];
  const rows = keyspaces.map(({ name, revision, records, bytes, shards, isSharded }) => [
    name,
    isSharded === true ? `(${counted(shards.length, 'shard')})` : `${revision}`,
    `${records}`,
    showBytes(bytes),
  ]);
  return [
    `${start}${counted(keyspaces.length, 'keyspace')}${missing.length === 0 ? '' : ` (${missing.length} missing)`}, ${end}`,
    ...(rows.length === 0 ? [] : formatTable(['KEYSPACE', 'REVISION', 'RECORDS', 'SIZE'], rows)),
    ...missing.map(({ name, problem }) => `The keyspace ${name} is missing: ${oneLine(problem)}`),
    ...keyspaces.flatMap(missingSlotsLine),
    ...rightsLine(content),
  ];
}

/** No line if the backup has no users or rights. */
export function rightsLine({ rights }: Pick<BackupContent, 'rights'>): readonly string[] {
  if (rights === undefined) return [];
  const state = rights.isEnabled ? 'on' : 'off';
  return [
    `The backup has ${counted(rights.users, 'user')}, and rights are ${state}. Keep it secret: it includes password hashes.`,
  ];
}

/** No line if the backup has all slots of the keyspace. */
export function missingSlotsLine({
  name,
  missingSlots,
}: Pick<BackedUpKeyspace, 'name' | 'missingSlots'>): readonly string[] {
  const [first] = missingSlots;
  if (first === undefined) return [];
  return [
    `The keyspace ${name} lacks the ${slotsText(missingSlots.map(({ slots }) => slots))}: ${oneLine(first.problem)}`,
  ];
}

function oneLine(text: string): string {
  return text.replace(/\p{Cc}/gu, ' ');
}

export interface RestoreLine {
  readonly commandName: string;
  readonly file: string;
  /** Undefined: the default. */
  readonly bump: number | undefined;
  /** The client address of a node; undefined if it is unknown. */
  readonly address: string | undefined;
  readonly isSecure?: boolean;
}

/** The command that loads keyspaces from `file`, and what it may need besides. */
export function keyspaceRestoreLines({ commandName, file, bump, address, isSecure }: RestoreLine): readonly string[] {
  const bound = parseAddress(address ?? '', 1);
  const reached = bound && formatAddress(isWildcard(bound.host) ? { ...bound, host: '127.0.0.1' } : bound);
  const endpoint = reached === undefined ? [] : ['-e', shellWord(isSecure === true ? `https://${reached}` : reached)];
  const flags = [...(bump === undefined ? [] : ['--bump-revision', bump]), ...endpoint];
  return [
    `  ${[commandName, 'keyspace restore', shellWord(file), ...flags].join(' ')}`,
    '-e takes the client address of any node. With TLS, add --ca, --cert and --key, as for other commands.',
  ];
}
