import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLog } from '../../env/silent-log.js';
import { ManualClock } from '../../env/testing/manual-clock.js';
import { replaceFile } from '../../env/replace-file.js';
import { MemoryDisk } from '../../env/testing/memory-disk.js';
import { GossipKeyError } from '../../transport/gossip/key-ring.js';
import { keysInText } from './configured-keys.js';
import { GossipKeys, KEYS_FILE_MS } from './gossip-keys.js';
import { fingerprintOf, keyOf } from '../../transport/gossip/testing/gossip-keys.js';

/** A machine with a file of keys. */
class World {
  readonly clock = new ManualClock();
  readonly disk = new MemoryDisk();
  readonly lines: string[] = [];

  async write(path: string, text: string): Promise<void> {
    const file = await this.disk.open(path, 'create');
    await file.truncate(0);
    await file.write(0, Buffer.from(text));
    await file.close();
  }

  async open(gossipKeys: readonly string[] = []): Promise<GossipKeys> {
    const logLine = (message: string, fields?: object): void =>
      void this.lines.push(`${message} ${JSON.stringify(fields)}`);
    const env = { clock: this.clock, disk: this.disk, log: { ...silentLog, info: logLine, warn: logLine } };
    const gossipKeysFile = gossipKeys.length === 0 ? 'secret/keys' : undefined;
    const path = 'data/GOSSIP_KEYS';
    const store = {
      read: async () => ((await this.disk.exists(path)) ? this.disk.readFile(path) : undefined),
      write: (content: Uint8Array) => replaceFile(env, path, content, 'registry'),
    };
    const keys = await GossipKeys.open({ env, store }, { gossipKeys, gossipKeysFile });
    assert.ok(keys !== undefined);
    return keys;
  }

  /** Waits until the file was read again. */
  async pass(): Promise<void> {
    this.clock.advance(2 * KEYS_FILE_MS);
    for (let turn = 0; turn < 10; turn += 1) await new Promise(setImmediate);
  }
}

async function worldWith(...fills: readonly number[]): Promise<World> {
  const world = new World();
  for (const folder of ['data', 'secret']) await world.disk.makeDir(folder);
  await world.write('secret/keys', fills.map(keyOf).join('\n'));
  return world;
}

test("the key file can change before a rotation, after it, or never: the cluster's last change decides which key encrypts", async () => {
  const world = await worldWith(1);
  const keys = await world.open();
  await keys.join();
  let changes = 0;
  keys.start(() => (changes += 1));
  await world.write('secret/keys', `${keyOf(2)}\n`);
  await world.pass();
  assert.deepEqual(keys.keys, [keyOf(1), keyOf(2)], 'a new key is read, and the old one still writes');
  assert.equal(changes, 1);
  await keys.take({ generation: 1, keys: [keyOf(3)] });
  assert.deepEqual(keys.keys, [keyOf(3), keyOf(2)]);
  await keys.take({ generation: 1, keys: [keyOf(3)] });
  await keys.take({ generation: 0, keys: [keyOf(4)] });
  assert.deepEqual(keys.view, { generation: 1, keys: [fingerprintOf(3)] });
  assert.deepEqual(keys.extras, [fingerprintOf(2)]);
  const warning = `\\(fingerprint ${fingerprintOf(3)}\\) is missing from gossipKeysFile, so .*: add it .* Or switch the cluster to the configured key \\(fingerprint ${fingerprintOf(2)}`;
  assert.match(keys.warnings().join(), new RegExp(warning));
  await keys.close();
  const again = await world.open();
  await again.join();
  assert.deepEqual(again.keys, [keyOf(3), keyOf(2)], 'a restart loses no key');
  assert.doesNotMatch(
    world.lines.join(),
    new RegExp([1, 2, 3].map((fill) => keyOf(fill).slice(0, 8)).join('|')),
    'a key was shown',
  );
});

test('before it joins, a node uses the keys of its file, in their order', async () => {
  const world = await worldWith(1);
  const keys = await world.open();
  keys.start(() => undefined);
  await world.write('secret/keys', `# the new one\n${keyOf(2)}\n\n${keyOf(1)}\n`);
  await world.pass();
  assert.deepEqual(keys.keys, [keyOf(2), keyOf(1)]);
  await keys.join();
  assert.deepEqual(keys.keys, [keyOf(2), keyOf(1)]);
  assert.deepEqual([keys.view, keys.extras], [{ generation: 0, keys: [fingerprintOf(2)] }, [fingerprintOf(1)]]);
  assert.deepEqual(keys.warnings(), []);
  await keys.close();
});

test('an incomplete or missing file changes nothing, and is logged once, without its content', async () => {
  const world = await worldWith(1);
  const keys = await world.open();
  await keys.join();
  keys.start(() => assert.fail('nothing has changed'));
  await world.write('secret/keys', `${keyOf(1)}\n${keyOf(2).slice(0, 20)}`);
  await world.pass();
  await world.pass();
  assert.equal(world.lines.length, 1);
  assert.match(
    keys.warnings().join(),
    /secret\/keys: a gossip key must have .* The previous keys stay in use until the file is correct$/,
  );
  assert.ok(!`${world.lines.join()}${keys.warnings().join()}`.includes(keyOf(2).slice(0, 8)), 'a key was shown');
  await world.disk.remove('secret/keys');
  await world.pass();
  assert.match(keys.warnings().join(), /cannot read secret\/keys \(no such file or directory\)/);
  await world.write('secret/keys', keyOf(1));
  await world.pass();
  assert.deepEqual([keys.warnings(), keys.keys], [[], [keyOf(1)]]);
  await keys.close();
});

test('a damaged saved ring is ignored: the node uses the keys of its options, and asks the others', async () => {
  const world = await worldWith(1);
  await world.write('data/GOSSIP_KEYS', '{"format":1}\n00000000\n');
  const keys = await world.open([keyOf(5)]);
  await keys.join();
  assert.deepEqual(keys.view, { generation: 0, keys: [fingerprintOf(5)] });
  assert.equal(world.lines.length, 1);
});

test('keys in a text: one per line, and at least one', () => {
  const two = [keyOf(1), keyOf(2)];
  for (const text of [two.join(), `${two.join(' # the new one\n')},,`, `"${two.join('"\r\n"')}"`, JSON.stringify(two)])
    assert.deepEqual(keysInText(text), two, text);
  assert.deepEqual(keysInText(` ${keyOf(1)} \r\n#x\n\n${keyOf(2)}`), [keyOf(1), keyOf(2)]);
  for (const text of ['', '# nothing', 'abc', keyOf(1) + keyOf(2)])
    assert.throws(() => keysInText(text), GossipKeyError);
});
