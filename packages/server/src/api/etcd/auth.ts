/**
 * etcd's service Auth, on kvorum's users and roles. It sees only the grants of the keyspace `default`.
 *
 * Unlike in etcd, users can change their own password, and setting the same one again ends no token. AuthEnable accepts
 * ports without TLS and, if there is no user `root`, any user with that role. RoleList shows `root` and `anonymous`
 * only while they have a user or a right.
 */
import { compareBytes, EMPTY_BYTES } from '@kvorum/core/base/bytes.js';
import { type Init, keyAfter, KvorumError } from '@kvorum/protocol';
import { authMethods } from '@kvorum/protocol/etcd/auth.js';
import type { Permission } from '@kvorum/protocol/etcd/permission.js';
import { rangeOfPermission } from '../../rights/etcd-range.js';
import {
  ANONYMOUS,
  DEFAULT_KEYSPACE_ID,
  type Grant,
  isRoot,
  NO_RIGHTS,
  permissions,
  ROOT,
  type Role,
} from '../../rights/rights.js';
import { compareGrants } from '../../rights/rows.js';
import { DEFAULT_KEYSPACE } from '../../service/execute.js';
import type { NewPassword, PlainChange } from '../../service/rights-admin.js';
import { hostOf } from '../client-connection.js';
import type { MethodCall } from '../grpc/method-row.js';
import { etcdService, header } from './etcd-call.js';
import { etcdError, unsupported } from './etcd-errors.js';

/** As a key, the lowest one; as the end of a range, none. */
const ZERO = Uint8Array.of(0);
const refuseHash = unsupported('hashed passwords', 'send the password itself, or use: kvorum user passwd USER');

/** Rows for any user leave the rest of the check to `call.admin`: users may read their own user and roles. */
export const etcdAuthRows = etcdService(authMethods, {
  authenticate: {
    access: 'open',
    audit: 'admin',
    answer: ({ name, password }, call) => authenticate(call, name, password),
  },
  authStatus: {
    access: 'open',
    answer: async (_, call) => {
      const { isEnabled, revision } = await call.admin.status();
      // Anybody may ask, and a header would show the cluster's ids and activity.
      return { header: isEnabled ? {} : header(call), enabled: isEnabled, authRevision: Math.max(1, revision) };
    },
  },
  authEnable: { access: 'root', answer: (_, call) => done(call, enable(call)) },
  authDisable: change(() => ({ kind: 'disable' })),

  userAdd: {
    access: 'root',
    answer: ({ name, password, options, hashedPassword }, call) => {
      const own = options?.noPassword === true ? undefined : newPassword(call, password, hashedPassword);
      return done(call, call.admin.addUser(call.caller, name, own));
    },
  },
  userChangePassword: {
    access: 'user',
    audit: 'admin',
    answer: ({ name, password, hashedPassword }, call) =>
      done(call, call.admin.setPassword(call.caller, name, newPassword(call, password, hashedPassword))),
  },
  userGet: {
    access: 'user',
    answer: async ({ name }, call) => ({
      header: header(call),
      roles: (await call.admin.user(call.caller, name)).roles,
    }),
  },
  userList: {
    access: 'root',
    audit: 'all',
    answer: async (_, call) => ({ header: header(call), users: namesOf(await call.admin.users(call.caller)) }),
  },
  userDelete: change(({ name }) => ({ kind: 'deleteUser', user: name })),
  userGrantRole: change(({ user, role }) => ({ kind: 'grantRole', user, role })),
  userRevokeRole: change(({ name, role }) => ({ kind: 'revokeRole', user: name, role })),

  roleAdd: change(({ name }) => ({ kind: 'addRole', role: name })),
  roleGet: {
    access: 'user',
    answer: async ({ role }, call) => {
      const { grants } = await call.admin.role(call.caller, role);
      const perm = grants.filter(({ keyspace }) => keyspace === DEFAULT_KEYSPACE).map(permissionOf);
      const all = { permType: permissions.indexOf('readwrite'), rangeEnd: ZERO };
      return { header: header(call), perm: role === ROOT ? [all] : perm };
    },
  },
  roleList: {
    access: 'root',
    audit: 'all',
    answer: async (_, call) => ({ header: header(call), roles: namesOf(await listedRoles(call)) }),
  },
  roleDelete: change(({ role }) => ({ kind: 'deleteRole', role })),
  roleGrantPermission: { access: 'root', answer: ({ name, perm }, call) => done(call, grant(call, name, perm)) },
  roleRevokePermission: change((request) => ({
    kind: 'revoke',
    role: request.role,
    keyspace: DEFAULT_KEYSPACE,
    ...rangeOfPermission(request),
  })),
});

async function authenticate(call: MethodCall, name: string, password: string) {
  if (!(await call.admin.status()).isEnabled) throw etcdError('authNotEnabled');
  try {
    const { token } = await call.auth.signInRenewably(name, password, hostOf(call.server.connection));
    return { header: header(call), token };
  } catch (error) {
    if (!(error instanceof KvorumError) || error.code !== 'UNAUTHENTICATED') throw error;
    throw etcdError('authFailed', call.publicError(error));
  }
}

/** etcdctl gives the user root its role only after this error, so another user with that role is not enough. */
async function enable({ admin, caller }: MethodCall): Promise<void> {
  const root = (await admin.users(caller)).find(({ name }) => name === ROOT);
  if (root !== undefined && !isRoot(root) && !(await admin.status()).isEnabled) throw etcdError('rootRoleMissing');
  // etcd's clients cannot say that they trust the network. `kvorum health` warns about ports without TLS.
  await admin.enable(caller, undefined, 'once');
}

/** Without unused built-in roles, which etcd does not have, and tools would try to delete. */
async function listedRoles({ admin, caller }: MethodCall): Promise<readonly Role[]> {
  const [all, users] = await Promise.all([admin.roles(caller), admin.users(caller)]);
  const isUsed = ({ name, grants, abilities }: Role): boolean =>
    grants.length + abilities.length > 0 || users.some(({ roles }) => roles.includes(name));
  return all.filter((role) => !NO_RIGHTS.roles.has(role.name) || isUsed(role));
}

/** In etcd, `anonymous` is an ordinary role. So a grant to it may only repeat or narrow one that it has. */
async function grant({ admin, caller }: MethodCall, role: string, perm: Permission | undefined): Promise<void> {
  if (perm === undefined) throw etcdError('permissionNotGiven');
  const permission = permissions[perm.permType];
  if (permission === undefined || perm.key.length === 0) throw etcdError('invalidAuthManagement');
  const range = rangeOfPermission(perm);
  const covers = (old: Grant): boolean =>
    compareGrants(old, { ...range, keyspaceId: DEFAULT_KEYSPACE_ID }) === 0 &&
    (old.permission === permission || old.permission === 'readwrite');
  if (role === ANONYMOUS && !(await admin.role(caller, role)).grants.some(covers)) {
    const message =
      'in kvorum, the role anonymous applies to all callers without credentials. Use another role; or, to open these keys to everybody: kvorum role grant anonymous';
    throw new KvorumError('RIGHTS_REFUSED', message, { mayHaveHappened: false });
  }
  await admin.change(caller, { kind: 'grant', role, keyspace: DEFAULT_KEYSPACE, permission, ...range });
}

/** The row of a method that is one change. */
function change<Request>(changeOf: (request: Request) => PlainChange) {
  const answer = (request: Request, call: MethodCall) => done(call, call.admin.change(call.caller, changeOf(request)));
  return { access: 'root', answer } as const;
}

async function done(call: MethodCall, work: Promise<unknown>) {
  await work;
  return { header: header(call) };
}

/** An empty password is none. */
function newPassword({ server }: MethodCall, text: string, hash: string): NewPassword | undefined {
  if (text !== '') return { text, address: hostOf(server.connection) };
  return hash === '' ? undefined : refuseHash();
}

/** etcd numbers the permissions in the order in which kvorum lists them. */
function permissionOf({ start, end, permission }: Grant): Init<Permission> {
  const isOneKey = end !== undefined && compareBytes(end, keyAfter(start)) === 0;
  return {
    permType: permissions.indexOf(permission),
    key: start.length === 0 ? ZERO : start,
    rangeEnd: isOneKey ? EMPTY_BYTES : (end ?? ZERO),
  };
}

function namesOf(items: readonly { readonly name: string }[]): readonly string[] {
  return items.map(({ name }) => name);
}
