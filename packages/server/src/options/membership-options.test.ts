import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatJoinTarget, parseJoinTarget } from './join-target.js';
import type { NodeOptions } from './node-options.js';
import { showOption } from './option-table.js';
import { checkOptions, resolveOptions, toNodeOptions } from './resolve-options.js';

const key = Buffer.alloc(32, 7).toString('base64');

test('places to look for a cluster are read and shown', () => {
  const cases: readonly (readonly [string, string | undefined])[] = [
    ['a.example', 'a.example:7946'],
    ['10.0.0.1:99', '10.0.0.1:99'],
    ['::1', '[::1]:7946'],
    ['[::1]:5', '[::1]:5'],
    ['dns://nodes.example', 'dns://nodes.example:7946'],
    ['dns://nodes.example:1', 'dns://nodes.example:1'],
    ['dns+srv://_gossip._tcp.nodes.example', 'dns+srv://_gossip._tcp.nodes.example'],
    ['dns+srv://nodes:1', undefined],
    ['dns://[::1]:5', undefined],
    ['http://a', undefined],
    ['a:0', undefined],
    ['a:65536', undefined],
    ['', undefined],
  ];
  for (const [text, shown] of cases) {
    const target = parseJoinTarget(text);
    assert.equal(target && formatJoinTarget(target), shown, text);
  }
});

test('the defaults for joining are complete, and resolve to the same again', () => {
  const given: NodeOptions = { join: 'a,dns://b', bootstrapExpect: 3, gossipKeys: [key], gossipLabel: 'blue' };
  const options = resolveOptions(given);
  assert.equal(options.nodeId, 0);
  assert.equal(options.peers.size, 0);
  assert.deepEqual(options.gossipAddress, { host: '127.0.0.1', port: 7946 });
  assert.deepEqual(resolveOptions(toNodeOptions(options)), options);
  assert.equal(resolveOptions({}).gossipAddress, undefined);
  assert.equal(resolveOptions({ bootstrap: true }).gossipAddress?.port, 7946);
});

test('a list with a gap is an error, and so is an empty text instead of an address', () => {
  for (const join of ['a,b,,c', 'a,', ',a', ['a', ''], ',', '', ' ', ['']]) {
    assert.deepEqual(
      checkOptions({ join }).problems.map(({ option }) => option),
      ['join'],
      String(join),
    );
  }
  for (const join of [[], 'none']) assert.deepEqual(checkOptions({ join, gossipKeys: '' }).options?.join, []);
});

test('contradicting options are refused by name', () => {
  const cases: readonly (readonly [NodeOptions, string, RegExp])[] = [
    [{ peers: { 2: 'a:1' }, join: 'b' }, 'peers', /peers and join cannot be combined/],
    [{ peers: { 2: 'a:1' }, bootstrap: true }, 'peers', /peers and bootstrap cannot be combined/],
    [{ bootstrap: true, join: 'a' }, 'bootstrap', /bootstrap and join cannot be combined/],
    [
      { bootstrap: true, bootstrapExpect: 3, join: 'a' },
      'bootstrap',
      /bootstrap and bootstrapExpect cannot be combined/,
    ],
    [{ bootstrapExpect: 3 }, 'bootstrapExpect', /needs the option join/],
    [{ bootstrapExpect: 3, join: 'a', storage: 'memory' }, 'bootstrapExpect', /with storage memory: start/],
    [{ role: 'learner' }, 'role', /role learner cannot create a cluster: set the option join/],
    [{ role: 'learner', join: 'a', bootstrapExpect: 3 }, 'role', /remove the option bootstrapExpect/],
    [{ join: 'a', gossipAddress: 'off' }, 'gossipAddress', /gossipAddress is off, but the option join needs gossip/],
    [
      { join: 'a', peerAddress: '0.0.0.0:1' },
      'advertisePeerAddress',
      /advertisePeerAddress is missing: .* peerAddress 0.0.0.0:1/,
    ],
    [
      { join: 'a', gossipAddress: '[::]:1' },
      'advertiseGossipAddress',
      /advertiseGossipAddress is missing: .* gossipAddress \[::\]:1/,
    ],
  ];
  for (const [given, option, message] of cases) {
    const [problem] = checkOptions({ ...given }).problems;
    assert.equal(problem?.option, option);
    assert.match(problem?.message ?? '', message);
  }
});

test('a gossip key is never shown, valid or not', () => {
  const options = resolveOptions({ join: 'a', gossipKeys: key });
  assert.equal(showOption(options, 'gossipKeys'), '(1 hidden)');
  const wrong = key.slice(4);
  const { problems } = checkOptions({ gossipKeys: wrong });
  assert.equal(problems.length, 1);
  assert.ok(!JSON.stringify(problems).includes(wrong));
});
