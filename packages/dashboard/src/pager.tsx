/** Steps through the pages of a list. */
import type { JSX } from 'preact';
import { useEffect } from 'preact/hooks';

interface Props<Start> {
  /** Where the pages after the first begin, up to the one that is shown. */
  readonly starts: readonly Start[];
  /** Undefined on the last page. */
  readonly next: Start | undefined;
  /** Whether the page has been read, and has no items. An empty last page gives way to the one before. */
  readonly isEmpty: boolean;
  readonly onChange: (starts: readonly Start[]) => void;
}

export function Pager<Start>({ starts, next, isEmpty, onChange }: Props<Start>): JSX.Element | null {
  useEffect(() => {
    if (isEmpty && next === undefined && starts.length > 0) onChange(starts.slice(0, -1));
  }, [isEmpty, next, starts]);
  if (starts.length === 0 && next === undefined) return null;
  return (
    <div class="buttons pager">
      <button type="button" disabled={starts.length === 0} onClick={() => onChange(starts.slice(0, -1))}>
        Previous
      </button>
      <span role="status">Page {starts.length + 1}</span>
      <button
        type="button"
        disabled={next === undefined}
        onClick={() => next === undefined || onChange([...starts, next])}
      >
        Next
      </button>
    </div>
  );
}
