import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createRealEnv } from '../../env/real-env.js';
import { silentLog } from '../../env/silent-log.js';
import { startServer } from '../../node/start.js';
import { cheapScrypt } from '../../rights/passwords.js';
import type { ShardLoop } from '../../shard/shard-loop.js';

/** Of a stream, only up to its first event. */
async function textOf({ body }: Response): Promise<string> {
  let text = '';
  for await (const chunk of body ?? []) {
    text += Buffer.from(chunk).toString();
    if (/data: .*\n/.test(text)) break;
  }
  return text;
}

test('warnings name users and tokens on the client port, but not on the ops port', async (t) => {
  let opsAddress: unknown;
  let loop: ShardLoop | undefined;
  let wallMs = Date.UTC(2030, 0, 1);
  const info: typeof silentLog.info = (message, fields) => {
    if (message.includes('opsAddress')) ({ address: opsAddress } = fields ?? {});
  };
  const log: typeof silentLog = { ...silentLog, info, child: () => log };
  const real = createRealEnv({ log });
  const env = { ...real, clock: { ...real.clock, wallMs: () => wallMs }, scrypt: cheapScrypt };
  const node = await startServer(
    { storage: 'memory', clientAddress: '127.0.0.1:0', opsAddress: '127.0.0.1:0' },
    { env, inspect: (inner) => void (loop = inner) },
  );
  t.after(() => node.close());
  await node.ready();
  const url = `http://${node.clientAddress}`;
  const headers = { authorization: `Basic ${btoa('root:secret')}` };
  await fetch(`${url}/auth/enable`, { method: 'POST', body: '{"password":"secret"}' });
  await fetch(`${url}/auth/tokens`, { method: 'POST', headers, body: '{"name":"payroll","ttl":"3h"}' });
  wallMs += 2 * 3_600_000;
  await fetch(`${url}/leases?ttl=10h`, { method: 'POST', headers });
  for (const { machine } of loop?.all ?? []) if (machine !== undefined) machine.leaseShares.limit = 1;

  for (const path of ['/health', '/cluster/health', '/cluster/live']) {
    const closed = await textOf(await fetch(url + path, { headers }));
    const open = await textOf(await fetch(`http://${opsAddress}${path}`));
    assert.match(closed, /The largest user is root/);
    assert.match(open, /1 of 1 leases .* To see the largest user: kvorum health/);
    assert.doesNotMatch(open, /root|payroll/);
    if (path === '/health') continue;
    assert.match(closed, /the token payroll of root/);
    assert.match(open, /a token expires soon/);
  }
});
