/**
 * The names of the keys that the client's recipes write, and how the dashboard and the command recognize them. Stored
 * data and grants have these keys, so a name never changes. A key can have any prefix before these names.
 *
 * A full node knows the keys and leases of workers, too: see `core/src/kv/room.ts`.
 */

export type OwnableKind = 'lock' | 'election';

/** In the order of their keys. */
export const recipeFolders = { election: 'elections/', lock: 'locks/', queue: 'queues/' } as const;
const indexFolders = { election: 'election-order/', lock: 'lock-order/' } as const;
const indexParts = ['new', 'at'] as const;

/** The parts of a queue that all versions write. */
const jobParts = ['jobs', 'marks', 'tries', 'dead'] as const;
const queueParts = [
  ...jobParts,
  'oversized',
  'order',
  'ids',
  'active',
  'options',
  'uncounted',
  'pause',
  'repeat',
  'rate',
  'results',
  'progress',
  'groups',
  'parked',
] as const;
export type QueuePart = (typeof queueParts)[number] | 'look';

/** Below the prefix of a queue. A worker writes it, without a value, to learn how far its watch is. */
export const LOOK_KEY = 'look/now';

/** The highest 12 bits of the id of a worker's lease. */
export const WORKER_LEASE_BITS = 0xf71n;

/** The first character of the ids of those candidates that are in the index. */
export const INDEXED = '~';

/** The prefix of the candidates of a lock or an election, or of all keys of a queue. */
export function recipePrefix(kind: keyof typeof recipeFolders, name: string): string {
  return `${recipeFolders[kind]}${name}/`;
}

/** @param tagEnd the position after the tag of the name, or 0 */
export function indexPrefix(kind: OwnableKind, name: string, tagEnd: number): string {
  // Escaping the tag would change the slot. A name that continues another has the same tag, and the rest is escaped.
  return `${indexFolders[kind]}${name.slice(0, tagEnd)}${escapeName(name.slice(tagEnd))}/`;
}

/** A key below an {@link indexPrefix}. Without a name, the prefix of that part. */
export function indexKey(prefix: string, part: (typeof indexParts)[number], name = ''): string {
  return `${prefix}${part}/${name}`;
}

/** A key below the {@link recipePrefix} of a queue. Without a name, the prefix of that part. */
export function queueKey(prefix: string, part: QueuePart, name = ''): string {
  return `${prefix}${part}/${name}`;
}

/** The id of a lock's candidate that has found no other key. It needs no entry in the index. */
export function soleCandidateId(leaseId: bigint): string {
  return `${sortableHex(leaseId)}-0`;
}

/** A number follows this in the id of each other candidate with that lease. */
export function candidateIdPrefix(leaseId: bigint): string {
  return `${INDEXED}${sortableHex(leaseId)}-`;
}

/** The counter of the first period under a name, the key that names this period, and the counter of any other. */
export function rateLimitKeys(name: string, perMs: number): Record<'firstKey' | 'periodKey' | 'ownKey', string> {
  return {
    firstKey: `limits/${name}`,
    periodKey: `limit-periods/first/${name}`,
    ownKey: `limit-periods/${perMs}/${name}`,
  };
}

/** Lists the fields that `set` has removed from a shared setting. */
export function removedFieldsKey(settingKey: string): string {
  return `${settingKey}~removed`;
}

export function sortableHex(number: number | bigint): string {
  return number.toString(16).padStart(16, '0');
}

/** The result has no slash, and a `2` after each `%`. */
export function escapeName(name: string): string {
  return name.replaceAll('%', '%25').replaceAll('/', '%2F');
}

export function unescapeName(escaped: string): string {
  return escaped.replaceAll('%2F', '/').replaceAll('%25', '%');
}

const anyOf = (patterns: readonly string[]): string => `(?:${patterns.join('|')})`;
/** The bound keeps the search in a long key short. */
const NAME = '.{1,1000}';
const LEASE = '[0-9a-f]{16}';
const beforeFolder = new RegExp(`^(|.*?[/:._-])${anyOf(Object.values(recipeFolders))}`, 's');
const ownCandidate = new RegExp(`/${INDEXED}?(${LEASE})-\\d+$`);
const inQueue = new RegExp(`^(.+)/${anyOf(queueParts)}/[^/]+$`, 's');
const beforePart = new RegExp(
  `^(?:|.*?[^a-z\\d])${recipeFolders.queue}${NAME}/(?=${anyOf([...queueParts, 'look'])}/[^/]*$)`,
  's',
);
const claimOrJob = new RegExp(
  `(?<![a-z\\d])${anyOf([
    `${recipeFolders.queue}${NAME}/${anyOf([...jobParts, 'repeat', 'parked'])}/.`,
    `${anyOf([recipeFolders.lock, recipeFolders.election])}${NAME}/${INDEXED}?${LEASE}(?:-\\d+)?$`,
    `${anyOf(Object.values(indexFolders))}${NAME}/${anyOf(indexParts)}/.`,
  ])}`,
  's',
);

/** The prefix before one of the {@link recipeFolders} in this key. Undefined if it has none of them. */
export function prefixBeforeRecipe(key: string): string | undefined {
  return beforeFolder.exec(key)?.[1];
}

/** The lease in the key of a candidate. Undefined for the keys of etcd's Lock service and of early versions. */
export function leaseOfCandidate(key: string): bigint | undefined {
  const hex = ownCandidate.exec(key)?.[1];
  return hex === undefined ? undefined : BigInt(`0x${hex}`);
}

/** @param rest what follows `queues/` in a key */
export function queueNameIn(rest: string): string | undefined {
  return inQueue.exec(rest)?.[1];
}

/** The prefix of all keys of a queue, from one of them, or from the prefix of one part. Undefined for other keys. */
export function queuePrefixIn(key: string): string | undefined {
  return beforePart.exec(key)?.[0];
}

/** The name that a program gave to a recipe in a sharded keyspace, where the client stores `ann` as `{ann}`. */
export function untaggedName(stored: string): string {
  return /^\{([^{}]+)\}$/.exec(stored)?.[1] ?? stored;
}

/** Whether a key is from a lock, an election or a job. `elections/2024/results` names no lease, so it is not. */
export function isClaimOrJobKey(key: string): boolean {
  return claimOrJob.test(key);
}

/**
 * In which of three passes a copy of a queue must write this key, so that workers can run meanwhile. Jobs come after
 * their other keys, because workers find a job by its key. A group comes after its first job, or a worker would repair
 * it. It is only written if it is missing, because that job may be done by then.
 */
export function copyPassOf(key: string, value: { includes(text: string): boolean }): (typeof copyPasses)[number] {
  if (!key.includes(recipeFolders.queue)) return 'others';
  const isIn = (part: QueuePart): boolean => key.endsWith(`/${part}/`, key.lastIndexOf('/') + 1);
  if (isIn('jobs')) return 'jobs';
  // The name of a job in a group has this.
  return isIn('groups') && value.includes('%:') ? 'groups' : 'others';
}

export const copyPasses = ['others', 'jobs', 'groups'] as const;
