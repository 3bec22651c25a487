// Planted breaks and harmless changes for the check of releases. Long, because it may download a compiler.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { ensureInstalled } from './lib/prepare.mjs';

await ensureInstalled(join(import.meta.dirname, 'reference'));
const { compile } = await import('./reference/public-types.mjs');
const { findBreaks } = await import('./reference/breaks.mjs');

/** Declarations in which `«old→new»` marks the change, and the breaks that it causes. */
const CHANGES = [
  ['function «f→g»(): void', 'f of main is gone'],
  ['interface «A→B» {}', 'A of main is gone'],
  ['«class→interface» A {}', 'A of main is gone'],
  ['class A {}; export «→type» { A }', 'A of main is gone'],
  ['class A { #private; «m(): void→» }', 'A.m is gone'],
  ['class A { «static→» m(): void }', 'A.m is gone'],
  ['class A { «→private» m(): void }', 'A.m is gone'],
  ['class A { «→private» constructor() }', 'A() is gone'],
  ['class A { «[Symbol.dispose](): void→» }', 'A.[dispose] is gone'],
  ['class A { m(a: string «| number→»): void }', 'A.m(a) no longer takes number'],
  ['class A { constructor(«→a: 1») }', 'A() needs more arguments'],
  ['class A { a: 1; m(): «A→{ m(): A }» }', 'A.a is gone'],
  ['class A<T> { m<U>(): A<[T, U]>; get(): T «→| null» }', 'A.get() can now be null'],
  ['function f(«a?: 1→»): void', 'f(a) is gone'],
  ['function f(a: «unknown→string»): void', 'f(a) no longer takes unknown'],
  ['function f(...a: «(1 | 2)→1»[]): void', 'f(a) no longer takes 2'],
  ['function f(a: «Iterable<1>→{ b: 1 }»): void', 'f(a).b is now required'],
  ['function f<T «→extends string»>(a: T): T', 'f<T> no longer takes unknown'],
  ['function f(a: 1): 1; «function f(a: 2): 1→»', 'f(a) no longer takes 2'],
  ['function f(o?: { a?: 1; «b?: 1→» }): void', 'f(o).b is gone'],
  ['function f(o: { a«?→»: 1 }): void', 'f(o).a no longer takes undefined'],
  ['function f(o: { a: 1; «→b: 1» }): void', 'f(o).b is now required'],
  ['function f(run: (a: 1 «→| 2») => void): void', 'f(run)(a) can now be 2'],
  ['function f(run: () => 1 «| 2→»): void', 'f(run)() no longer takes 2'],
  ['function f(): Promise<{ a: number «→| "auto"» }[]>', 'f().a can now be "auto"'],
  ['function f(): { a«→?»: 1 }', 'f().a can now be undefined'],
  ['function f(): Record<string, 1 «→| 2»>', 'f()[] can now be 2'],
  ['function f(): «1→any»', 'f() can now be any'],
  ['function f(): «1→Promise<1>»', 'f() can now be Promise<1>'],
  ['function f(): { kind: "a" } «→| { kind: "b" }»', 'f() can now be { kind: "b"; }'],
  ['interface A { next: A; code: "a" «→| "b"» }', 'A.code can now be "b"'],
  ['interface A { a: 1 «→| 2» }; function f(a: A): A «→& { a: 1 }»', 'A.a can now be 2'],
  ['type A = { a: 1 «→| 2» }; function f(a?: A): Promise<«A→{ a: 1 }»[]>', 'A.a can now be 2'],
  ['type A = 1 | 2 «→| 3»; function f(a: A, run: (a: «A→1 | 2») => void): void', 'A can now be 3'],
  ['class AnError { code«→?»: "A" }', 'AnError.code can now be undefined'],

  ['type ErrorCode = "A" «→| "B"»; class AnError { code: ErrorCode }'],
  ['const version = «"1"→"2"»; «→function f(): void»'],
  ['class A { #private; private «a→b»; «→m(): void» }; function f(a: A): A'],
  ['interface O { a?: 1 «→| 2; b?: 1» }; function f(o?: O): void'],
  ['interface O { p: P }; interface P { a: 1 «→| 2» }; function f(o: O): void'],
  ['function f(«a: 1→b?: number, c?: 1»): «void→number»'],
  ['function f(): { a: «number→1; b: 1» }'],
  ['function f(run: (a: 1«→, b: 1») => void): void'],
  ['function f(a: «1[]→Iterable<1>»): void'],
  ['function f(a: 1): 1; «→function f(a: 2): 2»'],
  ['function f«(a: 1)→<T>(a: T)»: void'],
  ['interface A«→<T = string>» { a: «string→T» }'],
];

function versionOf(text, side) {
  const declarations = text.replace(/«(.*?)→(.*?)»/g, side);
  // Without a list of exports, a module of declarations exports everything.
  return { entries: { main: 'main.d.ts' }, files: { 'main.d.ts': `export type Other = 1; ${declarations}` } };
}

const compiled = compile(CHANGES.flatMap(([text]) => [versionOf(text, '$1'), versionOf(text, '$2')]));

for (const [at, [text, ...breaks]] of CHANGES.entries()) {
  test(`${text}: ${breaks[0] ?? 'harmless'}`, () => {
    assert.deepEqual(findBreaks(compiled, compiled.modules[2 * at], compiled.modules[2 * at + 1]), breaks);
  });
}

test('the two breaks of release 0.2.0 are found, and the one that 0.3.0 has kept', () => {
  const read = (commit) => readFileSync(join(import.meta.dirname, `../test/fixtures/types/${commit}.json.gz`));
  const releases = compile(['1d553504', '4c2c45f5', '2e417b46'].map((commit) => JSON.parse(gunzipSync(read(commit)))));
  const [first, ...later] = releases.modules;
  const breaksOf = (now) => findBreaks(releases, first, now).filter((text) => !text.startsWith('TxnResult.results'));
  const voters = 'ResolvedNodeOptions.voters can now be "auto"';
  assert.deepEqual(later.map(breaksOf), [['GrpcListener.limitConnections is gone', voters], [voters]]);
});

test('a lost entry point is a break', () => {
  assert.deepEqual(findBreaks(compiled, compiled.modules[0], new Map()), ['the entry main is gone']);
});
