// A module's constant numbers and strings are named LIKE_THIS. Those that users can import are named like the rest of
// the API.
import { lineOf, parse } from '../lib/source.mjs';

const SOURCE = /^packages\/.*\.tsx?$/;
/** Users can import every file in these folders. */
const PUBLIC = /^packages\/(protocol\/src|server\/src\/options)\//;
const UPPER = /^[A-Z][A-Z\d_]*$/;

export const title = 'names of constants';

/** Findings over `{ path, text }` files. */
export function check(files) {
  const indexes = files.filter(({ path }) => /\/(index|public)\.ts$/.test(path));
  const published = new Set(indexes.flatMap(exportedNames));
  return files
    .filter(({ path }) => SOURCE.test(path))
    .flatMap((file) =>
      constantsOf(file)
        .filter(({ name }) => !UPPER.test(name))
        .filter(({ name, isExported }) => !(isExported && (PUBLIC.test(file.path) || published.has(name))))
        .map(({ name, start }) => {
          const wanted = name.replaceAll(/(?<=[a-z\d])[A-Z]/g, '_$&').toUpperCase();
          return { path: file.path, line: lineOf(file.text, start), message: `rename ${name} to ${wanted}` };
        }),
    );
}

function exportedNames(file) {
  return parse(file).program.body.flatMap(({ specifiers = [] }) => specifiers.map(({ exported }) => exported?.name));
}

function constantsOf(file) {
  return parse(file).program.body.flatMap((statement) => {
    const { kind, declarations } = statement.declaration ?? statement;
    if (kind !== 'const') return [];
    const isExported = statement.type === 'ExportNamedDeclaration';
    return declarations
      .filter(({ id, init }) => id.type === 'Identifier' && isPlain(init))
      .map(({ id }) => ({ name: id.name, start: id.start, isExported }));
  });
}

/** A number or string, or a calculation with one. */
function isPlain(node) {
  if (node?.type === 'Literal') return ['number', 'bigint', 'string'].includes(typeof node.value);
  if (node?.type === 'UnaryExpression') return isPlain(node.argument);
  if (node?.type === 'BinaryExpression')
    return /^([-+*/|]|\*\*|<<)$/.test(node.operator) && (isPlain(node.left) || isPlain(node.right));
  return node?.type === 'TemplateLiteral';
}
