/** The keys of age on the command line, and reading an encrypted backup. No message has a secret key. */
import type { AgeFailure } from '@kvorum/server/internal/env/real-age.js';
import { isIdentity, problemAmong } from '@kvorum/server/options/age-keys.js';
import { decodeText } from '@kvorum/server/internal/env/decode-text.js';
import { Option } from 'commander';
import { CommandError, usageError, wordsOf } from '../command-error.js';
import { readSmallFile } from '../input.js';
import { AGE_TEXT, binaryKind, ENCRYPTED, KIND_BYTES } from '../transfer/formats.js';

const IDENTITY_FILE_BYTES_MAX = 1024 * 1024;
const SECRET_KEY = /AGE-SECRET-KEY-/i;
const ANOTHER_COPY = 'Use another copy of the backup.';

const gather = (one: string, before: readonly string[] | undefined): readonly string[] => [...(before ?? []), one];

/** Not checked by commander, whose errors repeat the value. */
export function recipientOption(): Option {
  const description = 'encrypt for this public key of age (age1…); repeatable, or separated by commas';
  return new Option('--recipient <key>', description).argParser(gather);
}

export function identityOption(): Option {
  const description = 'for an encrypted backup: the file with a secret key from age-keygen; repeatable';
  return new Option('--identity <file>', description).argParser(gather);
}

export function readRecipients(given: readonly string[] = []): readonly string[] {
  const recipients = given.flatMap((list) => list.split(',')).map((one) => one.trim());
  for (const [at, recipient] of recipients.entries()) {
    const problem = problemAmong(recipient, recipients);
    if (problem !== undefined) throw usageError(`--recipient${recipients.length > 1 ? ` ${at + 1}` : ''} ${problem}`);
  }
  return [...new Set(recipients)];
}

/** The secret keys in the files of `--identity`. */
export function readIdentities(files: readonly string[] = []): readonly string[] {
  return files.flatMap((file) => {
    if (SECRET_KEY.test(file)) throw usageError('--identity takes the name of a file, not the key itself');
    let bytes: Buffer;
    try {
      bytes = readSmallFile(file, IDENTITY_FILE_BYTES_MAX);
    } catch (error) {
      const message = `--identity: cannot read the file (${wordsOf(error).replace(file, 'FILE')})`;
      throw new CommandError('usage', message, { code: 'FILE_UNREADABLE' });
    }
    return identitiesIn(file, bytes);
  });
}

/** Other lines are ignored: people save the line "Public key: …", too, and notes of their own. */
function identitiesIn(file: string, bytes: Buffer): readonly string[] {
  const invalid = (problem: string, hint: string) =>
    new CommandError('usage', `${file} ${problem}`, { code: 'INVALID_IDENTITY', hint });
  const kind = binaryKind(bytes);
  if (kind === ENCRYPTED || kind === AGE_TEXT)
    throw invalid('is encrypted itself', "If it is an identity with a passphrase: --identity <(age -d 'FILE')");
  const text = decodeText(bytes, (problem) => invalid(`cannot be read: ${problem}`, 'Name the file from age-keygen.'));
  const lines = text.split('\n').map((line) => line.trim());
  const isKey = (line: string): boolean => SECRET_KEY.test(line) && !line.startsWith('#');
  const wrong = lines.findIndex((line) => isKey(line) && !isIdentity(line));
  if (wrong >= 0)
    throw invalid(`has an incomplete or mistyped key in line ${wrong + 1}`, 'Copy it again, alone on its line.');
  if (lines.some(isKey)) return lines.filter(isKey);
  throw invalid(
    lines.some((line) => line.startsWith('age1')) ? 'has only a public key' : 'has no secret key of age',
    'Name the file from age-keygen, with a line AGE-SECRET-KEY-1…. For SSH keys and plugins, decrypt with age -d.',
  );
}

const failures: Record<AgeFailure, ConstructorParameters<typeof CommandError>> = {
  identity: [
    'denied',
    'the identity does not open the backup, which was encrypted for another key',
    {
      code: 'WRONG_IDENTITY',
      hint: 'Use the identity of a recipient from the time of the backup. age-keygen -y FILE prints its recipient.',
    },
  ],
  cut: [
    'dataDamaged',
    'the encrypted backup is incomplete: it is cut off, or damaged near its end',
    { code: 'SNAPSHOT_INCOMPLETE', hint: ANOTHER_COPY },
  ],
  damaged: ['dataDamaged', 'the encrypted backup is damaged', { code: 'SNAPSHOT_DAMAGED', hint: ANOTHER_COPY }],
};

/** The plain bytes of a backup that may be encrypted. It can fail at the very end. */
export async function* decrypted(
  chunks: AsyncIterable<Uint8Array>,
  identities: readonly string[],
): AsyncGenerator<Uint8Array> {
  const source = chunks[Symbol.asyncIterator]();
  const { AgeError, decrypt } = await import('@kvorum/server/internal/env/real-age.js');
  try {
    let start = Buffer.alloc(0);
    for (let next; start.length < KIND_BYTES && (next = await source.next()).done !== true;)
      start = Buffer.concat([start, next.value]);
    async function* all(): AsyncGenerator<Uint8Array> {
      yield start;
      yield* { [Symbol.asyncIterator]: () => source };
    }
    const kind = binaryKind(start);
    if (kind === AGE_TEXT || (kind === ENCRYPTED && identities.length === 0)) {
      const hint = kind === AGE_TEXT ? kind.hint : 'Add --identity FILE, with the secret key of one of its recipients.';
      throw new CommandError('usage', `the file is ${kind.name}`, { code: 'BACKUP_ENCRYPTED', hint });
    }
    yield* kind === ENCRYPTED ? decrypt(identities, all()) : all();
  } catch (error) {
    throw error instanceof AgeError ? new CommandError(...failures[error.failure]) : error;
  } finally {
    await source.return?.();
  }
}
