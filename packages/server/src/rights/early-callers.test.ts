/** Requests that arrive before their node knows their credentials, and are still open when rights are turned on. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { addUser, enable, type Given, give, startWithRights, tokenOf } from './testing/closed-node.js';

async function watchEarly(t: TestContext, authorization: string | undefined, given: Given, isOpenToAll = false) {
  const { node, rights } = await startWithRights(t, { clientAddress: '127.0.0.1:0' });
  const headers = { Accept: 'text/event-stream', ...(authorization === undefined ? {} : { authorization }) };
  const { body } = await fetch(`http://${node.clientAddress}/kv/a?watch`, { headers });
  const reader = (body ?? assert.fail()).pipeThrough(new TextDecoderStream()).getReader();
  await addUser(rights, 'ann', given);
  if (isOpenToAll) await give(rights, 'anonymous', ['read', '']);
  await enable(rights);
  /** Writes a value, and reads until the watch reports it or ends. */
  const seenOf = async (value: string): Promise<string> => {
    await node.put('a', value);
    let text = '';
    while (!text.includes(value)) {
      const next = await reader.read();
      if (next.done) break;
      text += next.value;
    }
    return text;
  };
  return { rights, seenOf };
}

const ANN = `Bearer ${tokenOf('ann')}`;

for (const [what, authorization, prefix, isOpenToAll, expected] of [
  ['a token goes on as its user', ANN, 'a', false, /secret/],
  ['a token gets no more than its user has', ANN, 'b', true, /PERMISSION_DENIED.*ann/],
  ['a wrong token ends', 'Bearer wrong', 'a', false, /UNAUTHENTICATED.*could not be confirmed; send it again/],
  ['a password has to be sent again', `Basic ${btoa('ann:x')}`, 'a', false, /UNAUTHENTICATED.*send it again/],
  ['a wrong token keeps what everybody may do', 'Bearer wrong', 'a', true, /secret/],
  ['no credentials is told so', undefined, 'a', false, /UNAUTHENTICATED.*has no credentials/],
] as const) {
  test(`when rights are turned on, an open request with ${what}`, async (t) => {
    const { seenOf } = await watchEarly(t, authorization, ['read', prefix], isOpenToAll);
    assert.match(await seenOf('secret'), expected);
  });
}

test('a request that was open before its token was known ends when that is revoked', async (t) => {
  const { rights, seenOf } = await watchEarly(t, ANN, ['read', 'a']);
  assert.match(await seenOf('allowed'), /allowed/);
  await rights.change({ kind: 'deleteToken', user: 'ann', token: 'test' });
  assert.match(await seenOf('secret'), /UNAUTHENTICATED/);
});
