/** The command lines in the code blocks of the README and the docs. */
import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { root } from '../../scripts/lib/root.mjs';

/** Languages of blocks with commands. Give other blocks their own language, or `text`. */
const SHELL = ['', 'sh', 'bash', 'shell', 'console'];
const DIAGRAM = /[─│]/;

/** The names of the lines that test/deploy/systemd.long.test.mjs runs. */
export const FOR_SYSTEMD = /^production: (useradd|systemctl|journalctl|.* \/etc\/systemd)/;
/** The name of the line that test/deploy/docker.long.test.mjs runs. */
export const FOR_DOCKER = /^kubernetes: docker build /;
/** The names of the lines that test/off-site/age.long.test.mjs runs. */
export const FOR_AGE = /^age: /;
/** The names of the lines that python.long.test.mjs runs. */
export const FOR_PYTHON = /^python: /;
/** The names of the lines that the scenario `off-site` runs. */
export const FOR_OFF_SITE = /^backups: (age-keygen |export KVORUM_BACKUP_|.* s3:\/\/)/;

/** Sections that another test runs than the rest of their page. Their lines have this name instead of the page's. */
const OWN_NAMES = {
  'Turn on TLS in a running cluster': 'tls',
  'Replace the authority': 'authority',
  'Shut out a lost laptop': 'laptop',
  'Large machines': 'large',
  'Encrypt backups': 'age',
  'Recover from a lost majority': 'repair',
  'Restore a backup': 'repair',
};
/** The pages and sections that production.long.test.mjs runs. */
export const FOR_PRODUCTION = ['production', 'tls', 'authority', 'laptop'];

/** Each line as `{ name, command, shown }`: `name` is `page: command`, and `shown` is its output on the page. */
export function commandLines() {
  const pages = ['README.md', ...readdirSync(join(root, 'docs')).map((name) => `docs/${name}`)];
  return pages
    .filter((page) => page.endsWith('.md'))
    .flatMap(sectionsOf)
    .flatMap(({ name, text }) =>
      [...text.matchAll(/^ *```(\w*)\n(.*?)^ *```/gms)]
        .filter(([, language, block]) => SHELL.includes(language) && !DIAGRAM.test(block))
        .flatMap(([, , block]) => linesOf(block))
        .map((line) => ({ ...line, name: `${name}: ${line.command}` })),
    );
}

function sectionsOf(page) {
  return readFileSync(join(root, page), 'utf8')
    .split(/^## /m)
    .map((text) => ({ text, name: OWN_NAMES[text.split('\n', 1)[0]] ?? basename(page, '.md') }));
}

/** A block has only commands, or commands after `$` with their output. */
function linesOf(block) {
  return block
    .split(block.startsWith('$ ') ? /^\$ /m : '\n')
    .map((part) => part.trim().split('\n'))
    .map(([first, ...rest]) => ({ command: first.replace(/(^| +)# .*/, ''), shown: rest.join('\n') }))
    .filter(({ command }) => command !== '');
}
