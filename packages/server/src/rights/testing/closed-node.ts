/** A node in memory whose rights a test sets directly, and users for it. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import type { TestContext } from 'node:test';
import type { KeyRange } from '@kvorum/core/kv/read-types.js';
import { prefixEnd } from '@kvorum/protocol';
import { executeOf, type Server } from '../../node/server.js';
import { type StartOptions, startServer } from '../../node/start.js';
import type { Operation } from '../../service/operation.js';
import type { Caller, UserCaller } from '../caller.js';
import type { RightsStore } from '../rights-store.js';
import type { Ability, Permission } from '../rights.js';

export const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

export function prefixed(prefix: string): KeyRange {
  return { start: bytes(prefix), end: prefixEnd(bytes(prefix)) };
}

/** A permission with a prefix and perhaps a keyspace, or an ability. */
export type Given = readonly [Permission, string, string?] | Ability;

/** Rights are off at first. */
export async function startWithRights(t: TestContext, options: StartOptions = {}) {
  let found: RightsStore | undefined;
  const inspect = (_loop: unknown, store: RightsStore): void => void (found = store);
  const node = await startServer({ storage: 'memory', clientAddress: 'off', ...options }, { inspect });
  t.after(() => node.close());
  await node.ready();
  return { node, rights: found ?? assert.fail('no rights') };
}

export function enable(rights: RightsStore): Promise<unknown> {
  return rights.enable({ passwordHash: 'no password has this hash', trustNetwork: true });
}

/** A user with a role of the same name, and the token of {@link tokenOf}. */
export async function addUser(rights: RightsStore, user: string, ...given: readonly Given[]): Promise<UserCaller> {
  const hash = createHash('sha256').update(tokenOf(user)).digest('hex');
  await rights.change({ kind: 'addRole', role: user });
  await give(rights, user, ...given);
  await rights.change({ kind: 'addUser', user, roles: [user] });
  const { users } = await rights.change({ kind: 'addToken', user, token: 'test', hash });
  return { userId: users.get(user)?.id ?? assert.fail('no user'), tokenHash: hash };
}

export function tokenOf(user: string): string {
  return `kvt_${user}`;
}

export async function give(rights: RightsStore, role: string, ...given: readonly Given[]): Promise<void> {
  for (const right of given) {
    if (typeof right === 'string') await rights.change({ kind: 'grantAbility', role, ability: right });
    else {
      const [permission, prefix, keyspace = 'default'] = right;
      await rights.change({ kind: 'grant', role, keyspace, permission, ...prefixed(prefix) });
    }
  }
}

/** Runs operations for a caller. */
export function actingAs(node: Server, caller: Caller, keyspace = '') {
  return <Request, Result>(operation: Operation<Request, Result>, request: NoInfer<Request>): Promise<Result> =>
    executeOf(node)(operation, request, { keyspace, caller, timeoutMs: undefined });
}
