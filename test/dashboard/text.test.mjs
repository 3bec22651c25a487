// The parts of the key editor that only work on text.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { diffLines, showValue, withLineEnds } from '../../packages/dashboard/dist/diff.js';
import { formatJson, isJson } from '../../packages/dashboard/dist/json.js';
import { keyPath, nameOf, showKey } from '../../packages/dashboard/dist/key.js';

const holds = (...parts) => fc.assert(fc.property(...parts), { numRuns: 1_000 });
const textOf = (...units) => fc.string({ unit: fc.constantFrom(...units), maxLength: 8 });

/** The tokens of a JSON text. */
const { tokens } = fc.letrec((tie) => {
  const string = textOf('a', '1', ' ', '{ }', '[', ',', ':', '\\"', '\\\\', '\\u00e9', '\\/', '\u00a0', '\u2028').map(
    (text) => [`"${text}"`],
  );
  const literal = fc.constantFrom('19.90', '1e400', '-0', '12345678.123456789', '9007199254740993', '1E+2', 'null');
  const within = (open, close, item) =>
    fc.array(item, { maxLength: 3 }).map((all) => [open, ...all.flatMap((one) => [',', ...one]).slice(1), close]);
  const field = fc.tuple(string, tie('tokens')).map(([name, value]) => [...name, ':', ...value]);
  const nested = [within('[', ']', tie('tokens')), within('{', '}', field)];
  return { tokens: fc.oneof({ maxDepth: 4 }, fc.tuple(literal), string, ...nested) };
});

test('formatting JSON changes only the white space between its tokens', async () => {
  await holds(tokens, fc.iterator(textOf(' ', '\t', '\r', '\n')), (all, gaps) => {
    const text = all.map((token) => (gaps.next().value ?? '') + token).join('');
    assert.ok(isJson(text));
    let rest = formatJson(text);
    for (const token of all) {
      rest = rest.replace(/^[ \n]*/, '');
      assert.equal(rest.slice(0, token.length), token);
      rest = rest.slice(token.length);
    }
    assert.equal(rest, '');
  });
});

test('formatted JSON has the usual layout, and a bounded size', async () => {
  await holds(fc.jsonValue(), (value) => formatJson(JSON.stringify(value)) === JSON.stringify(value, undefined, 2));
  const deep = '['.repeat(20_000) + ']'.repeat(20_000);
  assert.ok(formatJson(deep).length < 70 * deep.length);
  const long = JSON.stringify('\\'.repeat(500_000));
  assert.equal(formatJson(long), long);
});

const inTextarea = (text) => text.replace(/\r\n?/g, '\n');

test('an edit keeps the line ends before and after it, and the lines that the user sees', async () => {
  const stored = textOf('a', 'b', '\n', '\r', '\r\n');
  await holds(stored, fc.nat(), fc.nat(), textOf('x', '\n'), (before, from, length, typed) => {
    const units = before.match(/\r\n|./gs) ?? [];
    const start = from % (units.length + 1);
    const [head, tail] = [units.slice(0, start).join(''), units.slice(start + (length % 3)).join('')];
    const shown = inTextarea(head) + typed + inTextarea(tail);
    const after = withLineEnds(before, shown, start + typed.length);
    assert.equal(inTextarea(after), shown);
    assert.ok(after.startsWith(head) && after.endsWith(tail), JSON.stringify(after));
    if (!typed.includes('\n') && inTextarea(head + typed + tail) === shown) assert.equal(after, head + typed + tail);
  });
  assert.equal(withLineEnds('a\r\nb', 'a\nb\n', 4), 'a\r\nb\r\n');
});

test('a diff leads from one text to the other, and has at most two unchanged lines at each side of a change', async () => {
  const lines = fc.array(fc.constantFrom('a', 'a', 'a', 'b', 'c', ''), { minLength: 1, maxLength: 30, size: 'max' });
  await holds(lines, lines, (old, now) => {
    const diff = diffLines(old.join('\n'), now.join('\n'));
    const [left, right] = [[...old], [...now]];
    for (const line of diff) {
      const hidden = line[0] === '…' ? Number(/\d+/.exec(line)) : 0;
      assert.deepEqual(left.splice(0, hidden), right.splice(0, hidden));
      if (' −'.includes(line[0])) assert.equal(left.shift(), line.slice(1));
      if (' +'.includes(line[0])) assert.equal(right.shift(), line.slice(1));
    }
    assert.deepEqual([left, right], [[], []]);
    assert.doesNotMatch(diff.map((line) => line[0]).join(''), /^ {3}| {5}| {3}$/);
  });
});

test('two long versions of a value show where they differ', async () => {
  await holds(fc.nat(1_000), fc.nat(1_000), (before, after) => {
    const [a, b] = ['A', 'B'].map((letter) => ({ value: 'x'.repeat(before) + letter + 'y'.repeat(after) }));
    assert.match(showValue(a, b), /A/);
    assert.ok(showValue(a, b).length <= 201);
  });
  assert.deepEqual([showValue({ valueBase64: 'AP8=' }), showValue({})], ['base64:AP8=', '']);
});

test('different names look different, and the same in a list and above the editor', async () => {
  const names = textOf('a', ' ', '\u00a0', '\u200b', '\n', '\u202e', '%', '😀');
  const seen = (key) =>
    showKey({ key })
      .replace(/\p{Cf}/gu, '')
      .replace(/\s+/g, ' ')
      .trim();
  await holds(
    names,
    (key) => seen(key) === showKey({ key }) && nameOf(`/ks/a${keyPath({ key })}`) === showKey({ key }),
  );
  await holds(names, names, (a, b) => a === b || seen(a) !== seen(b));
  assert.deepEqual(['a b', 'a '].map(seen), ['a b', '"a "']);
  assert.equal(nameOf('/kv/a%ff'), 'base64:Yf8=');
});
