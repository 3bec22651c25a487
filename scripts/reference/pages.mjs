// Turns the entries of declarations.mjs into the pages of docs/reference.

const PAGES = {
  'client.md': [
    '# Reference: the client',
    'The exports of `kvorum/client`, except for [recipes](recipes.md). Begin with [`connect`](#connect) and [`Kv`](#kv), or with [the guide](../client.md).',
  ],
  'recipes.md': [
    '# Reference: recipes',
    'The types of [locks, elections, settings, rate limits](../recipes.md) and [queues](../queues.md), from `kvorum/client`. Methods of [`Kv`](client.md#kv) create them.',
  ],
  'node.md': [
    '# Reference: a node in your process',
    'What `kvorum` exports beside [the types of the client](client.md). Begin with [`startNode`](#startnode), or with [the guide](../embedding.md). [`testNode`](#testnode) is from `kvorum/testing`.',
  ],
};
const GENERATED = '<!-- Written by `npm run reference`. To change it, change the comments in the source. -->';

/** `file: name` of each public name without a comment. */
export function withoutComment(entries) {
  return entries
    .flatMap((entry) => [entry, ...entry.members.map((each) => ({ ...each, name: `${entry.name}.${each.name}` }))])
    .filter(({ forms }) => forms.some(({ text }) => text === ''))
    .map(({ file, name }) => `${file}: ${name}`);
}

/** `[file name, text]` of each page. Functions come first, then types. */
export function pagesOf(entries) {
  const sorted = entries.toSorted((a, b) => b.isCall - a.isCall || byName(a, b));
  return Object.entries(PAGES).map(([page, introduction]) => {
    const links = new Map(
      sorted.map((each) => {
        const file = pageOf(each) === page ? '' : pageOf(each);
        return [each.name, `[\`${each.name}\`](${file}#${titleOf(each, sorted).toLowerCase().replace(' ', '-')})`];
      }),
    );
    const own = sorted.filter((each) => pageOf(each) === page);
    const index = own.map(({ name }) => links.get(name)).join(',\n');
    const sections = own.flatMap((each) => [`## ${titleOf(each, sorted)}`, ...sectionOf(each, links)]);
    return [page, `${[GENERATED, ...introduction, index, ...sections].filter(Boolean).join('\n\n')}\n`];
  });
}

function byName(a, b) {
  return a.name.localeCompare(b.name, 'en');
}

function pageOf({ isOfClient, file }) {
  if (!isOfClient) return 'node.md';
  return file.includes('/recipes/') ? 'recipes.md' : 'client.md';
}

/** Anchors have no case, so `testNode` and `TestNode` need different titles. */
function titleOf(entry, sorted) {
  const first = sorted.find(({ name }) => name.toLowerCase() === entry.name.toLowerCase());
  return first === entry ? entry.name : `${entry.name} type`;
}

function sectionOf(entry, links) {
  const { name, file, bases, members } = entry;
  // The node's own service has types with the names of the client's, such as `KeyValue`.
  const isOther = (word) => file.includes('/server/src/service/') && !links.get(word).includes('(#');
  const typesIn = (forms) => {
    const words = new Set(forms.flatMap(({ code }) => code.match(/\b[A-Z]\w+/g) ?? []));
    const used = [...words].filter((word) => word !== name && links.has(word) && !isOther(word));
    return used.length === 0 ? '' : `See ${used.map((word) => links.get(word)).join(', ')}.`;
  };
  const describe = ({ forms }) => [
    ...forms.flatMap(({ code, text, examples }) => [
      /^(class|interface) \w+$/.test(code) ? '' : `\`\`\`ts\n${code}\n\`\`\``,
      text,
      ...examples,
    ]),
    typesIn(forms),
  ];
  const rows = members
    .filter(({ isCall }) => !isCall)
    .map(({ forms, forms: [{ code, text }] }) => `| \`${cell(code)}\` | ${cell(`${text} ${typesIn(forms)}`)} |`);
  return [
    ...describe(entry),
    ...bases.map((base) => `It has all members of ${links.get(base)}.`),
    entry.isIterable ? 'It works with `for await`.' : '',
    entry.isDisposable ? 'It works with `await using`.' : '',
    rows.length === 0 ? '' : ['| field | meaning |', '|---|---|', ...rows].join('\n'),
    ...members
      .filter(({ isCall }) => isCall)
      .sort(byName)
      .flatMap((call) => [`### ${name}: ${call.name}`, ...describe(call)]),
  ];
}

function cell(text) {
  return text.trim().replace(/\s+/g, ' ').replaceAll('|', '\\|');
}
