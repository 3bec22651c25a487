// The links of Markdown pages, in the repository or in an installed package.
import { existsSync, readFileSync, statSync } from 'node:fs';
import { join, posix } from 'node:path';

/** `{ target, anchor }` of each link to a file. Paths begin in `folder`. */
export function linksOf(folder, page) {
  return [...proseOf(join(folder, page)).matchAll(/\]\((?!\w+:)([^)#\s]*)#?([^)\s]*)\)/g)].map(([, file, anchor]) => ({
    target: file === '' ? page : posix.join(posix.dirname(page), file),
    anchor,
  }));
}

/** A line for each link whose file or heading does not exist. */
export function deadLinks(folder, pages) {
  const isDead = ({ target, anchor }) => {
    const path = join(folder, target);
    if (!existsSync(path)) return true;
    return anchor !== '' && !statSync(path).isDirectory() && !anchorsOf(path).includes(anchor);
  };
  return pages.flatMap((page) =>
    linksOf(folder, page)
      .filter(isDead)
      .map(({ target, anchor }) => `${page}: ${target}#${anchor}`),
  );
}

/** The anchors of a page's headings, as GitHub creates them. */
export function anchorsOf(path) {
  return [...proseOf(path).matchAll(/^#+ +(.*)$/gm)].map(([, heading]) =>
    heading
      .trim()
      .toLowerCase()
      .replace(/[^\p{L}\p{N}\s_-]/gu, '')
      .replaceAll(' ', '-'),
  );
}

function proseOf(path) {
  return readFileSync(path, 'utf8').replace(/^```.*?^```/gms, '');
}
