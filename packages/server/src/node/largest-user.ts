/** The end of a warning about a limit: who has most of it, and the commands with which root frees that. Pure. */
import { NO_OWNER } from '@kvorum/core/kv/owners.js';
import type { Shares } from '@kvorum/core/kv/shares.js';
import { type Warning, type WarningCode, warn } from '../env/warnings.js';
import { shellWord } from '../options/shell-word.js';
import { nameWord } from '../rights/names.js';
import { isRoot, type Rights, type User } from '../rights/rights.js';
import { ownerName } from '../service/owner.js';

const TOKENS_NAMED_MAX = 5;

/** @param largest from {@link largestUser}; the ops port does not show it */
export function warnWithUser(code: WarningCode, message: string, largest = ''): readonly Warning[] {
  if (largest === '') return warn(code, message);
  return warn(code, message + largest, { openMessage: `${message}. To see the largest user: kvorum health` });
}

/**
 * Empty while rights are off.
 * @param cleanUp the command for what outlasts the credentials of its owner
 */
export function largestUser(rights: Rights, shares: Shares, cleanUp?: (owner: string) => string): string {
  const { owner, count } = shares.largest();
  if (!rights.isEnabled || count === 0) return '';
  const name = ownerName(rights, owner);
  const user = rights.usersById.get(owner);
  const found = `. The largest user is ${name}, with ${Math.ceil(count)}`;
  // These commands could lock out the last root.
  const lockOut = user === undefined || isRoot(user) ? [] : lockOutCommands(rights, user);
  const commands = [...lockOut, ...(cleanUp === undefined ? [] : [cleanUp(shellWord(name))])].join(' && ');
  if (commands !== '') return `${found}. To ${lockOut.length > 0 ? 'lock it out and ' : ''}free them: ${commands}`;
  return owner === NO_OWNER ? `${found}. To free them, revoke what this shows: kvorum role show ${name}` : found;
}

function lockOutCommands({ tokens }: Rights, { id, name, passwordHash }: User): readonly string[] {
  const own = [...tokens.values()].filter(({ userId }) => userId === id);
  const commands = own.map((token) => `kvorum token revoke ${token.name} --for ${shellWord(name)}`).sort();
  if (passwordHash !== undefined) commands.push(`kvorum user passwd ${nameWord(name, 'USER')} --no-password`);
  // A client certificate ends only with its user.
  return commands.length === 0 || own.length > TOKENS_NAMED_MAX
    ? [`kvorum user delete ${nameWord(name, 'USER')}`]
    : commands;
}
