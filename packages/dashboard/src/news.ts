/** Whether anybody has changed something. */
import { useEffect, useState } from 'preact/hooks';
import { askJson, messageOf } from './ask.js';
import { binaryOf, percent } from './key.js';

const EVERY_MS = 1_000;

export interface News {
  /** The newest revision of the store; undefined until it is known. */
  readonly revision: number | undefined;
  /** How many keys begin with the prefix. */
  readonly count: number | undefined;
  readonly problem: string | undefined;
}

const none: News = { revision: undefined, count: undefined, problem: undefined };

async function ask(prefix: string): Promise<Partial<News>> {
  try {
    const { count, revision } = await askJson<News>(`/kv/?prefix=${percent(binaryOf({ key: prefix }))}&count`);
    return { count, revision, problem: undefined };
  } catch (error) {
    return { problem: messageOf(error) };
  }
}

/**
 * A new object once a second. It asks instead of watching, because a browser opens only six connections to a node, for
 * all its tabs: a few watches would keep the others from loading.
 */
export function useNews(prefix: string): News {
  const [news, setNews] = useState(none);
  useEffect(() => {
    let timer: ReturnType<typeof setTimeout> | undefined;
    let isOver = false;
    const look = async (): Promise<void> => {
      const change = document.hidden ? {} : await ask(prefix);
      if (isOver) return;
      setNews((before) => ({ ...before, ...change }));
      timer = setTimeout(() => void look(), EVERY_MS);
    };
    void look();
    return () => {
      isOver = true;
      clearTimeout(timer);
    };
  }, [prefix]);
  return news;
}
