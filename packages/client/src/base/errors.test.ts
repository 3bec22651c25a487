/** How an error looks when an application prints it or does not catch it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inspect } from 'node:util';
import { ignorePauses } from '@kvorum/grpc/internal/node/testing/ignore-pauses.js';
import { startServer } from '@kvorum/server';
import { freePorts } from '@kvorum/server/internal/testing/free-ports.js';
import { connect } from '../connect.js';
import { ClientError } from './errors.js';
import { failure } from '../testing/client-error.js';

/** An uncaught error as Node.js prints it, without the stack. */
function printed(error: Error): string {
  return inspect(error, { customInspect: false, depth: 5 }).replaceAll(/\n +at .*?( \{)?$/gm, '$1');
}

test('errors print their message, their code and the fields that have a value', async (t) => {
  ignorePauses(t);
  const node = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  t.after(() => node.close());
  const address = node.clientAddress ?? assert.fail();
  const client = await connect(address);
  t.after(() => client.close());

  const refused = await failure(client.get(''));
  assert.equal(
    printed(refused),
    `ClientError: ${refused.message} {\n  code: 'INVALID_ARGUMENT',\n  mayHaveHappened: false,\n  field: 'key'\n}`,
  );

  const answered = await failure(client.set('k', 'v', { ifModRevision: 7 }));
  const fields = `code: 'CONDITION_FAILED',\n  mayHaveHappened: false,\n  revision: 0,\n  server: '${address}'`;
  assert.equal(printed(answered), `ClientError: ${answered.message} {\n  ${fields}\n}`);

  const [port] = await freePorts(1);
  const absent = await failure(connect(`127.0.0.1:${port}`, { connectTimeoutMs: 300 }));
  const [first, ...rest] = printed(absent).split('\n');
  assert.equal(first, `ClientError: ${absent.message} {`);
  assert.deepEqual(rest.slice(0, 3), [
    "  code: 'UNAVAILABLE',",
    '  mayHaveHappened: false,',
    `  [cause]: Error: connect ECONNREFUSED 127.0.0.1:${port} {`,
  ]);
  assert.ok(!printed(absent).includes('undefined'), printed(absent));

  const reason = new Error('enough');
  const cancelled = await failure(client.get('k', { signal: AbortSignal.abort(reason) }));
  assert.equal(cancelled.cause, reason, 'what a caller gave stays as it is');
});

test('instanceof holds for the errors of a second copy of the client, and a subclass matches only its own', async () => {
  const copy: { readonly ClientError: typeof ClientError } = await import(`${import.meta.resolve('./errors.js')}?copy`);
  class Own extends ClientError {}
  const values = [new copy.ClientError('TIMEOUT', ''), new Own('TIMEOUT', ''), new Error(''), null, 'text'];
  assert.notEqual(copy.ClientError, ClientError);
  assert.deepEqual(
    values.map((value: unknown) => [value instanceof ClientError, value instanceof Own].join()),
    ['true,false', 'true,true', 'false,false', 'false,false', 'false,false'],
  );
});
