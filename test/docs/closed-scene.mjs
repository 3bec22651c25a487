/** What "Who can connect" in docs/security.md promises, seen from another machine. */
import assert from 'node:assert/strict';

const DENIED = 9;
const REFUSED = 2;
const STARTED = /has started|is ready/;
const SHUT_OUT = /serves only its own machine/;
const ROOT = '--user root --password-file password';

export const closedScenes = {
  async 'another machine gets in only with rights, or on a trusted network'({ machine }) {
    const [here, there] = [await machine('10.0.0.1'), await machine('10.0.0.2')];
    for (const each of [here, there]) {
      each.write('password', 'secret');
      each.env.KVORUM_ENDPOINTS = '10.0.0.1';
    }
    const serve = 'kvorum serve --client-address 10.0.0.1:2379';
    assert.match(await here.run(serve, { code: REFUSED }), /rootPasswordFile.*trustNetwork/);
    const node = await here.open(`${serve} --root-password-file password`, STARTED);
    await there.until(`kvorum put card 1 ${ROOT}`);
    await there.run('kvorum get card', { code: DENIED });

    const watch = await there.open(`kvorum watch card ${ROOT}`, /watching/);
    assert.match(
      await there.run(`kvorum auth disable ${ROOT}`),
      /now refuses other machines, and does not start again/,
    );
    assert.match(await watch.endsWith(DENIED), SHUT_OUT);
    await isShutOut(there, '10.0.0.1');
    assert.equal(await here.run('kvorum get card'), '1');
    assert.match(await here.run('kvorum health', { code: 1 }), /RIGHTS_OFF/);
    await here.run('kvorum auth enable --trust-network');
    assert.equal(await there.run(`kvorum get card ${ROOT}`), '1');
    await there.run(`kvorum auth disable ${ROOT}`);
    await node.stop();

    const trusting = await here.open(`${serve} --trust-network`, STARTED);
    await there.until('kvorum get card', /^1$/m);
    await trusting.stop();
  },

  async 'a node that joins an open cluster serves only its own machine'({ machine }) {
    const [here, there] = [await machine('10.0.0.1'), await machine('10.0.0.2')];
    const first = await here.open('kvorum serve --bootstrap', STARTED);
    await here.until('kvorum put card 1');
    const ports = '--client-address 10.0.0.1:2479 --peer-address 127.0.0.1:2480 --gossip-address 127.0.0.1:8046';
    const second = await here.open(`kvorum serve --data-dir second ${ports} --join 127.0.0.1`, STARTED);
    await here.until('curl -fsS 10.0.0.1:2479/kv/card', /^1$/m);
    await isShutOut(there, '10.0.0.1', 2479);
    await Promise.all([first.stop(), second.stop()]);
  },
};

/** Of gRPC, HTTP and etcd's API, but not of probes. */
async function isShutOut(there, host, port = 2379) {
  const address = `${host}:${port}`;
  assert.match(await there.run(`kvorum get card -e ${address}`, { code: DENIED }), SHUT_OUT);
  const requests = ['/kv/card', '/backup', '/auth/enable -d {}', `/v3/kv/range -d '{"key":"Y2FyZA=="}'`];
  for (const request of requests)
    assert.equal(await there.run(`curl -s -o out -w '%{http_code}' ${address}${request}`), '403', request);
  await there.until(`curl -fsS ${address}/livez ${address}/readyz --fail-early`);
  assert.equal(await there.run(`curl -fsS ${address}/health`), '{"health":"true"}');
}
