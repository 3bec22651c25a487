import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compareBytes } from '@kvorum/core/base/bytes.js';
import type { KeyRange } from '@kvorum/core/kv/read-types.js';
import { createSeededRandom } from '../env/testing/seeded-random.js';
import { permissionsOf } from './permissions.js';
import type { Grant } from './rights.js';

/** In order, and with shared prefixes of all lengths. */
const keys = 'a aa aaa aab aaba ab aba abb b ba baa bb'.split(' ').map((key) => new TextEncoder().encode(key));
const has = ({ start, end }: KeyRange, key: Uint8Array): boolean =>
  compareBytes(start, key) <= 0 && (end === undefined || compareBytes(key, end) < 0);

function rangesOf(...grants: Grant[]) {
  const roles = grants.map((grant) => ({ name: 'r', abilities: [], grants: [grant] }));
  return permissionsOf(roles).keyspaces.get(0) ?? assert.fail('no grants');
}

test('merged ranges cover exactly the keys that some grant has', () => {
  const random = createSeededRandom(1);
  const below = (bound: number): number => Math.floor(random.float() * bound);
  const anyRange = (): KeyRange => {
    const first = below(keys.length);
    return { start: keys[first] ?? assert.fail(), end: keys[first + 1 + below(4)] };
  };
  for (let round = 0; round < 500; round += 1) {
    const grants = Array.from({ length: 1 + below(6) }, (): Grant => {
      const permission = (['read', 'write', 'readwrite'] as const)[below(3)] ?? 'read';
      return { ...anyRange(), keyspace: 'default', keyspaceId: 0, permission };
    });
    const ranges = rangesOf(...grants);
    const may = (access: string, key: Uint8Array) =>
      grants.some((each) => each.permission.includes(access) && has(each, key));
    for (const access of ['read', 'write'] as const) {
      const asked = anyRange();
      const isGranted = keys.every((key) => !has(asked, key) || may(access, key));
      assert.equal(ranges[access].covers(asked), isGranted, `round ${round}`);
      assert.equal(ranges[access].rangeWith(asked.start) !== undefined, may(access, asked.start), `round ${round}`);
    }
    assert.equal(
      ranges.hasWriteOnly,
      keys.some((key) => may('write', key) && !may('read', key)),
    );
  }
});

test('a range that ends before its start is covered only if its start is', () => {
  const grant = { keyspace: 'default', keyspaceId: 0, permission: 'read' } as const;
  const { read } = rangesOf({ ...grant, start: Uint8Array.of(3), end: Uint8Array.of(5) });
  const covered = [2, 3, 4, 5, 6].filter((key) => read.covers({ start: Uint8Array.of(key), end: new Uint8Array(0) }));
  assert.deepEqual(covered, [3, 4]);
});

test('a grant from the zero byte on, as etcd writes it, covers a list of all keys', () => {
  const { read } = rangesOf({
    keyspace: '',
    keyspaceId: 0,
    permission: 'read',
    start: Uint8Array.of(0),
    end: undefined,
  });
  assert.ok(read.covers({ start: new Uint8Array(0), end: undefined }));
});
