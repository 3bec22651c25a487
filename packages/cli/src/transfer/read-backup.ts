/**
 * A backup as the source of an import. It has versions in the order of their revisions, so only its end says which is the
 * last of a key. The backup is read and verified once. The versions of the chosen keys go into a temporary file, and
 * memory has only the keys of one shard, and the numbers of the lines that count.
 */
import type { FileHandle } from 'node:fs/promises';
import { slotCount } from '@kvorum/protocol';
import { versionsIn } from '@kvorum/server/internal/backups/backup-keys.js';
import {
  type BackupPart,
  type MissingPart,
  readParts,
} from '@kvorum/server/internal/storage/snapshots/backup-format.js';
import { verifySnapshot } from '@kvorum/server/internal/storage/snapshots/snapshot-decoder.js';
import { explainBackupFailure } from '../backup/backup-failures.js';
import { missingSlotsLine } from '../backup/backup-report.js';
import { decrypted, readIdentities } from '../backup/encryption.js';
import { showOnOneLine } from '../bytes-text.js';
import { CommandError } from '../command-error.js';
import type { Progress } from '../progress.js';
import { badInput, type Entries, type Entry, entryOf, keysText, lineOf, type Report, shown } from './entry.js';
import type { Source, SourceFlags } from './source.js';
import { bytesOf, linesOf, temporaryCopy, textOf } from './text-file.js';

/** In one shard. A `Map` takes no more than 2^24, and fewer after deletions. */
const CHOSEN_KEYS_MAX = 8_000_000;
/** In place of the number of a line. */
const LEASED = 0;

export async function backupSource(
  backup: FileHandle,
  flags: SourceFlags,
  report: Report,
  progress: Progress,
): Promise<Source> {
  const identities = readIdentities(flags.identity);
  async function* chunks(): AsyncGenerator<Uint8Array> {
    let done = 0;
    for await (const chunk of bytesOf(backup)) {
      progress.update((done += chunk.length));
      yield chunk;
    }
  }
  const choice = new Choice(flags, report);
  const file = await temporaryCopy(choice.lines(decrypted(chunks(), identities))).catch((error: unknown) => {
    throw explainBackupFailure(error, 'the file', 'Use another copy of the backup.');
  });
  const kept = Float64Array.from(choice.kept).sort();
  async function* read(): Entries {
    let next = 0;
    for await (const lines of linesOf(textOf(file, 'utf-8'))) {
      const entries: Entry[] = [];
      for (const [text, line] of lines) {
        const entry = line === kept[next] ? entryOf(text, line) : undefined;
        if (entry === undefined) continue;
        entries.push({ key: entry.key, value: entry.value, expiresAtMs: entry.expiresAtMs });
        next += 1;
      }
      yield entries;
    }
  }
  return { formatName: undefined, read, close: () => file.close() };
}

class Choice {
  /** The lines with the last version of a key, from 1 on. */
  readonly kept: number[] = [];
  readonly #flags: SourceFlags;
  readonly #report: Report;
  #name = '';
  #lines = 0;
  #leased = 0;
  /** The latest of all shards. Each has the time of its last log entry, which in an idle one is long before the backup. */
  #savedAtMs: number | undefined;

  constructor(flags: SourceFlags, report: Report) {
    this.#flags = flags;
    this.#report = report;
  }

  /** As in an export. Ends only if the whole backup is correct. */
  async *lines(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<string> {
    const missingSlots: MissingPart[] = [];
    let [shards, slotsEnd] = [0, 0];
    for await (const part of readParts(chunks, (names) => this.#chooseKeyspace(names))) {
      if (part.name !== this.#name) {
        if (!('problem' in part)) await verifySnapshot(part.chunks, part.shard);
        continue;
      }
      slotsEnd = part.slots[1];
      if ('problem' in part) missingSlots.push(part);
      else {
        shards += 1;
        yield* this.#linesOf(part);
      }
    }
    if (slotsEnd < slotCount) throw lacking(this.#name, 'it was dropped during the backup');
    if (shards === 0) throw lacking(this.#name, showOnOneLine(Buffer.from(missingSlots[0]?.problem ?? '')));
    this.#tell(missingSlots);
  }

  #chooseKeyspace(names: readonly string[]): void {
    const { fromKeyspace, keyspace = 'default' } = this.#flags;
    this.#name = fromKeyspace ?? (names.length === 1 ? names[0] : undefined) ?? keyspace;
    if (names.includes(this.#name)) return;
    throw new CommandError('usage', `the backup has no keyspace ${shown(this.#name)}`, {
      code: 'KEYSPACE_NOT_FOUND',
      hint: `Name one of its keyspaces with --from-keyspace: ${names.join(', ')}`,
    });
  }

  async *#linesOf(part: BackupPart): AsyncGenerator<string> {
    const last = new Map<string, number>();
    const onSaved = (wallMs: number | undefined): void => {
      if (wallMs !== undefined) this.#savedAtMs = Math.max(wallMs, this.#savedAtMs ?? 0);
    };
    for await (const versions of versionsIn(part, Buffer.from(this.#flags.only ?? ''), Date.now(), onSaved)) {
      let text = '';
      for (const version of versions) {
        const name = version.key.toString('latin1');
        if (version.state === 'deleted') last.delete(name);
        else last.set(name, version.state === 'leased' ? LEASED : ++this.#lines);
        if (version.state === 'stored') text += `${lineOf(version)}\n`;
      }
      if (last.size > CHOSEN_KEYS_MAX) {
        const message = `more than ${keysText(CHOSEN_KEYS_MAX)} of one shard are chosen`;
        throw badInput(undefined, message, 'Import them in parts with --only, or use kvorum keyspace restore.');
      }
      yield text;
    }
    for (const line of last.values()) {
      if (line === LEASED) this.#leased += 1;
      else this.kept.push(line);
    }
  }

  #tell(missingSlots: readonly MissingPart[]): void {
    const { note, skip } = this.#report;
    const name = this.#name;
    for (let left = this.#leased; left > 0; left -= 1) skip('leased');
    note(
      this.#savedAtMs === undefined
        ? `the backup of the keyspace ${name} does not say when it was made, so its ttls go on from now`
        : `the backup has the keyspace ${name} as it was at ${new Date(this.#savedAtMs).toISOString().replace(/\.\d+/, '')}`,
    );
    for (const line of missingSlotsLine({ name, missingSlots })) note(`the backup is not complete. ${line}`);
    if (this.kept.length + this.#leased === 0) note(`it has no key that begins with ${shown(this.#flags.only ?? '')}`);
  }
}

function lacking(name: string, reason: string): CommandError {
  const details = { code: 'KEYSPACE_NOT_FOUND', hint: 'Use another backup.' };
  return new CommandError('failed', `the keyspace ${name} is missing in the backup: ${reason}`, details);
}
