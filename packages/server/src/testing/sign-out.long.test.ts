/** Signing out in a cluster, in virtual time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLog } from '../env/silent-log.js';
import { Authenticator } from '../rights/authenticator.js';
import { hashPassword, Passwords } from '../rights/passwords.js';
import { signInToken } from '../rights/tokens.js';
import { inWorld } from './joining/joining-world.js';

test('a sign-out holds on every node, also for a token without an id, and needs a quorum', () =>
  inWorld(async (world) => {
    const { clock, random } = world;
    await world.cluster(3);
    const storeOf = (node: number) => world.machine(node).life?.rights ?? assert.fail();
    const authOf = (node: number) =>
      new Authenticator({
        ...{ env: { clock, random, log: silentLog }, store: storeOf(node) },
        passwords: new Passwords({ clock, random }),
        ...{ hostOf: () => 'host', certificateName: () => undefined, timeoutMs: 5000 },
      });
    await world.drive(
      storeOf(1).enable({ passwordHash: await hashPassword({ random }, 'secret'), trustNetwork: true }),
    );
    const [one, two] = [authOf(1), authOf(2)];
    const signIn = () => world.drive(one.signIn('root', 'secret', 'host'));
    const [{ token, expiresAtMs }, other] = [await signIn(), await signIn()];
    const { signingKey = assert.fail(), users } = storeOf(1).local();
    const withoutId = signInToken(signingKey, { user: users.get('root') ?? assert.fail(), expiresAtMs });
    for (const authorization of [token, withoutId]) {
      const credentials = { authorization, cookie: undefined, connection: {} };
      await world.drive(Promise.resolve(two.identify(credentials)));
      await world.drive(one.signOut(credentials));
      await assert.rejects(async () => two.identify(credentials), { code: 'UNAUTHENTICATED' });
    }
    const credentials = { authorization: other.token, cookie: undefined, connection: {} };
    await world.drive(Promise.resolve(two.identify(credentials)));
    for (const node of [2, 3]) await world.machine(node).stop();
    await assert.rejects(world.drive(one.signOut(credentials)), {
      code: 'UNAVAILABLE',
      message: /^the sign-in remains valid for up to 12 hours/,
    });
  }));
