/** Parts of the sentences in health reports. */
import type { Quota } from '@kvorum/core/kv/meta.js';
import type { CacheCounts } from '@kvorum/core/kv/read-types.js';
import { slotCount } from '@kvorum/protocol';
import { type Warning, type WarningCode, warn } from '../../env/warnings.js';
import type { ClusterMember } from '../../membership/cluster-service.js';
import type { ShardInfo } from '../../membership/keyspace-service.js';

/** Further keyspaces are only counted. */
const NAMES_MAX = 3;
/** The same for ranges of slots. */
const RANGES_MAX = 8;
/** Of a quota. Writes fail before 100 %, because the last one does not fit. */
const FULL_PERCENT = 99;
const ALMOST_FULL_PERCENT = 90;

type Slots = Pick<ShardInfo, 'firstSlot' | 'endSlot'>;

export function nameOf({ nodeId, peerAddress }: ClusterMember): string {
  return `node ${nodeId} (${peerAddress})`;
}

export function warnOf({ nodeId }: ClusterMember, code: WarningCode, message: string): readonly Warning[] {
  return warn(code, message, { nodeId });
}

/** In place of the advice to recover, which would lose writes if these nodes still commit. */
export function mayStillRun(nodes: readonly (ClusterMember & { readonly absence?: string | undefined })[]): string {
  const suspects = nodes.every(({ absence }) => absence === 'untrusted')
    ? 'the certificates'
    : 'the name servers and the network';
  return `But ${listed(nodes.map(nameOf), 'and')} may still run: ask another node (--endpoint), and check ${suspects}`;
}

/** `keyspace a`, `keyspaces a and b`, or `keyspaces a, b, c and 7 more`. */
export function namesOf(keyspaces: readonly { readonly name: string }[]): string {
  const names = keyspaces.slice(0, NAMES_MAX).map(({ name }) => name);
  if (keyspaces.length > NAMES_MAX) names.push(`${keyspaces.length - NAMES_MAX} more`);
  return `${names.length === 1 ? 'keyspace' : 'keyspaces'} ${listed(names, 'and')}`;
}

/** ` in keyspaces a and b`, for shards of these. Empty for `default` alone, because many clusters have no other. */
export function inKeyspaces(shards: readonly { readonly name: string }[]): string {
  const names = [...new Set(shards.map(({ name }) => name))].sort();
  return names.every((name) => name === 'default') ? '' : ` in ${namesOf(names.map((name) => ({ name })))}`;
}

/** `0-1023`: people read the last slot, not the one after it. */
export function slotRange({ firstSlot, endSlot }: Slots): string {
  return `${firstSlot}-${endSlot - 1}`;
}

/** `slots 0-2047 and 4096-5119`, with neighbours joined. @param shards in the order of their slots */
export function slotsOf(shards: readonly Slots[]): string {
  const ranges: Slots[] = [];
  for (const { firstSlot, endSlot } of shards) {
    const before = ranges.at(-1)?.endSlot === firstSlot ? ranges.pop() : undefined;
    ranges.push({ firstSlot: before?.firstSlot ?? firstSlot, endSlot });
  }
  const more = ranges.length > RANGES_MAX ? [counted(ranges.length - RANGES_MAX, 'more range')] : [];
  return `slots ${listed([...ranges.slice(0, RANGES_MAX).map(slotRange), ...more], 'and')}`;
}

export function counted(count: number, what: string): string {
  return `${count.toLocaleString('en-US')} ${what}${count === 1 ? '' : 's'}`;
}

/** `40 seconds`, `3 hours`. */
export function roughTime(ms: number): string {
  const units = [
    [86_400_000, 'day'],
    [3_600_000, 'hour'],
    [60_000, 'minute'],
  ] as const;
  const [unitMs, unit] = units.find(([each]) => ms >= 2 * each) ?? [1_000, 'second'];
  return counted(Math.round(ms / unitMs), unit);
}

/** Rounded up. */
export function inMiB(bytes: number): string {
  return `${Math.ceil(bytes / 2 ** 20).toLocaleString('en-US')} MiB`;
}

/** `a, b or c`. */
export function listed(words: readonly string[], last: string): string {
  const [end = ''] = words.slice(-1);
  return words.length < 2 ? end : `${words.slice(0, -1).join(', ')} ${last} ${end}`;
}

interface Size {
  readonly bytes: number;
  readonly countedBytes?: number | undefined;
  readonly unevictableBytes?: number | undefined;
  readonly isSizeUnknown?: boolean | undefined;
}

/** Marks a figure that is summed over these shards, if the size of some is not known. */
export function sizeText(shards: readonly Size[], figure: string): string {
  const known = shards.filter(({ isSizeUnknown }) => !isSizeUnknown).length;
  if (known === shards.length) return figure;
  return known === 0 ? 'unknown' : `at least ${figure}`;
}

/** `3 MiB`, or `3 MiB of 4 MiB` with a quota. */
export function usedText({ quota, bytes, countedBytes = bytes, shards }: QuotaUse, show: (bytes: number) => string) {
  const used = sizeText(shards, show(countedBytes));
  return quota === undefined ? used : `${used}${used === 'unknown' ? ',' : ''} of ${show(quota.maxBytes)}`;
}

/** The fullest shard counts, because it refuses writes first. In a cache, only what cannot be evicted counts. */
export function fullnessOf({ quota, shards }: Pick<QuotaUse, 'quota' | 'shards'>): 'full' | 'almost full' | undefined {
  if (quota === undefined) return undefined;
  const kept = shards.map((shard) => ({ ...shard, countedBytes: shard.unevictableBytes ?? 0 }));
  const percent = (100 * bytesAtFullest(quota.whenFull === 'refuse' ? shards : kept)) / quota.maxBytes;
  if (percent >= FULL_PERCENT) return 'full';
  return percent >= ALMOST_FULL_PERCENT ? 'almost full' : undefined;
}

/** `full`, or `full in 1 of 4 shards`. */
export function fullnessText({ quota, shards }: Pick<QuotaUse, 'quota' | 'shards'>): string {
  const fullness = fullnessOf({ quota, shards });
  const count = shards.filter((shard) => fullnessOf({ quota, shards: [shard] }) === fullness).length;
  return `${fullness ?? 'not full'}${count < shards.length ? ` in ${count} of ${shards.length} shards` : ''}`;
}

export function quotaWarning(full: readonly QuotaUse[], isUsedUp: boolean, areCaches: boolean): string {
  const used = isUsedUp ? 'the quota is used up' : `at least ${ALMOST_FULL_PERCENT} % of the quota is used`;
  const where = full.some(({ shards }) => shards.length > 1) ? 'a shard of ' : '';
  const rest = areCaches
    ? ' by keys without a ttl. A cache never evicts those, so writes beyond the quota fail. Give them a ttl, or make room.'
    : `, and writes beyond it fail. ${START_WORKERS}`;
  return `${used} in ${where}${namesOf(full)}${rest} ${quotaAdvice((full.length === 1 && full[0]?.name) || 'NAME')}`;
}

function quotaAdvice(name: string): string {
  return `Raise the quota (kvorum keyspace alter ${name} --max-bytes SIZE), or delete keys`;
}

interface QuotaUse extends Size {
  readonly name: string;
  readonly quota?: { readonly maxBytes: number; readonly whenFull: string } | undefined;
  readonly shards: readonly (Slots & Size)[];
}

const whenFullWords: Readonly<Record<string, string>> = {
  refuse: 'refuses writes',
  evict: 'evicts the keys whose ttl ends soonest',
  'evict-oldest': 'evicts the keys with a ttl that were written longest ago',
} satisfies Record<Quota['whenFull'], string>;

/** Sentences about how much of its quota a keyspace uses; none without a quota. */
export function quotaText(keyspace: QuotaUse, show: (bytes: number) => string): readonly string[] {
  const { name, quota, bytes: dataBytes, countedBytes: bytes = dataBytes, shards } = keyspace;
  if (quota === undefined) return [];
  const percent = (used: number): string => `${Math.floor((100 * used) / quota.maxBytes)} %`;
  const action = whenFullWords[quota.whenFull] ?? `follows the policy ${quota.whenFull}`;
  const advice = fullnessOf(keyspace) === undefined ? [] : [`${quotaAdvice(name)}.`];
  if (shards.some(({ isSizeUnknown }) => isSizeUnknown))
    return [`Its size is ${usedText(keyspace, show)}. When full, it ${action}.`, ...advice];
  // Rounded sizes can be equal below 100 %.
  const used = bytes < quota.maxBytes && show(bytes) === show(quota.maxBytes) ? 'almost all' : show(bytes);
  const memory = bytes > dataBytes ? `: the memory of its keys is more than its ${show(dataBytes)} of data` : '';
  const use = `It uses ${used} of ${show(quota.maxBytes)} (${percent(bytes)})${memory}. When full, it ${action}.`;
  if (shards.length < 2) return [use, ...advice];
  const isEven = new Set(shards.map(({ firstSlot, endSlot }) => endSlot - firstSlot)).size === 1;
  const part = isEven ? `may have ${show(Math.floor(quota.maxBytes / shards.length))}` : 'gets a part by its slots';
  return [use, `Each shard ${part}; the fullest uses ${percent(bytesAtFullest(shards))} of that.`, ...advice];
}

interface CacheUse extends Pick<QuotaUse, 'name' | 'quota'> {
  readonly cache?: CacheCounts | undefined;
}

/** Sentences about how well a cache works; none for another keyspace. */
export function cacheText({ name, quota, cache }: CacheUse): readonly string[] {
  if (cache === undefined) return [];
  const { hits, misses, evictions } = cache;
  const [hitText, missText, evictionText] = [hits, misses, evictions].map((count) => count.toLocaleString('en-US'));
  const share = hits + misses === 0 ? '' : ` (${Math.floor((100 * hits) / (hits + misses))} % of reads)`;
  const counts = `Hits: ${hitText}${share}. Misses: ${missText}. Evictions: ${evictionText}. Each replica counts from its start.`;
  const advice = `To keep new keys with a short ttl, too: kvorum keyspace alter ${name} --when-full evict-oldest`;
  return quota?.whenFull === 'evict' ? [counts, advice] : [counts];
}

/** The size of a keyspace if all its slots were as full as those of its fullest shard. */
function bytesAtFullest(shards: QuotaUse['shards']): number {
  const perSlot = shards.map((one) => (one.countedBytes ?? one.bytes) / (one.endSlot - one.firstSlot));
  return Math.max(...perSlot) * slotCount;
}

/** `3 moves`, `1 split` or `3 moves and 1 split`. @param movesLeft including the splits */
export function movesText(movesLeft: number, splits: readonly ({ readonly count: number } | undefined)[]): string {
  const count = splits.reduce((sum, split) => sum + (split?.count ?? 0), 0);
  if (count === 0) return counted(movesLeft, 'move');
  return `${movesLeft > count ? `${counted(movesLeft - count, 'move')} and ` : ''}${counted(count, 'split')}`;
}

/** The first advice wherever room is short, because it loses nothing. */
export const START_WORKERS = 'If jobs wait in a queue, start its workers.';
