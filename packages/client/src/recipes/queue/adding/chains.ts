/**
 * Makes `add(value, { id, replace: true })` work while a worker is running the job with that id.
 *
 * A running job cannot be overwritten, and the new value must not be lost. So `replace` adds a second job with a
 * generated id, and marks the first as outdated: it may finish, but it is not retried. The second job can be replaced
 * while it runs, too, so the jobs form a list, the *chain*. If `a` was replaced while it ran, and G is the generated
 * id, the keys are:
 *
 * | key | value | meaning |
 * |---|---|---|
 * | `ids/%Ca` | `["a","G"]` | the chain: its members, with the newest last |
 * | `ids/%La` | `{"chain":"a","replaced":"NAME"}` | the *link* of `a`: only the job with this name is outdated |
 * | `ids/%LG` | `{"chain":"a"}` | the link of G |
 *
 * The *successor* of an outdated job is the next member that exists or is done. If a successor exists, the outdated job
 * is deleted (*dropped*) when its attempt ends in any way but success (`endings.ts`), or when it is taken again after a
 * crash. That empties `replaced`, and the id then stands for the successor. Without room for this write, the job is
 * just gone ("Full nodes" in `README.md`).
 *
 * A member that is done must be told from a member that was removed. So a worker deletes the link of a job that is
 * done, which needs no room, and any other deletion leaves the link. Stored data of early versions can also have the
 * link of a job that was done. A job that has vanished without a result is therefore no successor: in doubt, the
 * outdated job runs.
 *
 * Producers extend a chain (`job-ids.ts`), and {@link tidyChain} shortens it. Both use compare-and-swap on its key.
 */
import type { KeyValue } from '../../../base/key-value.js';
import { checkedMs } from '../../../kv/call-options.js';
import { chainKey, type JobKeys, linkOf, noticeOf, pointerOf, resultOf } from '../formats/job-keys.js';
import type { QueueCall } from '../formats/queue-prefix.js';
import type { QueueStore } from '../reading/queue-store.js';
import { findJob, isHeld, type Removal, removeOneJob, type StoredJob, type Which } from '../managing/stored-jobs.js';
import { jsonOrText } from '../formats/stored-values.js';

/** A chain as it was read at one revision. */
export interface Chain {
  /** The id with which the chain began. */
  readonly id: string;
  readonly modRevision: number;
  readonly members: readonly Member[];
}

export interface Member {
  readonly id: string;
  readonly link?: Link | undefined;
  readonly pointer?: KeyValue | undefined;
  /** The member's job or dead letter. */
  readonly job?: StoredJob | undefined;
  readonly isDone: boolean;
  /**
   * The member is done, and a new job has its id. The new job has deleted the member's result, and will store its own.
   */
  readonly isReused?: boolean;
}

interface Link {
  readonly chain: string;
  /** The name of the outdated job. Empty once the id stands for its successor. */
  readonly replaced: string | undefined;
  readonly modRevision: number;
}

/** What becomes of a held job if its attempt does not end as done. */
export interface Fate {
  readonly dropsJob: boolean;
  /** The value that the job's link gets when the job is dropped. */
  readonly link?: string | undefined;
  /** The fate holds as long as these keys have these revisions. */
  readonly compares: readonly (readonly [key: string, target: 'modRevision' | 'createRevision', revision: number])[];
}

/** One transaction must be able to delete all links. If more jobs of one id run at once, the oldest are forgotten. */
export const MEMBERS_MAX = 100;
/** The first id and this many of the latest dropped jobs get a copy of a result. Callers that wait need no copy. */
export const COPIES_MAX = 4;
/** After this many lost races, the next ending or sweep tidies the chain. */
const TIDY_TRIES = 3;

/** The chain that has this id as a member, or else the chain that began with this id. */
export async function findChain(
  call: QueueCall<QueueStore>,
  id: string,
  revision?: number,
): Promise<Chain | undefined> {
  const { prefix } = call;
  const [link, own] = await Promise.all(
    [linkOf(prefix, id), chainKey(prefix, id)].map((key) => get(call, key, revision)),
  );
  const first = linkIn(link)?.chain ?? id;
  const other = first === id ? undefined : await readChain(call, first, revision);
  if (other?.members.some((member) => member.id === id) === true) return other;
  return own && chainIn(call, id, own, revision);
}

/** The id of a dropped job's successor. Undefined if the job with this id was not dropped. */
export async function successorOfDropped(
  call: QueueCall<QueueStore>,
  id: string,
  revision?: number,
): Promise<string | undefined> {
  const current = currentIn(await findChain(call, id, revision), id);
  return current?.id === id ? undefined : current?.id;
}

/** The member that an id stands for: the id's own member, or its successor if that member was dropped. */
export function currentIn(chain: Chain | undefined, id: string): Member | undefined {
  const member = chain?.members.find((each) => each.id === id);
  return chain && member && isDropped(member) ? successorOf(chain, member) : member;
}

/** Like {@link findJob}, but for a dropped job it finds the successor. */
export async function findCurrentJob(
  call: QueueCall<QueueStore>,
  id: string,
  revision?: number,
): ReturnType<typeof findJob> {
  const [own, successor] = await Promise.all([findJob(call, id, revision), successorOfDropped(call, id, revision)]);
  return successor === undefined ? own : findJob(call, successor, revision);
}

/** The fate of a job that is in no chain, as nearly all jobs are. */
export function usualFate({ link }: JobKeys): Fate {
  return { dropsJob: false, compares: [[link, 'modRevision', 0]] };
}

export async function readFate(call: QueueCall<QueueStore>, keys: JobKeys): Promise<Fate> {
  const link = await get(call, keys.link);
  const sameLink = [keys.link, 'modRevision', link?.modRevision ?? 0] as const;
  const chain = linkIn(link)?.replaced === keys.name ? await findChain(call, keys.id) : undefined;
  const member = chain?.members.find(({ id }) => id === keys.id);
  if (chain === undefined || member === undefined) return { dropsJob: false, compares: [sameLink] };
  const successor = successorOf(chain, member);
  if (successor === undefined)
    return { dropsJob: false, compares: [[chainKey(call.prefix, chain.id), 'modRevision', chain.modRevision]] };
  const dropped = { dropsJob: true, link: JSON.stringify({ chain: chain.id, replaced: '' }) };
  if (successor.isDone) return { ...dropped, compares: [sameLink] };
  // The successor's modRevision is not compared, or a producer that keeps replacing the successor would never let this
  // job end.
  const created = successor.pointer?.createRevision ?? 0;
  return { ...dropped, compares: [sameLink, [pointerOf(call.prefix, successor.id), 'createRevision', created]] };
}

/** Deletes the job with this id and the jobs that replace it. */
export async function removeJob(call: QueueCall, id: string, which: Which): Promise<Removal> {
  const removals = new Set([await removeOneJob(call, id, which)]);
  const chain = await findChain(call, id);
  if (chain !== undefined) {
    const from = chain.id === id ? 0 : chain.members.findIndex((member) => member.id === id);
    for (const member of which.position === undefined ? chain.members.slice(from) : []) {
      if (member.job !== undefined && member.id !== id) removals.add(await removeOneJob(call, member.id, which));
    }
    // The jobs are gone, so a failure does no harm: a later sweep deletes the rest of the chain.
    await tidyChain(call, chain.id).catch(() => undefined);
  }
  if (removals.has('held')) return removals.has('removed') ? 'partly' : 'held';
  return removals.has('removed') ? 'removed' : 'missing';
}

/** A member that a worker has deleted at this revision. */
export interface EndedMember {
  readonly call: QueueCall;
  readonly keys: JobKeys;
  readonly revision: number;
  readonly onTidied: () => void;
}

/** Tidies the chains of these members, each chain once. Never rejects: after a failure, a sweep tidies the chain. */
export async function tidyAfter(members: readonly EndedMember[]): Promise<void> {
  const seen = new Set<string>();
  const tidy = async ({ call, keys, revision }: EndedMember): Promise<void> => {
    const link = linkIn(await get(call, keys.link, revision - 1));
    if (link === undefined || seen.has(link.chain)) return;
    seen.add(link.chain);
    await tidyChain(call, link.chain);
  };
  await Promise.allSettled(members.map(tidy));
  for (const { onTidied } of members) onTidied();
}

/** Forgets the members that nobody needs any more, and deletes an empty chain. False if nothing has changed. */
export async function tidyChain(call: QueueCall, id: string): Promise<boolean> {
  const { deps, prefix, deadline } = call;
  const key = chainKey(prefix, id);
  for (let tries = 0; tries < TIDY_TRIES; tries += 1) {
    const chain = await readChain(call, id);
    if (chain === undefined) return false;
    const needed = neededIn(chain);
    if (needed.length > 0 && needed.length === chain.members.length) return false;
    const txn = deps.kv.txn().if(key, 'modRevision', '=', chain.modRevision);
    const forgotten = chain.members.filter((member) => !needed.includes(member));
    const latest = forgotten.filter((member) => isDropped(member) && member.id !== id).slice(-COPIES_MAX);
    for (const member of forgotten) {
      if (member.id === id ? isDropped(member) : latest.includes(member)) await copyResult(call, chain, member);
      if (member.link !== undefined) txn.delete(linkOf(prefix, member.id));
    }
    if (needed.length === 0) txn.delete(key);
    else txn.set(key, JSON.stringify(needed.map((member) => member.id)));
    if ((await txn.commit(deadline.step())).succeeded) return true;
  }
  return false;
}

/**
 * The members that must stay: each member whose job exists, the first done member after such a member, and each dropped
 * member whose successor has no result yet.
 */
function neededIn(chain: Chain): Member[] {
  let followsJob = false;
  return chain.members.filter((member) => {
    if (isDropped(member)) {
      const { job, isReused = false } = successorOf(chain, member) ?? {};
      followsJob ||= isReused;
      return job !== undefined || isReused;
    }
    const isNeeded = member.job !== undefined || (followsJob && canSucceed(chain, member));
    if (isNeeded) followsJob = member.job !== undefined;
    return isNeeded;
  });
}

/** Copies a result or notice, for callers that ask when the chain is gone. The copy expires with the original. */
async function copyResult(call: QueueCall, chain: Chain, to: Member): Promise<void> {
  const { deps, prefix, deadline } = call;
  // A cancelled job is no successor, but its notice also counts for the ids that stood for it.
  const from = successorOf(chain, to) ?? laterThan(chain, to).find((each) => each.id !== chain.id && !isDropped(each));
  for (const keyOf of [resultOf, noticeOf]) {
    const result = from && (await get(call, keyOf(prefix, from.id)));
    if (!result?.ttlMs) continue;
    await deps.kv
      .txn()
      .if(linkOf(prefix, to.id), 'modRevision', '=', to.link?.modRevision ?? 0)
      .if(pointerOf(prefix, to.id), 'version', '=', 0)
      .if(keyOf(prefix, to.id), 'version', '=', 0)
      .set(keyOf(prefix, to.id), result.value, { ttl: checkedMs(result.ttlMs) })
      .commit(deadline.step());
    return;
  }
}

function isDropped({ link, pointer }: Member): boolean {
  return pointer === undefined && link?.replaced === '';
}

function successorOf(chain: Chain, member: Member): Member | undefined {
  return laterThan(chain, member).find((later) => canSucceed(chain, later));
}

function laterThan({ members }: Chain, member: Member): Member[] {
  return members.slice(members.indexOf(member) + 1);
}

/** Any `add` can use the chain's first id again, so a job with that id is never a successor. */
function canSucceed(chain: Chain, { id, job, isDone }: Member): boolean {
  return id !== chain.id && (job !== undefined || isDone);
}

/** The chain that began with this id. */
export async function readChain(
  call: QueueCall<QueueStore>,
  id: string,
  revision?: number,
): Promise<Chain | undefined> {
  const row = await get(call, chainKey(call.prefix, id), revision);
  return row && chainIn(call, id, row, revision);
}

/** A key that was edited by hand must not stop the queue. */
async function chainIn(
  call: QueueCall<QueueStore>,
  id: string,
  row: KeyValue,
  revision = row.revision,
): Promise<Chain> {
  const listed = [jsonOrText(row.text())].flat().slice(-MEMBERS_MAX);
  const ids = new Set(listed.filter((each) => typeof each === 'string'));
  const members = await Promise.all([...ids].map((each) => readMember(call, id, each, revision)));
  return { id, modRevision: row.modRevision, members };
}

/** Reads no value of a job or result. */
async function readMember(call: QueueCall<QueueStore>, chain: string, id: string, revision: number): Promise<Member> {
  const { deps, prefix, deadline } = call;
  const [row, { keys, pointer }] = await Promise.all([
    get(call, linkOf(prefix, id), revision),
    findJob(call, id, revision),
  ]);
  const link = linkIn(row);
  if (link?.chain !== chain) return { id, isDone: true, isReused: pointer !== undefined };
  // Most members of a long chain are dropped, and need only the reads above, which share requests. A job that has used
  // the id again is no member.
  if (link.replaced === '') return { id, link, pointer, isDone: false };
  const has = async (start: string): Promise<boolean> =>
    (await deps.kv.count({ prefix, start, end: `${start}\0`, revision, ...deadline.step() })) > 0;
  if (keys !== undefined && (pointer !== undefined || link.replaced === id)) {
    const [mark, tries] = await Promise.all([get(call, keys.mark, revision), get(call, keys.tries, revision)]);
    const job = { keys, triesRevision: tries?.modRevision ?? 0, isHeld: isHeld(mark, tries) };
    if (job.isHeld || (await has(keys.job)) || (await has(keys.dead))) return { id, link, pointer, job, isDone: false };
  }
  return { id, link, isDone: await has(resultOf(prefix, id)) };
}

function linkIn(row: KeyValue | undefined): Link | undefined {
  if (row === undefined) return undefined;
  const { chain, replaced }: Partial<Record<string, unknown>> = Object(jsonOrText(row.text()));
  if (typeof chain !== 'string') return undefined;
  return { chain, replaced: typeof replaced === 'string' ? replaced : undefined, modRevision: row.modRevision };
}

async function get(
  { deps, deadline }: QueueCall<QueueStore>,
  key: string,
  revision?: number,
): Promise<KeyValue | undefined> {
  return deps.kv.get(key, { revision, ...deadline.step() });
}
