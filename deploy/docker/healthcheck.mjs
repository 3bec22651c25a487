// The image's HEALTHCHECK: asks /livez, which needs no quorum, because a node that waits for others is healthy. Uses
// the ops port, which needs no certificates, or the client port if the ops port is off.
import { once } from 'node:events';
import { get } from 'node:http';

const { KVORUM_OPS_ADDRESS: ops = '', KVORUM_CLIENT_ADDRESS: client = '' } = process.env;
const address = ['', 'off'].includes(ops) ? client : ops;
const port = address.slice(address.lastIndexOf(':') + 1);

try {
  // With NODE_USE_ENV_PROXY=1, `fetch` and the global agent would ask the proxy.
  const options = { agent: false, signal: AbortSignal.timeout(2_500) };
  const [answer] = await once(get(`http://localhost:${port}/livez`, options), 'response');
  answer.destroy();
  if (answer.statusCode !== 200) throw new Error(`/livez answered ${answer.statusCode}`);
} catch (error) {
  console.error(error.cause?.message ?? (error.message || error.code));
  process.exitCode = 1;
}
