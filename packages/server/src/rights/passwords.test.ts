import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import type { Scrypt } from '../env/env.js';
import { realScrypt } from '../env/real-scrypt.js';
import { ManualClock } from '../env/testing/manual-clock.js';
import { createSeededRandom } from '../env/testing/seeded-random.js';
import {
  cheapScrypt,
  GUESSES_PER_NAME_MAX,
  hashPassword,
  PASSWORD_BYTES_MAX,
  PASSWORD_WAIT_MS_MAX,
  Passwords,
  WAITING_ADDRESSES_MAX,
  WAITING_PER_ADDRESS_MAX,
  WAITING_PER_NAME_MAX,
  WAITING_PER_NODE_MAX,
  WRONG_PASSWORD_PAUSE_MS,
} from './passwords.js';

const random = createSeededRandom(1);
const stored = await hashPassword({ random }, 'right');
const tooMany = { code: 'TOO_MANY_REQUESTS' };

/** `hashed` has the passwords in the order of their scrypts. */
function rig() {
  const clock = new ManualClock();
  const hashed: string[] = [];
  let isRunning = false;
  const derive: Scrypt['derive'] = async (password, salt, length, cost) => {
    assert.equal(isRunning, false, 'one scrypt at a time');
    assert.deepEqual(cost, cheapScrypt.cost);
    isRunning = true;
    hashed.push(password);
    await Promise.resolve();
    isRunning = false;
    return cheapScrypt.derive(password, salt, length, cost);
  };
  return { clock, hashed, passwords: new Passwords({ clock, random, scrypt: { ...cheapScrypt, derive } }) };
}

test('a hash has its own salt and cost, so a node with another cost checks it', async () => {
  assert.notEqual(await hashPassword({ random }, 'right'), stored);
  const real = await hashPassword({ random, scrypt: realScrypt }, 'right');
  assert.match(real, /^scrypt:16384:8:2:[\w-]{22}:[\w-]{43}$/);
  assert.equal(await new Passwords({ clock: new ManualClock(), random }).verify('right', real, 'a'), true);
});

test('a new password has 1 to 1,024 bytes', async () => {
  await hashPassword({ random }, 'ä'.repeat(PASSWORD_BYTES_MAX / 2));
  await assert.rejects(hashPassword({ random }, `${'ä'.repeat(PASSWORD_BYTES_MAX / 2)}a`), {
    message: 'the password is too long; allowed: 1 to 1024 bytes',
  });
  await assert.rejects(hashPassword({ random }, ''), { code: 'INVALID_ARGUMENT' });
});

test('a correct password costs one scrypt; a wrong one and a missing user cost one each time', async () => {
  const { passwords, hashed } = rig();
  const all = await Promise.all(
    Array.from({ length: 3_000 }, (_, at) => passwords.verify('right', stored, `a${at % 3}`)),
  );
  assert.deepEqual([new Set(all), hashed], [new Set([true]), ['right']]);
  assert.equal(await passwords.verify('wrong', stored, 'b'), false);
  assert.equal(await passwords.verify('right', undefined, 'c'), false);
  assert.equal(await passwords.verify('', undefined, 'd'), false);
  assert.deepEqual(hashed, ['right', 'wrong', 'right', '']);
});

test('addresses take turns', async () => {
  const { passwords, hashed } = rig();
  await Promise.all(['a1', 'a2', 'a3', 'b1', 'b2', 'c1'].map((text) => passwords.hash(text, text.charAt(0))));
  assert.deepEqual(hashed, ['a1', 'b1', 'c1', 'a2', 'b2', 'a3']);
});

for (const [wrongFrom, rightFrom, isDelayed] of [
  ['10.0.0.1', '10.0.0.1', true],
  ['10.0.0.1', '::ffff:10.0.0.1', true],
  ['10.0.0.1', '10.0.0.2', false],
  ['::ffff:10.0.0.1', '::ffff:10.0.0.2', false],
  ['2001:db8::1', '2001:db8:0:0:1:2:3:4', true],
  ['2001:db8::1', '2001:db8:0:1::1', false],
] as const) {
  test(`a wrong password from ${wrongFrom} ${isDelayed ? 'delays' : 'does not delay'} a remembered one from ${rightFrom}`, async () => {
    const { passwords, clock } = rig();
    await passwords.verify('right', stored, 'elsewhere');
    assert.equal(await passwords.verify('wrong', stored, wrongFrom), false);
    const right = passwords.verify('right', stored, rightFrom);
    assert.equal(await Promise.race([right, turn('waits')]), isDelayed ? 'waits' : true);
    clock.advance(WRONG_PASSWORD_PAUSE_MS);
    assert.equal(await right, true);
  });
}

test('a full queue refuses also the right password, and what has waited too long is not hashed', async () => {
  const { passwords, clock, hashed } = rig();
  await passwords.verify('right', stored, 'b');
  const guesses = Promise.allSettled(
    Array.from({ length: WAITING_PER_ADDRESS_MAX }, (_, at) => passwords.verify('wrong', stored, 'a', `user${at}`)),
  );
  await assert.rejects(passwords.verify('right', stored, 'a'), tooMany);
  assert.equal(await passwords.verify('right', stored, 'b'), true);
  await turn();
  clock.advance(PASSWORD_WAIT_MS_MAX + 1);
  assert.equal((await guesses).filter(({ status }) => status === 'rejected').length, WAITING_PER_ADDRESS_MAX - 1);
  assert.deepEqual(hashed, ['right', 'wrong']);
  assert.equal(await passwords.verify('right', stored, 'a'), true);
});

test('wrong passwords do not delay a remembered one of another user, and a new one only by one pause', async () => {
  const { passwords, clock, hashed } = rig();
  const [ofBlog, ofWiki] = [await hashPassword({ random }, 'blog'), await hashPassword({ random }, 'wiki')];
  await passwords.verify('blog', ofBlog, 'a', 'blog');
  const first = passwords.verify('right', stored, 'a', 'shop');
  void Promise.allSettled(Array.from({ length: 500 }, (_, at) => passwords.verify(`guess ${at}`, stored, 'a', 'shop')));
  // Otherwise the right one among any number of guesses would join the first.
  await assert.rejects(passwords.verify('right', stored, 'a', 'shop'), tooMany);
  assert.equal(await first, true);
  await turn();
  assert.equal(await passwords.verify('blog', ofBlog, 'a', 'blog'), true);
  const wiki = passwords.verify('wiki', ofWiki, 'a', 'wiki');
  await turn();
  assert.deepEqual(hashed, ['blog', 'right', 'guess 0']);
  clock.advance(WRONG_PASSWORD_PAUSE_MS);
  assert.equal(await wiki, true);
  for (let n = 0; n < 20; n += 1) clock.advance(await turn(WRONG_PASSWORD_PAUSE_MS));
  assert.equal(hashed.length, 2 + WAITING_PER_NAME_MAX);
});

test("any number of programs with a user's old password delay the new one by one pause", async () => {
  const { passwords, clock, hashed } = rig();
  const old = Promise.all(Array.from({ length: 500 }, () => passwords.verify('old', stored, 'a', 'shop')));
  const right = passwords.verify('right', stored, 'a', 'shop');
  assert.deepEqual(new Set(await old), new Set([false]));
  clock.advance(WRONG_PASSWORD_PAUSE_MS);
  assert.deepEqual([await right, hashed], [true, ['old', 'right']]);
});

test('thousands of machines that send one password at once are all signed in, by one scrypt', async () => {
  const { passwords, hashed } = rig();
  const all = await Promise.all(Array.from({ length: 2_000 }, (_, at) => passwords.verify('right', stored, `${at}`)));
  assert.deepEqual([new Set(all), hashed], [new Set([true]), ['right']]);
});

/** For each limit: how many fill it, and the address and user of each. */
const limits: Record<string, readonly [number, (at: number) => readonly [string, string]]> = {
  'for one user': [WAITING_PER_NAME_MAX, () => ['a', 'shop']],
  'from one address': [WAITING_PER_ADDRESS_MAX, (at) => ['a', `user${at}`]],
  'of addresses': [WAITING_ADDRESSES_MAX, (at) => [`${at}`, `user${at}`]],
  'of the node': [WAITING_PER_NODE_MAX, (at) => [`${at % 1_000}`, `user${at}`]],
};

for (const [limit, [count, senderOf]] of Object.entries(limits)) {
  test(`at the limit ${limit}, a right and a wrong password get the same refusal, until there is room`, async () => {
    const { passwords, clock } = rig();
    const send = (password: string, at: number) => passwords.verify(password, stored, ...senderOf(at));
    await passwords.verify('right', stored, 'elsewhere');
    await turn();
    // The right password is both remembered and waiting.
    const waiting = Array.from({ length: count }, (_, at) => send(at === 0 ? 'right' : `guess ${at}`, at));
    const refusals = Promise.all(['right', 'guess 1', 'new guess'].map((text) => send(text, count).catch(String)));
    clock.advance(PASSWORD_WAIT_MS_MAX + 1);
    await Promise.allSettled(waiting);
    assert.equal(new Set(await refusals).size, 1);
    assert.match(String(await refusals), /too many passwords/);
    await turn();
    assert.equal(await send('right', count), true);
  });
}

test('many addresses cannot compare more guesses with a remembered password than may wait for one user', async () => {
  const { passwords, clock, hashed } = rig();
  await passwords.verify('right', stored, 'elsewhere', 'shop');
  const send = (password: string, address: string, name = 'shop') =>
    passwords.verify(password, stored, address, name).catch(String);
  const guesses = Array.from({ length: GUESSES_PER_NAME_MAX }, (_, at) => send(`guess ${at}`, `${at}`));
  const later = [send('right', 'a'), send('guess 1', 'b'), send('new guess', 'c'), send('right', 'd', 'other user')];
  const refusal =
    'KvorumError: too many passwords for this user are waiting to be checked. Try again later, or use a token';
  assert.deepEqual(await Promise.all(later), [refusal, refusal, refusal, true]);
  assert.deepEqual(new Set(await Promise.all(guesses)), new Set([false]));
  assert.equal(hashed.length, 1 + GUESSES_PER_NAME_MAX);
  clock.advance(WRONG_PASSWORD_PAUSE_MS);
  assert.equal(await send('right', 'a'), true);
});

test('closing refuses what waits', async () => {
  const { passwords } = rig();
  const waiting = passwords.verify('right', stored, 'a');
  passwords.close();
  await assert.rejects(waiting, { code: 'STOPPED' });
});
