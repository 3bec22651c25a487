// Programs and alerts go by the codes of errors and warnings, so a test of the usual `.ci/run` must name each. A comment
// does not count. This rule cannot see whether the test causes the error or warning.
import { partOfTest, usual } from '../ci/choose.mjs';
import { lineOf, parse, visit } from '../lib/source.mjs';

export const TABLES = ['packages/protocol/src/errors.ts', 'packages/server/src/env/warnings.ts'];
const ROW = /^ {2}([A-Z][A-Z\d_]+): /gm;

export const title = 'tested codes';

/** Findings over `{ path, text }` files. */
export function check(files) {
  const tests = files.filter(({ path }) => path.endsWith('.test.ts') && usual.includes(partOfTest(path)));
  const named = new Set(tests.flatMap(codesIn));
  return TABLES.flatMap((path) => {
    const text = files.find((file) => file.path === path)?.text ?? '';
    const rows = [...text.matchAll(ROW)];
    if (rows.length === 0) return { path, line: 1, message: 'no codes found: update scripts/check/tested-codes.mjs' };
    return rows
      .filter(([, code]) => !named.has(code))
      .map(({ 1: code, index }) => ({
        path,
        line: lineOf(text, index),
        message: `no usual test names ${code}: assert it in a short or long test that causes it`,
      }));
  });
}

/** The words in capitals in its strings and regular expressions. */
function codesIn(file) {
  const texts = [];
  visit(parse(file).program, (node) => {
    if (node.type === 'Literal') texts.push(node.raw);
    if (node.type === 'TemplateElement') texts.push(node.value.raw);
  });
  return texts.join(' ').match(/[A-Z][A-Z\d_]+/g) ?? [];
}
