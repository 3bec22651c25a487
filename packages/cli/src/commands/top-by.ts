/** The tables of `kvorum top --by`. */
import type { LoadTable } from '@kvorum/server/internal/membership/load-report.js';
import { z } from 'zod';
import { bytesOfField, showOnOneLine } from '../bytes-text.js';
import { askCluster } from '../client/cluster.js';
import type { ShownAnswer } from '../client/json-answer.js';
import { formatTable } from '../output.js';
import { showBytes } from '../progress.js';
import type { Terminal } from '../terminal.js';
import type { ClientFlags } from './client-flags.js';

const rate = z.number();
const name = z.string().optional();
const figures = z.object({ readsPerS: rate, writesPerS: rate, bytesPerS: rate, refusedPerS: rate, share: rate });
const row = figures
  .extend({ user: name, token: name, address: name })
  .extend({ keyspace: name, key: name, keyBase64: name, prefix: name, prefixBase64: name });
const report = z.object({
  rows: z.array(row),
  others: figures,
  notCounted: z.array(z.object({ nodeId: z.number(), reason: z.string() })),
});
type Report = z.infer<typeof report>;

const tables = {
  caller: { plural: 'callers', columns: ['ADDRESS', 'USER'], notes: [] },
  prefix: {
    plural: 'prefixes',
    columns: ['KEYSPACE', 'PREFIX'],
    notes: ['The others include any that you may not read.'],
  },
  key: {
    plural: 'keys',
    columns: ['KEYSPACE', 'KEY'],
    notes: ['The others include lists, and any keys that you may not read.'],
  },
};

export function fetchLoad(terminal: Terminal, flags: ClientFlags, by: LoadTable): Promise<ShownAnswer<Report>> {
  return askCluster(terminal, flags, 'GET', `/cluster/load?by=${by}`, report);
}

/** Names come last, so that a long one does not push the figures out of view. */
export function describeLoad(by: LoadTable, { rows, others, notCounted }: Report): readonly string[] {
  const table = tables[by];
  const cells = rows.map((each) => [...showFigures(each), ...showName(by, each)]);
  if (others.share > 0) cells.push([...showFigures(others), '-', '(others)']);
  const header = ['SHARE', 'READS/S', 'WRITES/S', 'BYTES/S', 'REFUSED/S', ...table.columns];
  return [
    `The busiest ${table.plural} of the last minute. All figures are estimates.`,
    ...table.notes,
    ...notCounted.map(({ nodeId, reason }) => `Node ${nodeId} is not counted: ${showText(reason)}.`),
    '',
    ...(cells.length === 0 ? ['No calls.'] : formatTable(header, cells)),
  ];
}

function showFigures({ share, readsPerS, writesPerS, bytesPerS, refusedPerS }: Report['others']): readonly string[] {
  const showRate = (value: number): string => (value >= 10 ? value.toFixed(0) : String(Number(value.toPrecision(2))));
  const percent = share < 0.01 ? '<1' : (100 * share).toFixed(0);
  return [`${percent} %`, showRate(readsPerS), showRate(writesPerS), showBytes(bytesPerS), showRate(refusedPerS)];
}

function showName(by: LoadTable, each: z.infer<typeof row>): readonly string[] {
  const { user = '-', token, address = '', keyspace = '', key, keyBase64, prefix, prefixBase64 } = each;
  if (by === 'caller') return [address, token === undefined ? user : `${user} (token ${token})`].map(showText);
  const isCut = by === 'key' && (key ?? keyBase64) === undefined;
  const shown = showOnOneLine(bytesOfField(key ?? prefix, keyBase64 ?? prefixBase64)) || '(no prefix)';
  return [showText(keyspace), isCut ? `${shown}…` : shown];
}

function showText(text: string): string {
  return showOnOneLine(Buffer.from(text));
}
