/** The programs in the code blocks of the docs. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../../scripts/lib/root.mjs';

/** The JavaScript and TypeScript of docs/PAGE.md, each as `{ heading, code }`. */
export function snippetsOf(page) {
  const sections = readFileSync(join(root, 'docs', `${page}.md`), 'utf8').split(/^#+ /m);
  return sections.flatMap((section) =>
    [...section.matchAll(/^```(?:js|ts)\n(.*?)^```/gms)].map(([, code]) => ({ heading: section.split('\n')[0], code })),
  );
}

/** These need other libraries, which examples/adapters.long.test.mjs has. */
export const isOfAdapter = ({ code }) => / from 'kvorum\/(keyv|unstorage|express-)/.test(code);
