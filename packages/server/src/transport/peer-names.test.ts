/** Which address a peer is reached at, by what DNS does and by who answers where. In virtual time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { silentLog } from '../env/silent-log.js';
import { ManualClock } from '../env/testing/manual-clock.js';
import { PeerNames } from './peer-names.js';

/** The peer has connected from `link`. A check takes 100 ms. */
function rig(...runsAt: string[]) {
  const clock = new ManualClock();
  const after = (ms: number) => new Promise<void>((resolve) => clock.setTimer(ms, resolve));
  const peer = { id: 2, address: { host: 'name', port: 1 }, connection: {}, lastHost: 'link' };
  const warnings: string[] = [];
  const names = new PeerNames({
    clock,
    log: { ...silentLog, warn: (message) => void warnings.push(message) },
    peers: () => [peer],
    answersAt: (_, address) => after(100).then(() => runsAt.some((host) => address === `${host}:1`)),
  });
  /** The lookup ends after `ms`; without `answer` it fails. */
  const choose = async (ms: number, answer?: string, address = peer.address): Promise<string> => {
    const startMs = clock.nowMs();
    const lookup = after(ms).then(() => (answer === undefined ? Promise.reject(new Error('no DNS')) : [answer]));
    const chosen = names.choose(address, lookup).then(String, (error: Error) => error.message);
    const timed = chosen.then((text) => `${text} after ${clock.nowMs() - startMs}`);
    while (clock.timerCount > 0) {
      clock.advance(50);
      await setImmediate();
    }
    return timed;
  };
  return { clock, peer, runsAt, warnings, choose };
}

const rows: readonly [what: string, runsAt: string[], ms: number, answer: string | undefined, chosen: string][] = [
  ['a quick answer wins', ['old'], 200, 'new', 'new after 200'],
  ['an answer during the check wins', ['old'], 300, 'new', 'new after 300'],
  ['a slow lookup gives the last answer', ['old', 'link'], 900, 'new', 'old after 350'],
  ['a failed lookup gives the last answer', ['old', 'link'], 50, undefined, 'old after 150'],
  ['a peer that has moved is found where it has connected from', ['link'], 50, undefined, 'link after 150'],
  ['without the peer at an old address, a slow lookup is awaited', [], 900, 'new', 'new after 900'],
  ['without the peer at an old address, the error is that of DNS', [], 50, undefined, 'no DNS after 150'],
];

for (const [what, runsAt, ms, answer, chosen] of rows) {
  test(what, async () => {
    const { choose } = rig(...runsAt);
    await choose(50, 'old');
    assert.equal(await choose(ms, answer), chosen);
  });
}

test('a peer that comes back is found while the lookup still hangs', async () => {
  const { choose, clock, runsAt } = rig();
  clock.setTimer(1_000, () => runsAt.push('link'));
  assert.equal(await choose(10_000), 'link after 1550');
});

test('a late answer serves the next connection, and an outage is logged once', async () => {
  const { choose, warnings } = rig('link', 'new');
  assert.deepEqual([await choose(900, 'new'), await choose(900, 'new')], ['link after 350', 'new after 350']);
  assert.equal(warnings.length, 1);
});

test('a check holds until the connection to the peer changes, and only for its name', async () => {
  const { choose, peer, runsAt } = rig('link');
  assert.deepEqual([await choose(50), await choose(50)], ['link after 150', 'link after 50']);
  assert.equal(await choose(50, undefined, { host: 'name', port: 2 }), 'no DNS after 50');
  runsAt.pop();
  peer.connection = {};
  assert.equal(await choose(50), 'no DNS after 150');
});
