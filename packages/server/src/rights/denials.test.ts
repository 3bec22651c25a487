import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { KeyRange } from '@kvorum/core/kv/read-types.js';
import { keyAfter } from '@kvorum/protocol';
import { abilityDenied, keysDenied } from './denials.js';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const one = (key: Uint8Array): KeyRange => ({ start: key, end: keyAfter(key) });
const ann = { name: 'ann', id: 1, roles: ['app'], passwordNumber: 0 };

test('a denial names the keys, and a command that a shell reads as it is meant', () => {
  const grant = 'kvorum role grant app read';
  const cases: readonly (readonly [KeyRange, string, string])[] = [
    [one(bytes('a/b')), 'the key "a/b"', `${grant} a/b`],
    [one(bytes("it's $HOME")), `the key "it's $HOME"`, `${grant} 'it'\\''s $HOME'`],
    [one(bytes('--all')), 'the key "--all"', `${grant} -- --all`],
    [one(bytes("\x1b'\u202e")), `the key "\\u001b'\\u{202e}"`, `${grant} $'\\x1b\\'\\xe2\\x80\\xae'`],
    [one(Uint8Array.of(255)), 'the key "\ufffd"', 'see kvorum role --help'],
    [one(bytes('k'.repeat(201))), `the key "${'k'.repeat(200)}…"`, 'see kvorum role --help'],
    [one(bytes('x/queues/{a}/jobs/1')), 'the key "x/queues/{a}/jobs/1"', `${grant} --prefix 'x/queues/{a}/'`],
    [one(bytes('queues/a/jobs/ids/1')), 'the key "queues/a/jobs/ids/1"', `${grant} --prefix queues/a/jobs/`],
    [one(bytes('queues/a/size')), 'the key "queues/a/size"', `${grant} queues/a/size`],
    [
      { start: bytes('queues/a/ids/'), end: bytes('z') },
      'the keys from "queues/a/ids/" to "z"',
      `${grant} --from queues/a/ids/ --to z`,
    ],
    [{ start: bytes('a/'), end: bytes('a0') }, 'the prefix "a/"', `${grant} --prefix a/`],
    [{ start: bytes('-'), end: bytes('.') }, 'the prefix "-"', `${grant} --prefix -- -`],
    [{ start: bytes('a'), end: bytes('m') }, 'the keys from "a" to "m"', `${grant} --from a --to m`],
    [{ start: bytes('a'), end: undefined }, 'the keys from "a" on', `${grant} --from a`],
    [{ start: bytes(''), end: undefined }, 'all keys', `${grant} --all`],
  ];
  for (const [range, what, command] of cases)
    assert.equal(
      keysDenied(ann, 'default', 'read', range).message,
      `user "ann" may not read ${what}; to allow it: ${command}`,
    );
});

test('a denial names the keyspace, and the role only if the user has just one', () => {
  const { message } = keysDenied({ ...ann, roles: ['a', 'b'] }, 'orders', 'write', one(bytes('k')));
  const command = 'kvorum role grant ROLE write --keyspace orders k';
  assert.equal(message, `user "ann" may not write the key "k" in keyspace "orders"; to allow it: ${command}`);
  assert.match(abilityDenied({ ...ann, roles: [] }, 'backup').message, /user grant ann ROLE, then .* ROLE backup$/);
  assert.match(abilityDenied(ann, 'root').message, /: kvorum user grant ann root$/);
});

test('without credentials, a denial asks to sign in', () => {
  assert.equal(keysDenied(undefined, 'default', 'read', one(bytes('k'))).code, 'UNAUTHENTICATED');
  assert.equal(abilityDenied(undefined, 'observe').code, 'UNAUTHENTICATED');
});
