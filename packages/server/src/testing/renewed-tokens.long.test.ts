/** The tokens of etcd's clients in a cluster whose wall clocks the test moves. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLog } from '../env/silent-log.js';
import { Authenticator } from '../rights/authenticator.js';
import { hashPassword, Passwords } from '../rights/passwords.js';
import { RENEWED_MS, RENEWED_PER_USER_MAX } from '../rights/renewals.js';
import { renewableOf } from '../rights/tokens.js';
import { inWorld, type JoiningWorld } from './joining/joining-world.js';

const HOUR_MS = 3_600_000;

async function rig(world: JoiningWorld, nodes: number) {
  const { clock, random } = world;
  const wall = { ms: Math.floor(clock.wallMs()) };
  clock.wallMs = () => wall.ms;
  await world.cluster(nodes);
  const storeOf = (node: number) => world.machine(node).life?.rights ?? assert.fail();
  const authOf = (node: number) =>
    new Authenticator({
      ...{ env: { clock, random, log: silentLog }, store: storeOf(node), passwords: new Passwords({ clock, random }) },
      ...{ hostOf: () => 'host', certificateName: () => undefined, timeoutMs: 5000 },
    });
  const works = async (auth: Authenticator, authorization: string, connection = {}): Promise<boolean> => {
    const [result] = await world.drive(
      Promise.allSettled([auth.identify({ authorization, cookie: undefined, connection })]),
    );
    if (result.status === 'rejected') assert.equal(result.reason.code, 'UNAUTHENTICATED');
    await world.pass(200);
    return result.status === 'fulfilled';
  };
  await world.drive(storeOf(1).enable({ passwordHash: await hashPassword({ random }, 'secret'), trustNetwork: true }));
  const signIn = async (how: 'signIn' | 'signInRenewably' = 'signInRenewably'): Promise<string> => {
    wall.ms += 1;
    return (await world.drive(authOf(1)[how]('root', 'secret', 'host'))).token;
  };
  return { wall, storeOf, authOf, works, signIn };
}

test("use on one connection extends only a token of etcd's API, on all nodes, with one write an hour", () =>
  inWorld(async (world) => {
    const { wall, storeOf, authOf, works, signIn } = await rig(world, 3);
    const [unused, ordinary, token] = [await signIn(), await signIn('signIn'), await signIn()];
    const [auth, connection, other, rights] = [authOf(2), {}, {}, storeOf(3).local()];
    const ends = new Set<number | undefined>();
    for (let use = 0; use < 29; use += 1) {
      wall.ms += HOUR_MS / 2;
      assert.ok((await works(auth, token, connection)) && (await works(auth, ordinary, other)));
      assert.equal(await works(auth, `${unused.slice(0, -43)}${token.slice(-43)}`), false);
      ends.add(storeOf(3).renewals.endOf(renewableOf(token) ?? assert.fail()));
    }
    assert.equal(ends.size, 15);
    assert.equal(storeOf(3).local(), rights, 'no stream is checked again');
    for (const ended of [unused, ordinary]) assert.equal(await works(authOf(3), ended), false);
    wall.ms += 12 * HOUR_MS;
    assert.ok(await works(authOf(3), token));
    wall.ms += RENEWED_MS;
    assert.ok(await works(auth, token, connection), 'its connection goes on');
    assert.equal(await works(authOf(1), token), false);

    const next = await signIn();
    wall.ms += HOUR_MS;
    assert.ok(await works(auth, next));
    await world.drive(storeOf(1).change({ kind: 'setPassword', user: 'root', passwordHash: 'another' }));
    assert.equal(await works(auth, next), false);
  }));

test('a user above the limit does not hinder others, and has room again when tokens have ended', () =>
  inWorld(async (world) => {
    const { wall, storeOf } = await rig(world, 1);
    const { renewals } = storeOf(1);
    const extend = async (userId: number): Promise<boolean> => {
      const token = { userId, signedEndMs: wall.ms + HOUR_MS };
      renewals.noteUse(token);
      await world.pass(200);
      wall.ms += 1;
      return renewals.endOf(token) !== token.signedEndMs;
    };
    for (let count = 1; count < RENEWED_PER_USER_MAX; count += 1) {
      renewals.noteUse({ userId: 1, signedEndMs: wall.ms + count });
      if (count % 250 === 0) await world.pass(200);
    }
    assert.deepEqual([await extend(1), await extend(1), await extend(2)], [true, false, true]);
    wall.ms += RENEWED_MS + 2 * HOUR_MS;
    await extend(1);
    assert.ok(await extend(1));
  }));
