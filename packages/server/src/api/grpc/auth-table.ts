/** The method of kvorum.v1.Auth. */
import { authMethods } from '@kvorum/protocol/kvorum/v1/auth.js';
import { SIGN_IN_MS } from '../../rights/tokens.js';
import { hostOf } from '../client-connection.js';
import { kvStatus } from './kv-errors.js';
import { serviceRows } from './method-row.js';

export const authRows = serviceRows(authMethods, kvStatus, {
  signIn: {
    access: 'open',
    audit: 'admin',
    answer: async ({ user, password }, { auth, server }) => {
      // An application can get its credentials before its user exists. It signs in again when this token is refused.
      const withoutRights = { token: 'none', expiresInMs: 0 };
      if (!auth.isNeeded(user)) return withoutRights;
      try {
        const { token } = await auth.signIn(user, password, hostOf(server.connection));
        return { token, expiresInMs: SIGN_IN_MS };
      } catch (error) {
        if (auth.isEnabled) throw error;
        return withoutRights;
      }
    },
  },
});
