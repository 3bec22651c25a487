/** The answer of `GET /cluster/load`, as nodes, the command and the dashboard share it. `service/load` makes it. */

export const loadTables = ['caller', 'prefix', 'key'] as const;
export type LoadTable = (typeof loadTables)[number];

/** Only the address while rights are off, and for failed sign-ins. As JSON, it is the name of a counter. */
export interface CallerName {
  readonly user?: string | undefined;
  readonly token?: string | undefined;
  readonly address: string;
}

export interface LoadFigures {
  readonly readsPerS: number;
  readonly writesPerS: number;
  readonly bytesPerS: number;
  readonly refusedPerS: number;
  /** Of all work, from 0 to 1. */
  readonly share: number;
}

/** A key that is too long to keep comes as a prefix. */
export type KeysName = Partial<Readonly<Record<'keyspace' | 'key' | 'keyBase64' | 'prefix' | 'prefixBase64', string>>>;

export type LoadRow = Partial<CallerName> & KeysName & LoadFigures;

export interface LoadReport {
  readonly by: LoadTable;
  readonly isEstimate: true;
  readonly rows: readonly LoadRow[];
  /** All that is in no row: what is less busy, has no such name, or is secret. */
  readonly others: LoadFigures;
  readonly notCounted: readonly NotCounted[];
}

export interface NotCounted {
  readonly nodeId: number;
  readonly reason: string;
}
