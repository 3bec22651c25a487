/**
 * What programs did and were told while their cluster was replaced, and what each history really held. Types only.
 * Histories are numbered from 0, in the order in which they ran.
 */

/** The data of one cluster, read from its nodes just before they were replaced. */
export interface PastHistory {
  /** The revision of the backup from which it was restored; undefined if it began empty. */
  readonly backupRevision: number | undefined;
  /** Each key that programs wrote, with its revision. No key is written twice. */
  readonly revisions: ReadonlyMap<string, number>;
}

/** The histories that ran when a call was made and when it ended. One of these, or one in between, answered it. */
export interface Span {
  readonly first: number;
  readonly last: number;
}

export interface WriteNote extends Span {
  readonly key: string;
  /** A revision if it was acknowledged. `refused`: it failed without `mayHaveHappened`. */
  readonly outcome: number | 'refused' | 'unknown';
  /** False for clients of earlier versions, which send no history id. */
  readonly knowsHistory: boolean;
}

/** A watch on all keys that programs write. Its span is that of its start. */
export interface WatchNote extends Span {
  readonly program: string;
  readonly fromRevision: number;
  readonly events: { readonly key: string; readonly revision: number }[];
}

export interface TokenNote extends Span {
  readonly program: string;
  readonly token: number;
}

export interface RestoreNotes {
  readonly histories: PastHistory[];
  readonly writes: WriteNote[];
  readonly watches: WatchNote[];
  readonly tokens: TokenNote[];
}
