/**
 * Writes independent keys with few commands, for `setMany` and `kvorum import`.
 *
 * A key costs half as much in a transaction as in a `set` of its own, and nodes of every version know transactions.
 * The caller asks for no atomicity, so one key must not make the others fail: if a quota, a right or a condition
 * refuses a transaction, its keys are written one by one.
 */
import { slotOf, txnOperationsMax } from '@kvorum/protocol';
import { recipeFolders } from '@kvorum/protocol/internal/recipe-keys.js';
import { toBytes } from '../base/bytes.js';
import { ClientError } from '../base/errors.js';
import { KeyPrefix } from '../base/key-prefix.js';
import { type CallOptions, lifetimeFields, type LifetimeOptions } from './call-options.js';
import { KeyCalls, type SetResult } from './key-calls.js';
import { throwFirstError } from './many.js';
import { sendTxn } from './txn-request.js';
import type { VerbDeps } from './verb-deps.js';

export interface Write {
  /** As it is stored, with the prefix of the `Kv`. Nobody may change these bytes, or those of the value. */
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly lifetime: LifetimeOptions;
  readonly ifAbsent: boolean;
}

export interface WriteDeps {
  readonly verbs: VerbDeps;
  readonly isSharded: boolean;
  /** They apply to each command. */
  readonly options: CallOptions;
  /** The result is undefined if `ifAbsent` has found the key. */
  readonly onDone: (key: Uint8Array, result: SetResult | undefined) => void;
}

/** A command cannot be divided, so a large one would hold up others on a slow line. Large values gain nothing from it. */
const COMMAND_BYTES_MAX = 64 * 1024;
const REFUSALS: ReadonlySet<string> = new Set(['NO_SPACE', 'PERMISSION_DENIED']);
const SLASH = 0x2f;
const folders = Object.values(recipeFolders).map((folder) => toBytes('key', folder));

/** Sends all writes at once, and settles when all have ended. No key may occur twice. */
export async function writeMany(writes: readonly Write[], deps: WriteDeps): Promise<void> {
  const calls = new KeyCalls({ ...deps.verbs, prefix: KeyPrefix.none });
  const alone = (write: Write): Promise<void> => writeAlone(calls, write, deps);
  const together = async (command: readonly Write[]): Promise<void> => {
    if (!(await writeTogether(command, deps))) throwFirstError(await Promise.allSettled(command.map(alone)));
  };
  const commands = commandsOf(writes, deps.isSharded);
  throwFirstError(
    await Promise.allSettled(commands.map((all) => (all.length === 1 ? alone(all[0] as Write) : together(all)))),
  );
}

export function bytesOf({ key, value }: Write): number {
  return key.length + value.length;
}

/** Groups the writes by slot, because only the keys of one slot stay together through every split. Each slot keeps its order. */
function commandsOf(writes: readonly Write[], isSharded: boolean): Write[][] {
  const commands: Write[][] = [];
  const lastOfSlot = new Map<number, { readonly items: Write[]; bytesLeft: number }>();
  for (const write of writes) {
    const slot = isSharded ? slotOf(write.key) : 0;
    const bytes = needsOwnCommand(write) ? Number.POSITIVE_INFINITY : bytesOf(write);
    let last = lastOfSlot.get(slot);
    if (last === undefined || bytes > last.bytesLeft || last.items.length === txnOperationsMax) {
      last = { items: [], bytesLeft: COMMAND_BYTES_MAX };
      lastOfSlot.set(slot, last);
      commands.push(last.items);
    }
    last.items.push(write);
    last.bytesLeft -= bytes;
  }
  return commands;
}

/**
 * A transaction with a lease may exceed a quota, and would use up the reserve that locks need. Recipes compare the
 * revisions of their keys: for example, a job with two equal ones counts as active.
 */
function needsOwnCommand({ key, lifetime }: Write): boolean {
  if (lifetime.lease !== undefined) return true;
  for (let end = 1; end <= key.length; end += 1)
    if (key[end - 1] === SLASH && folders.some((folder) => endsAt(key, end, folder))) return true;
  return false;
}

function endsAt(key: Uint8Array, end: number, part: Uint8Array): boolean {
  let back = 1;
  while (back <= part.length && back <= end && key[end - back] === part[part.length - back]) back += 1;
  return back > part.length;
}

/** False if nothing was written, and some of the keys may be written alone. */
async function writeTogether(writes: readonly Write[], { verbs, options, onDone }: WriteDeps): Promise<boolean> {
  const compares = writes.filter(({ ifAbsent }) => ifAbsent).map(({ key }) => ({ key, version: 0 }));
  const success = writes.map(({ key, value, lifetime }) => ({ set: { key, value, ...lifetimeFields(lifetime) } }));
  try {
    const { succeeded, results } = await sendTxn(verbs, { compares, success }, options);
    if (succeeded) writes.forEach(({ key }, at) => onDone(key, results[at]?.set));
    return succeeded;
  } catch (error) {
    if (error instanceof ClientError && REFUSALS.has(error.code) && !error.mayHaveHappened) return false;
    throw error;
  }
}

function writeAlone(calls: KeyCalls, { key, value, lifetime, ifAbsent }: Write, deps: WriteDeps): Promise<void> {
  const { signal, timeoutMs } = deps.options;
  return calls.set(key, value, { ttl: lifetime.ttl, lease: lifetime.lease, ifAbsent, signal, timeoutMs }).then(
    (result) => deps.onDone(key, result),
    (error: unknown) => {
      if (!(error instanceof ClientError) || error.code !== 'CONDITION_FAILED') throw error;
      deps.onDone(key, undefined);
    },
  );
}
