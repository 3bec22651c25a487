/**
 * What a node writes to the rights when it starts: those of the backup that it was restored from, and the user `root`
 * from `rootPasswordFile`.
 */
import { encodePut } from '@kvorum/core/kv/command.js';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import { KvorumError, systemWords } from '@kvorum/protocol';
import { DiskError } from '../env/disk.js';
import type { Env, Random } from '../env/env.js';
import { encodeRow } from '../registry/row-codec.js';
import { decodeText } from '../env/decode-text.js';
import { OptionError, optionProblem } from '../options/option-error.js';
import type { StoredRights } from '../storage/snapshots/backup-rights.js';
import type { OwnChange } from './changes.js';
import { hashPassword, PASSWORD_BYTES_MAX, type PasswordDeps } from './passwords.js';
import { type Rights, rootsOf } from './rights.js';
import type { RightsWriter } from './rights-writer.js';
import { HEAD_KEY, headPut, restoredRows, rowKey, SIGNING_KEY_BYTES } from './rows.js';

export interface FirstRights {
  readonly restored: StoredRights | undefined;
  readonly rootPassword: string | undefined;
  readonly resetRoot: boolean;
}

/** Whether these rights still lack what was given at the start. A reset does not count: the cluster is closed without it. */
export function lacksFirstRights({ restored, rootPassword }: FirstRights, rights: Rights): boolean {
  if (restored !== undefined && rights.revision === 0) return true;
  return rootPassword !== undefined && rootsOf(rights).length === 0;
}

export interface FirstRightsDeps extends PasswordDeps {
  readonly applied: () => Rights;
  readonly load: RightsWriter['load'];
  readonly commit: (change: OwnChange) => Promise<boolean>;
}

/** One attempt; false if the system shard was not available. Several nodes can do this at once. */
export async function writeFirstRights(deps: FirstRightsDeps, first: FirstRights): Promise<boolean> {
  const { restored, rootPassword, resetRoot } = first;
  try {
    if (restored !== undefined && deps.applied().revision === 0)
      await deps.load(restoredRows(restored), restored.isEnabled);
    if (rootPassword === undefined || !(resetRoot || lacksFirstRights(first, deps.applied()))) return true;
    const passwordHash = await hashPassword(deps, rootPassword);
    const isCreated = await deps.commit({ kind: 'firstRoot', passwordHash });
    if (resetRoot && !isCreated) await deps.commit({ kind: 'resetRoot', passwordHash });
    return true;
  } catch (error) {
    if (error instanceof KvorumError && error.retryable) return false;
    throw error;
  }
}

/** For the recovery of a restored node: commands that write the rights of its backup, unless the system shard has any. */
export function restoredRightsCommands(machine: StateMachine, restored: StoredRights, random: Random): Uint8Array[] {
  if (machine.get(rowKey(HEAD_KEY)) !== undefined) return [];
  const rows = [...restoredRows(restored), headPut(restored.isEnabled, random.bytes(SIGNING_KEY_BYTES))];
  return rows.map(([key, row]) => encodePut(rowKey(key), encodeRow(row)));
}

/** The one line of the file. Fails with an OptionError, which never has the content. */
export async function readRootPassword({ disk }: Pick<Env, 'disk'>, path: string): Promise<string> {
  const refused = (message: string) =>
    new OptionError(optionProblem('rootPasswordFile', path, 'a file with the password as its only line', message));
  const bytes = await disk.readFile(path).catch((error: unknown) => {
    throw error instanceof DiskError ? refused(`cannot read ${path} (${systemWords(error.code)})`) : error;
  });
  const text = decodeText(bytes, (problem) => refused(`cannot use ${path}: ${problem}`));
  const password = text.replace(/(?<!\n)\n+$/, '');
  const unusable = (problem: string) => refused(`cannot use ${path}: ${problem}; write the password as its only line`);
  if (password === '') throw unusable('it is empty');
  if (password.includes('\n')) throw unusable('it has several lines');
  if (Buffer.byteLength(password) > PASSWORD_BYTES_MAX) throw unusable(`it has more than ${PASSWORD_BYTES_MAX} bytes`);
  return password;
}
