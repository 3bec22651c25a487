import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkGrants, checkOwners, checkRevocations } from './rights.js';

const cases: readonly (readonly [
  begunMs: number,
  answeredMs: number,
  code: string,
  lateMs: number,
  report?: string,
])[] = [
  [29, 50, 'ok', 0],
  [30, 50, 'ok', 0, 'put began 0 ms after deleteUser was acknowledged, and succeeded'],
  [34, 50, 'ok', 5],
  [35, 50, 'ok', 5, 'put began 5 ms after deleteUser was acknowledged, and succeeded'],
  [30, 50, 'UNAVAILABLE', 0],
  [9, 19, 'UNAUTHENTICATED', 0],
  [10, 19, 'UNAUTHENTICATED', 0, 'put got UNAUTHENTICATED before deleteUser'],
  [10, 19, 'PERMISSION_DENIED', 5],
  [10, 20, 'PERMISSION_DENIED', 0],
];

test('a right holds from the acknowledged grant to the call of the revocation, and not after its acknowledgement', () => {
  for (const [begunMs, answeredMs, code, lateMs, expected] of cases) {
    const uses = [{ what: 'put', begunMs, answeredMs, code }];
    const rights = [{ name: 'deleteUser', givenMs: 10, revokingMs: 20, revokedMs: 30, uses }];
    const reports: string[] = [];
    for (const check of [checkRevocations, checkGrants])
      check({ rights, foreignUses: [] }, lateMs, (message) => reports.push(message));
    assert.deepEqual(reports, expected === undefined ? [] : [expected]);
  }
});

test("each success with another user's lease or session is reported", () => {
  const foreignUses = ['ok', 'TIMEOUT', 'SESSION_EXPIRED'].map((code) => ({
    what: 'put',
    begunMs: 1,
    answeredMs: 2,
    code,
  }));
  const reports: string[] = [];
  const refused = checkOwners({ rights: [], foreignUses }, (message) => reports.push(message));
  assert.deepEqual([refused, reports], [1, ['put succeeded for another user']]);
});
