/**
 * The name of a recipe as it is in its keys. In a sharded keyspace, all keys of a lock, an election or a queue need one
 * slot, so the name becomes their tag. A keyspace can be created again as the other kind, so nobody keeps the answer.
 */
import { hasTag } from '@kvorum/protocol';
import { toBytes } from '../base/bytes.js';
import { ClientError, invalidArgument } from '../base/errors.js';
import type { CallOptions } from '../kv/call-options.js';
import type { RecipeDeps } from './recipe.js';

export interface StoredName {
  readonly name: string;
  /** The position after the tag that decides the slot; 0 if the name does not decide it. */
  readonly tagEnd: number;
}

type NameDeps = Pick<RecipeDeps, 'prefix' | 'isSharded'>;

const OPEN_BRACE = 0x7b;
const BRACES = /[{}]/g;

/** Rejects with INVALID_ARGUMENT if braces in the name or in the prefix of the `Kv` leave no way to add a tag. */
export async function storedName(deps: NameDeps, name: string, call: CallOptions = {}): Promise<StoredName> {
  if (!(await needsTag(deps, call))) return { name, tagEnd: 0 };
  if (hasTag(toBytes('name', name))) return { name, tagEnd: name.indexOf('}', name.indexOf('{')) + 1 };
  if (name.search(BRACES) < 0) return { name: `{${name}}`, tagEnd: name.length + 2 };
  const message = `the name ${JSON.stringify(name)} has a brace but no tag, so it cannot choose a slot in a sharded keyspace; remove the braces, or begin with a tag, as in ${JSON.stringify(`{tag}${name}`)}`;
  throw invalidArgument('name', message);
}

/** Rejects with CROSS_SLOT if the settings below this prefix would be in several slots. */
export async function checkConfigPrefix(deps: NameDeps, prefix: string, call: CallOptions): Promise<void> {
  if (hasTag(deps.prefix.prefix(prefix)) || !(await needsTag(deps, call))) return;
  const tagged = `{${prefix.replace(BRACES, '').replace(/\/$/, '') || 'config'}}/`;
  const message = `in a sharded keyspace the prefix of config() needs a tag, so that all programs see the changes in one order; use ${JSON.stringify(tagged)} instead of ${JSON.stringify(prefix)}`;
  throw new ClientError('CROSS_SLOT', message, { field: 'prefix' });
}

async function needsTag({ prefix, isSharded }: NameDeps, call: CallOptions): Promise<boolean> {
  if (prefix.slot !== undefined || !(await isSharded(call))) return false;
  if (!prefix.prefix('').includes(OPEN_BRACE)) return true;
  const message =
    'the prefix() of this Kv has a "{" that begins no complete tag, so recipes cannot add theirs in a sharded keyspace; remove it, or make it a tag, as in prefix("{shop}/")';
  throw invalidArgument('prefix', message);
}
