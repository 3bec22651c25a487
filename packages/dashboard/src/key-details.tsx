/** The value, size and expiry in the rows of the key list. Only visible ones are read, once. */
import type { JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { Entry } from './entries.js';
import { bytes, duration } from './format.js';
import { Coloured } from './json.js';
import { baseOf, binaryOf, percent, type Row } from './key.js';
import { copyQueryOf, type KeyPlace } from './place.js';
import { messageOf, requestRows } from './request.js';

/** Rows that only scroll past are not read. */
const SETTLE_MS = 100;

interface Known {
  /** By the `at` of an entry. */
  readonly details: ReadonlyMap<string, Row>;
  readonly problem?: string;
}

/** @param tick changes once a second, so that a failed read is repeated */
export function useDetails(place: KeyPlace, visible: readonly Entry[], tick: number): Known {
  const [known, setKnown] = useState<Known>({ details: new Map() });
  const isReading = useRef(false);
  const read = async (): Promise<void> => {
    // Neighbouring keys share a request. A folder between them would add its contents.
    const runs: Entry[][] = [[]];
    for (const entry of visible) {
      const isMissing = (known.details.get(entry.at)?.modRevision ?? 0) < entry.modRevision;
      if (entry.folder === undefined && isMissing) runs.at(-1)?.push(entry);
      else runs.push([]);
    }
    const queries = runs.flatMap((run) => {
      const [first, last] = [run[0], run.at(-1)];
      return first && last ? `start=${percent(first.at)}&end=${percent(last.at)}%00&limit=${run.length}` : [];
    });
    if (isReading.current || queries.length === 0) return;
    isReading.current = true;
    const details = new Map([...known.details].filter(([at]) => visible.some((entry) => entry.at === at)));
    try {
      for (const query of queries) {
        const rows = await requestRows(`${baseOf(place.keyspace)}/kv/?${query}&preview&lifetimes${copyQueryOf(place)}`);
        for (const row of rows) details.set(binaryOf(row), row);
      }
      setKnown({ details });
    } catch (error) {
      setKnown({ details, problem: `The values cannot be read: ${messageOf(error)}` });
    }
    isReading.current = false;
  };
  useEffect(() => {
    const timer = setTimeout(() => void read(), SETTLE_MS);
    return () => clearTimeout(timer);
  }, [tick, visible[0]?.at]);
  return known;
}

export function DetailCells({ details }: { readonly details: Row | undefined }): JSX.Element | null {
  if (details === undefined) return null;
  const { preview, size = 0, expiresAt, hasLease } = details;
  const left = expiresAt && `in ${duration(Math.max(0, Date.parse(expiresAt) - Date.now()))}`;
  return (
    <>
      <span class="preview">{preview === undefined ? <i class="quiet">binary</i> : <Coloured text={preview} />}</span>
      <span class="size quiet">{bytes(size)}</span>
      <span class="expiry quiet">{hasLease ? 'with a lease' : (left ?? 'never')}</span>
    </>
  );
}
