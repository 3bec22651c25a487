/** The list of keys and folders, which reads on while it is scrolled, and shows what others change. */
import type { JSX, RefObject, TargetedKeyboardEvent } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { messageOf } from './ask.js';
import { type Entry, readEntries } from './entries.js';
import { entriesFrom, type EntryList, indexOf, merged } from './entry-list.js';
import { count } from './format.js';
import { binaryOf, keyPath, type Row, showKey } from './key.js';
import type { KeyPlace } from './place.js';
import type { News } from './news.js';

const ROW_HEIGHT = 28;
/** More than fit on the screen. A folder may need a request of its own, so there are fewer of them at a time. */
const pageRows = { keys: 500, folders: 30 };

/** How many rows a key of the keyboard moves by. */
const steps: Readonly<Record<string, number>> = {
  ...{ ArrowDown: 1, ArrowUp: -1, PageDown: 15, PageUp: -15 },
  ...{ End: Number.POSITIVE_INFINITY, Home: Number.NEGATIVE_INFINITY },
};

/** Moves the focus among the rows, also to those that are not in the page yet. The list is one stop of Tab. */
function useArrows(entries: EntryList, setTop: (top: number) => void): Arrows {
  const [active, setActive] = useState<string>();
  const button = useRef<HTMLButtonElement>(null);
  // At once, so that the next key of the keyboard finds the row.
  useLayoutEffect(() => button.current?.focus({ preventScroll: true }), [active]);
  const onKeyDown = (event: TargetedKeyboardEvent<HTMLElement>): void => {
    const step = steps[event.key];
    if (step === undefined || entries.length === 0) return;
    event.preventDefault();
    const { currentTarget: list } = event;
    const before = active === undefined ? -1 : indexOf(entries, active);
    const next = Math.max(0, Math.min(entries.length - 1, before + step));
    const top = next * ROW_HEIGHT;
    list.scrollTop = Math.max(top + ROW_HEIGHT - list.clientHeight, Math.min(top, list.scrollTop));
    setTop(list.scrollTop);
    setActive(entriesFrom(entries, next, 1)[0]?.at);
  };
  return { active, button, onKeyDown };
}

interface Arrows {
  /** The `at` of a row. */
  readonly active: string | undefined;
  /** Of the active row. */
  readonly button: RefObject<HTMLButtonElement | null>;
  readonly onKeyDown: (event: TargetedKeyboardEvent<HTMLElement>) => void;
}

/** @param first the first row that is seen: from there on, the list is kept up to date */
function useEntries(place: KeyPlace, news: News, first: number): Listing {
  const start = binaryOf({ key: place.prefix });
  const [entries, setKnown] = useState<EntryList>({ parts: [], length: 0, next: start });
  const [problem, setProblem] = useState<string | undefined>('Loading …');
  const isReading = useRef(false);
  /** What was seen when the list was last brought up to date. */
  const fresh = useRef('');
  const read = async (from: string, seen = fresh.current): Promise<void> => {
    const { revision } = news;
    if (isReading.current || revision === undefined) return;
    isReading.current = true;
    try {
      const rows = place.isInFolders ? pageRows.folders : pageRows.keys;
      const page = await readEntries(place, { start: from, count: rows, revision });
      setKnown((before) => merged(before, from, page));
      setProblem(undefined);
      fresh.current = seen;
    } catch (error) {
      setProblem(messageOf(error));
    }
    isReading.current = false;
  };
  useEffect(() => {
    const seen = `${news.revision} ${first}`;
    if (seen !== fresh.current) void read((first > 0 && entriesFrom(entries, first, 1)[0]?.at) || start, seen);
  }, [news]);
  const readOn = (): void => void (entries.next !== undefined && read(entries.next));
  return { entries, problem: news.problem ?? problem, readOn };
}

interface Listing {
  readonly entries: EntryList;
  readonly problem: string | undefined;
  readonly readOn: () => void;
}

interface KeyListProps {
  readonly place: KeyPlace;
  readonly news: News;
  readonly go: (change: Partial<KeyPlace>) => void;
  /** True if the list was opened from another one, and should have the focus that was there. */
  readonly isEntered: RefObject<boolean>;
}

/** Only the rows that are seen are in the page. */
export function KeyList({ place, news, go, isEntered }: KeyListProps): JSX.Element {
  const [top, setTop] = useState(0);
  const firstSeen = Math.floor(top / ROW_HEIGHT);
  const { entries, problem, readOn } = useEntries(place, news, firstSeen);
  const { active, button, onKeyDown } = useArrows(entries, setTop);
  const list = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    if (isEntered.current === true) list.current?.focus();
    isEntered.current = false;
  }, []);
  /** Changes since then are marked. */
  const openedAt = useRef(news.revision);
  openedAt.current ??= news.revision;
  const first = Math.max(0, firstSeen - 10);
  // Not only after scrolling: another read may have been running then, and at the end nobody can scroll further.
  useLayoutEffect(() => {
    const left = entries.length * ROW_HEIGHT - top - (list.current?.clientHeight ?? 0);
    if (top > 0 && left < 2_000) readOn();
  }, [top, entries, news]);
  const open = ({ folder, ...row }: Entry): void => {
    isEntered.current = folder !== undefined;
    go(folder === undefined ? { selected: keyPath(row) } : { prefix: folder });
  };
  const { count: total = 0 } = news;
  return (
    <>
      <p class="quiet">{problem ?? `${count(total)} ${total === 1 ? 'key' : 'keys'}`}</p>
      <div
        ref={list}
        class="rows"
        onScroll={({ currentTarget }) => setTop(currentTarget.scrollTop)}
        onKeyDown={onKeyDown}
        tabIndex={0}
        role="region"
        aria-label="List of keys"
      >
        <ul style={{ height: `${entries.length * ROW_HEIGHT}px` }}>
          {entriesFrom(entries, first, 60).map((entry, index) => (
            <li key={`${entry.folder === undefined} ${entry.at}`} style={{ top: `${(first + index) * ROW_HEIGHT}px` }}>
              <button
                ref={entry.at === active ? button : null}
                type="button"
                class={entry.folder === undefined ? '' : 'folder'}
                tabIndex={-1}
                aria-current={entry.folder === undefined && keyPath(entry) === place.selected}
                onClick={() => open(entry)}
              >
                {nameOf(entry, place)}
              </button>
              {entry.folder === undefined && <Mark row={entry} since={openedAt.current} />}
            </li>
          ))}
        </ul>
      </div>
    </>
  );
}

/** In a folder, without the names of the folders above. */
function nameOf(entry: Entry, { prefix, isInFolders }: KeyPlace): string {
  const name = entry.folder ?? entry.key;
  if (name === undefined) return showKey(entry);
  const above = isInFolders ? prefix.lastIndexOf('/') + 1 : 0;
  return showKey({ key: name.slice(above) || name });
}

function Mark({ row, since = 0 }: { readonly row: Row; readonly since: number | undefined }): JSX.Element | null {
  if (row.modRevision <= since) return null;
  return <small class="quiet">{(row.createRevision ?? 0) > since ? 'new' : 'changed'}</small>;
}
