import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KvorumError, messageItemsMax } from '@kvorum/protocol';
import { kvMethods } from '@kvorum/protocol/etcd/kv.js';
import { fromJson, toJson } from './json-codec.js';
import { type MessageType, readSchema } from './json-schema.js';

const schema = readSchema();
const requestOf = (name: string): MessageType => schema.get(`/etcdserverpb.${name}`)?.request ?? assert.fail(name);
const again = (name: string, body: string): string =>
  fromJson(requestOf(name), body)
    .map((bytes) => [...toJson(requestOf(name), bytes)].join(''))
    .join(' ');

test('requests are read in all forms that etcd accepts', () => {
  const cases: readonly (readonly [string, string, string])[] = [
    ['KV/Put', ' \n', ''],
    ['KV/Put', '{"key":"YQ","value":"-_8"}', '{"key":"YQ==","value":"+/8="}'],
    ['KV/Put', '{"lease":null,"prevKv":true,"other":[{"a":"}\\"{"}]}', '{"prev_kv":true}'],
    ['KV/Put', '{"lease":9223372036854775807}', '{"lease":"9223372036854775807"}'],
    ['KV/Put', '{"lease":-9223372036854775808}', '{"lease":"-9223372036854775808"}'],
    ['KV/Range', '{"limit":1e2,"revision":"7"}', '{"limit":"100","revision":"7"}'],
    ['KV/Range', '{"sort_order":"NEW","sortTarget":3}', '{"sort_target":"MOD"}'],
    ['KV/Txn', '{"compare":[{"version":0},{}]}', '{"compare":[{"version":"0"},{}]}'],
    [
      'KV/Txn',
      '{"failure":[{"requestTxn":{"success":[{}]}}],"success":[{"request_put":{}}]}',
      '{"success":[{"request_put":{}}],"failure":[{"request_txn":{"success":[{}]}}]}',
    ],
    ['Lease/LeaseKeepAlive', '{"ID":1}{"ID":2}\n{}', '{"ID":"1"} {"ID":"2"} {}'],
    [
      'Watch/Watch',
      '{"create_request":{"filters":["NOPUT",1]}}',
      '{"create_request":{"filters":["NOPUT","NODELETE"]}}',
    ],
    ['Auth/RoleAdd', '{"name":"1234567890123456789 ä\\n"}', '{"name":"1234567890123456789 ä\\n"}'],
    ['Cluster/MemberRemove', '{"ID":18446744073709551615}', '{"ID":"18446744073709551615"}'],
  ];
  for (const [name, body, expected] of cases) assert.equal(again(name, body), expected);
});

test('a malformed request is refused with its reason', () => {
  const int64 = 'an integer from -9223372036854775808 to 9223372036854775807';
  const cases: readonly (readonly [string, string, string])[] = [
    ['KV/Put', '[]', 'the body must consist of JSON objects'],
    ['KV/Put', '{}}', 'the body must consist of JSON objects'],
    ['KV/Put', '{"key":"', 'the JSON is incomplete'],
    ['KV/Put', '{key}', 'invalid JSON'],
    ['KV/Put', '{"key":"Y"}', 'key must be a string in base64'],
    ['KV/Put', '{"key":"a b="}', 'key must be a string in base64'],
    ['KV/Put', '{"lease":9223372036854775808}', `lease must be ${int64}`],
    ['KV/Put', '{"lease":1.5}', `lease must be ${int64}`],
    ['KV/Put', '{"prev_kv":"true"}', 'prev_kv must be true or false'],
    ['KV/Txn', '{"success":{}}', 'success must be a list'],
    ['KV/Txn', '{"success":[null]}', 'success must be an object'],
    ['KV/Txn', '{"compare":[{"version":0,"lease":1}]}', 'give only one of version and lease'],
    ['KV/Put', `{"a":${'['.repeat(128)}`, 'more than 128 nested objects and lists'],
    ['KV/Put', '{}'.repeat(messageItemsMax + 1), 'more than 65536 items'],
  ];
  for (const [name, body, reason] of cases)
    assert.throws(() => again(name, body), { code: 'INVALID_ARGUMENT', message: `malformed request: ${reason}` });
  assert.equal(again('KV/Put', `{"a":${'['.repeat(127)}${']'.repeat(127)}}`), '{}');
  assert.equal(fromJson(requestOf('KV/Put'), '{}'.repeat(messageItemsMax)).length, messageItemsMax);
});

test('with any letter changed or the end cut off, a body gives a message or a typed error', () => {
  const body = '{"compare":[{"key":"YQ==","target":"MOD","lease":12345678901234567}],"success":[{"request_txn":{}}]}';
  let accepted = 0;
  for (let at = 0; at < body.length; at += 1) {
    const changed = Array.from('{}[]",:\\-.e0 ', (letter) => body.slice(0, at) + letter + body.slice(at + 1));
    for (const text of [body.slice(0, at), ...changed]) {
      try {
        for (const bytes of fromJson(requestOf('KV/Txn'), text)) kvMethods.txn.request.decode(bytes);
        accepted += 1;
      } catch (error) {
        assert.ok(error instanceof KvorumError, text);
      }
    }
  }
  assert.ok(accepted > 100);
});
