/**
 * Converts the users and roles of etcd. The result depends only on the file, because each restored node may write it.
 *
 * | bucket | key | value |
 * |---|---|---|
 * | `auth` | `authEnabled` | one byte, 1 for on |
 * | `authUsers` | the name | protobuf: 2 bcrypt hash, 3 roles, 4 authpb.UserAddOptions |
 * | `authRoles` | the name | protobuf: 2 authpb.Permission, repeated |
 */
import { Buffer, isUtf8 } from 'node:buffer';
import { createHash } from 'node:crypto';
import { compareBytes } from '@kvorum/core/base/bytes.js';
import { readPermission, readUserAddOptions } from '@kvorum/protocol/etcd/permission.js';
import { shownKey } from '../../rights/denials.js';
import { rangeOfPermission } from '../../rights/etcd-range.js';
import { ALLOWED_NAMES, isName, isReservedName } from '../../rights/names.js';
import { BCRYPT_COST_MAX, bcryptCostOf } from '../../rights/passwords.js';
import {
  ANONYMOUS,
  DEFAULT_KEYSPACE_ID,
  GRANT_BYTES_MAX,
  GRANT_KEY_BYTES_MAX,
  GRANTS_MAX,
  type Grant,
  NO_RIGHTS,
  permissions,
  ROLES_MAX,
  ROLES_PER_USER_MAX,
  ROOT,
  type Role,
  USERS_MAX,
  type User,
} from '../../rights/rights.js';
import { grantKey, storedRights } from '../../rights/rows.js';
import { DEFAULT_KEYSPACE } from '../../service/execute.js';
import type { StoredRights } from '../../storage/snapshots/backup-rights.js';
import { SnapshotError } from '../../storage/snapshots/snapshot-format.js';
import { type BoltEntry, type BoltFile, damaged, overLimit } from './bolt-file.js';
import { decoded } from './etcd-keys.js';

/** Adds to `notes` what it changes. @throws SnapshotError */
export function readRights(bolt: BoltFile, notes: string[]): StoredRights | undefined {
  const flag = [...bolt.entries('auth')].find(([key]) => key.toString() === 'authEnabled')?.[1].toString('hex') ?? '00';
  if (flag !== '00' && flag !== '01') throw damaged('it does not say whether authentication is on');
  const roles = readRoles(bolt, notes);
  const users = [...bolt.entries('authUsers')].map((entry) => userOf(entry, roles, notes));
  requireAtMost('it', users.length, 'users', USERS_MAX);
  const byName = new Map(users.map((user) => [user.name, user]));
  return storedRights({ ...NO_RIGHTS, isEnabled: flag === '01', users: byName, roles }, ({ grants }) => grants);
}

/** By their names in etcd. */
function readRoles(bolt: BoltFile, notes: string[]): ReadonlyMap<string, Role> {
  // Users can have this role although it is not stored.
  const roles = new Map<string, Role>([[ROOT, { name: ROOT, abilities: [], grants: [] }]]);
  for (const entry of bolt.entries('authRoles')) {
    const name = nameOf('role', entry);
    if (name !== ROOT) roles.set(name, { name, abilities: [], grants: grantsOf(entry, notes) });
  }
  const grants = [...roles.values()].flatMap((role) => role.grants);
  const bytes = grants.reduce((sum, { start, end }) => sum + start.length + (end?.length ?? 0), 0);
  requireAtMost('it', roles.size - 1, 'roles', ROLES_MAX);
  requireAtMost('it', grants.length, 'permissions', GRANTS_MAX);
  requireAtMost('it', bytes, 'bytes in the keys of all permissions', GRANT_BYTES_MAX);
  const anonymous = roles.get(ANONYMOUS);
  if (anonymous === undefined) return roles;
  let name = 'etcd-anonymous';
  for (let number = 2; roles.has(name); number += 1) name = `etcd-anonymous-${number}`;
  notes.push(
    `The role anonymous is now named ${name}, because in kvorum it would apply to callers without credentials.`,
  );
  return roles.set(ANONYMOUS, { ...anonymous, name });
}

function grantsOf([key, value]: BoltEntry, notes: string[]): readonly Grant[] {
  const what = `a permission of the role ${shownKey(key)}`;
  const grants = new Map<string, Grant>();
  for (const bytes of fieldsOf(what, value, 2)) {
    const stored = decoded(what, bytes, readPermission);
    const given = permissions[stored.permType];
    if (given === undefined) throw damaged(`${what} has an unknown type`);
    const range = { ...rangeOfPermission(stored), keyspace: DEFAULT_KEYSPACE, keyspaceId: DEFAULT_KEYSPACE_ID };
    const { start, end } = range;
    if (end !== undefined && compareBytes(start, end) >= 0) {
      notes.push(
        `The permission of the role ${shownKey(key)} from ${shownKey(start)} covers no key, and was left out.`,
      );
      continue;
    }
    requireAtMost(`the key of ${what}`, Math.max(start.length, (end?.length ?? 0) - 1), 'bytes', GRANT_KEY_BYTES_MAX);
    // In etcd, several permissions on the same keys add up.
    const id = grantKey('', range);
    grants.set(id, { ...range, permission: (grants.get(id)?.permission ?? given) === given ? given : 'readwrite' });
  }
  return [...grants.values()];
}

function userOf(entry: BoltEntry, known: ReadonlyMap<string, Role>, notes: string[]): User {
  const [key, value] = entry;
  const name = nameOf('user', entry);
  const what = `the user ${shownKey(key)}`;
  if (isReservedName(name)) throw new SnapshotError('SNAPSHOT_OVER_LIMIT', `${what} has a name that kvorum reserves`);
  const roles = [...new Set(fieldsOf(what, value, 3).flatMap((role) => known.get(role.toString())?.name ?? []))];
  requireAtMost(what, roles.length, 'roles', ROLES_PER_USER_MAX);
  const hasNone = fieldsOf(what, value, 4).some((options) => decoded(what, options, readUserAddOptions).noPassword);
  const hash = hasNone ? '' : (fieldsOf(what, value, 2).at(-1)?.toString() ?? '');
  const cost = bcryptCostOf(hash);
  if (cost !== undefined) requireAtMost(`the password of ${what}`, cost, 'as its bcrypt cost', BCRYPT_COST_MAX);
  else if (hash !== '') notes.push(`The password of ${what} is no bcrypt hash. Set a new one: kvorum user passwd USER`);
  const id = Number(createHash('sha256').update(value).digest().readBigUInt64BE() >> 11n) || 1;
  return { name, id, roles, passwordHash: cost === undefined ? undefined : hash, passwordNumber: 1 };
}

function nameOf(kind: 'user' | 'role', [key, value]: BoltEntry): string {
  const what = `the ${kind} ${shownKey(key)}`;
  if (fieldsOf(what, value, 1).at(-1)?.equals(key) !== true) throw damaged(`${what} is stored under a wrong name`);
  if (isUtf8(key) && isName(key.toString())) return key.toString();
  throw new SnapshotError('SNAPSHOT_OVER_LIMIT', `${what} has an invalid name; kvorum allows ${ALLOWED_NAMES}`);
}

/** The values of a field with bytes, text or messages. */
function fieldsOf(what: string, message: Uint8Array, field: number): readonly Buffer[] {
  return decoded(what, message, (reader) => {
    const found: Buffer[] = [];
    while (reader.at < reader.end) {
      const tag = reader.tag();
      if (tag === field * 8 + 2) found.push(Buffer.from(reader.bytes()));
      else reader.skip(tag);
    }
    return found;
  });
}

function requireAtMost(who: string, count: number, what: string, max: number): void {
  if (count > max) throw overLimit(who, count, what, max);
}
