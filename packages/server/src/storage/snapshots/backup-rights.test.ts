import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeStoredRights } from './backup-rights.js';

test('rights that could write other rows, or that no transaction can hold, are refused', () => {
  const valid = { isEnabled: true, rows: [['users/a', { id: 1 }]], keyspaceIds: [['a', 7]] };
  const decode = (content: object) => decodeStoredRights(Buffer.from(JSON.stringify(content)));
  assert.deepEqual(decode(valid), valid);
  const damages = [
    { isEnabled: undefined },
    { rows: [['head', {}]] },
    { rows: [['users/a', 'text']] },
    { rows: [['users/a', { passwordHash: 'h'.repeat(5_000) }]] },
    { rows: [...valid.rows, ...valid.rows] },
    { keyspaceIds: [['a', -1]] },
  ];
  const error = { code: 'SNAPSHOT_DAMAGED', message: 'invalid users and rights' };
  for (const damage of damages) assert.throws(() => decode({ ...valid, ...damage }), error);
  assert.throws(() => decodeStoredRights(Buffer.from('{')), error);
});
