// Credentials without a file, through the package. The file runs itself again, without the machine's variables, in a
// network that has only loopback. Each of Amazon's services is a mock there.
import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { FoundCredentials } from '@kvorum/server/internal/env/s3-found-credentials.js';
import { MockS3 } from '@kvorum/server/internal/env/testing/mock-s3.js';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { root } from '../../scripts/lib/root.mjs';

const MINUTE = 60_000;
const ROLE = 'arn:aws:iam::000000000000:role/made-up';
const INSTANCE = { KVORUM_BACKUP_INSTANCE_ROLE: 'true' };

if (process.argv.includes('--inside')) {
  assert.deepEqual(Object.keys(networkInterfaces()), ['lo']);
  test('the first source that is set up counts, and the instance is asked only if allowed', eachSource);
  test('a role without a source gives one warning, which says who signs', roleWithoutSource);
  test('an error of the metadata service shows its status', metadataError);
  test('temporary credentials are renewed, and used to their end while that fails', renewal);
  test('a source that hangs has a time limit, and does not hold up a stop', hanging);
  test('a node backs up with a role', nodeWithRole);
} else {
  const alone = ['--net', 'sh', '-c', 'ip link set lo up && exec "$@"', 'sh'];
  const skip = spawnSync('unshare', [...alone, 'true']).status !== 0 && 'needs ip, unshare, and the right to use them';
  test("a bucket takes Amazon's variables, profiles and roles", { skip }, async () => {
    const said = await run('unshare', [...alone, process.execPath, import.meta.filename, '--inside'], {
      PATH: process.env.PATH,
    });
    assert.ok(/^0 .*pass [1-9]/s.test(said), said);
  });
}

function run(program, args, env) {
  return new Promise((resolve) => {
    execFile(program, args, { env, timeout: 3 * MINUTE }, (error, out, err) =>
      resolve(`${error ? error.code : 0} ${out}${err}`),
    );
  });
}

async function setUp(t) {
  const home = await temporaryDirectory();
  const s3 = await MockS3.start(t, home);
  const rig = { s3, asked: [], signed: [], isDown: false, token: join(home, 'token') };
  rig.server = createServer(async (request, response) => {
    const body = await text(request);
    const [, service] = new URL(request.url, 'http://127.0.0.1').pathname.split('/');
    // The server is its own proxy, which gets whole addresses.
    rig.asked.push(request.url.startsWith('/') ? service : `${service} by proxy`);
    const answer = rig.isDown ? undefined : answerOf(service, request, body);
    if (service !== 'hang') response.writeHead(answer === undefined ? 403 : 200).end(answer);
  });
  rig.server.on('connect', (_request, socket) => {
    rig.asked.push('tunnel');
    socket.end('HTTP/1.1 403 Forbidden\r\n\r\n');
  });
  await once(rig.server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => rig.server.close().closeAllConnections());
  const url = `http://127.0.0.1:${rig.server.address().port}`;
  s3.faults.list = (work, _response, { headers }) => {
    rig.signed.push(
      `${/Credential=(\w+)/.exec(headers.authorization)[1]} ${String(headers['x-amz-security-token'] ?? '-')}`,
    );
    return work();
  };
  const profiles = [
    '[profile keys] # comment\naws_access_key_id=profile\naws_secret_access_key=made-up',
    `[profile role]\nrole_arn=${ROLE}\nsource_profile=keys`,
    `[profile orphan]\nrole_arn=${ROLE}\nsource_profile=default`,
    `[profile instance]\nrole_arn=${ROLE}\ncredential_source=Ec2InstanceMetadata`,
  ];
  await writeFile(join(home, 'config'), profiles.join('\n'));
  await writeFile(rig.token, 'made-up-token');
  rig.env = {
    HOME: home,
    AWS_CONFIG_FILE: join(home, 'config'),
    AWS_EC2_METADATA_SERVICE_ENDPOINT: url,
    AWS_ENDPOINT_URL: `${url}/sts`,
  };
  rig.container = (path = 'container') => ({
    AWS_CONTAINER_CREDENTIALS_FULL_URI: `${url}/${path}`,
    AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: rig.token,
  });
  rig.found = (path, limitMs = MINUTE) =>
    new FoundCredentials({ region: 'us-east-1', variables: { ...rig.env, ...rig.container(path) } }, limitMs);
  return rig;
}

/** The access key is the name of the service. That of the instance has the path /latest. */
function answerOf(service, { url, headers }, body) {
  const keys = {
    AccessKeyId: service,
    SecretAccessKey: 'made-up',
    Expiration: new Date(Date.now() + 60 * MINUTE).toISOString(),
  };
  const json = JSON.stringify({ ...keys, Token: 'session' });
  if (service === 'container') return headers.authorization === 'made-up-token' ? json : undefined;
  if (service === 'latest') return url.endsWith('/name') ? json : 'name';
  if (service !== 'sts') return undefined;
  const action = new URLSearchParams(body).get('Action');
  const fields = Object.entries({ ...keys, SessionToken: action }).map(
    ([name, value]) => `<${name}>${value}</${name}>`,
  );
  return `<${action}Response><${action}Result><Credentials>${fields.join('')}</Credentials></${action}Result></${action}Response>`;
}

async function eachSource(t) {
  const { s3, env, container, token, asked, signed } = await setUp(t);
  const keys = { AWS_ACCESS_KEY_ID: 'variable', AWS_SECRET_ACCESS_KEY: 'made-up' };
  const web = { AWS_WEB_IDENTITY_TOKEN_FILE: token, AWS_ROLE_ARN: ROLE, AWS_DEFAULTS_MODE: 'auto' };
  const own = env.AWS_EC2_METADATA_SERVICE_ENDPOINT;
  const unused = { HTTP_PROXY: own, HTTPS_PROXY: own, NO_PROXY: new URL(s3.endpoint).host };
  const proxy = { ...unused, NODE_USE_ENV_PROXY: '1' };
  const list = [join(root, 'lib/bin.js'), 'backup', 'list', 's3://saved', '--backup-endpoint', s3.endpoint];
  for (const [more, expected, services] of [
    [{}, /^2 .*needs credentials.*\n.*--backup-credentials-file, or --backup-instance-role/, ''],
    [{ ...keys, ...container() }, 'variable -', ''],
    [{ ...keys, KVORUM_BACKUP_CREDENTIALS_FILE: s3.credentialsFile }, 'dummy -', ''],
    [{ ...keys, AWS_PROFILE: 'keys' }, 'profile -', ''],
    [{ AWS_PROFILE: 'role' }, 'sts AssumeRole', 'sts'],
    [{ ...web, ...container() }, 'sts AssumeRoleWithWebIdentity', 'sts'],
    [{ ...container(), ...INSTANCE }, 'container session', 'container'],
    [INSTANCE, 'latest session', 'latest'],
    [{ ...INSTANCE, AWS_EC2_METADATA_DISABLED: 'true' }, /^2 .*needs credentials/, ''],
    [{ AWS_PROFILE: 'instance' }, /^1 .*from the profile\n.*--backup-instance-role allows/, ''],
    [{ AWS_PROFILE: 'instance', ...INSTANCE }, 'sts AssumeRole', 'latest,sts'],
    [{ AWS_PROFILE: 'orphan', ...INSTANCE }, /^0 warning: .*\[orphan\].*source_profile.*the instance/, 'latest'],
    [{ ...web, ...unused }, 'sts AssumeRoleWithWebIdentity', 'sts'],
    [{ ...web, ...proxy }, 'sts AssumeRoleWithWebIdentity', 'sts by proxy'],
    [{ ...web, ...proxy, AWS_ENDPOINT_URL: own.replace('http', 'https') }, /^1 .*\n.* via http:.*403/, 'tunnel'],
    [{ AWS_PROFILE: 'instance', ...INSTANCE, ...proxy }, 'sts AssumeRole', 'latest,sts by proxy'],
    [{ ...container(), ...proxy }, 'container session', 'container'],
    [{ AWS_PROFILE: 'missing', ...INSTANCE }, /^1 .*from the profile\n.*\[missing\]/, ''],
    [{ ...container('wrong'), ...INSTANCE }, /^1 .*from the container's service\n.*403/, 'wrong'],
  ]) {
    await t.test(Object.keys(more).join(), async () => {
      const said = await run(process.execPath, list, { ...env, ...more });
      const signatures = signed.splice(0);
      assert.equal([...new Set(asked.splice(0))].join(), services, said);
      if (expected instanceof RegExp) assert.match(said, expected);
      else assert.deepEqual([said, signatures], ['0 no backups directly in s3://saved\n', [expected]]);
    });
  }
}

async function roleWithoutSource(t) {
  const { env } = await setUp(t);
  t.mock.timers.enable({ apis: ['Date'], now: Date.now() });
  for (const [line, expected] of [
    [`role_arn=${ROLE}`, /^the role of the profile \[default\] .* from the instance's metadata service.*$/],
    ['region=us-east-1', /^$/],
  ]) {
    await writeFile(env.AWS_CONFIG_FILE, `[default]\n${line}`);
    const warnings = [];
    const warn = (message) => warnings.push(message);
    const found = new FoundCredentials({ region: 'us-east-1', usesInstanceRole: true, variables: env, warn }, MINUTE);
    await found.get();
    t.mock.timers.tick(10 * MINUTE);
    assert.equal((await found.get()).accessKeyId, 'latest');
    assert.match(warnings.join('\n'), expected);
  }
}

async function metadataError(t) {
  const rig = await setUp(t);
  rig.isDown = true;
  for (const variables of [rig.env, { ...rig.env, AWS_PROFILE: 'instance' }]) {
    const found = new FoundCredentials({ region: 'us-east-1', usesInstanceRole: true, variables }, MINUTE);
    await assert.rejects(found.get(), { detail: /metadata service \(status 403\)$/ });
  }
}

async function renewal(t) {
  const rig = await setUp(t);
  t.mock.timers.enable({ apis: ['Date'], now: Date.now() });
  const found = rig.found();
  const asksAfter = async (minutes) => {
    t.mock.timers.tick(minutes * MINUTE);
    assert.equal((await found.get()).accessKeyId, 'container');
    return rig.asked.splice(0).length > 0;
  };
  assert.deepEqual([await asksAfter(0), await asksAfter(4), await asksAfter(1)], [true, false, true]);
  rig.isDown = true;
  assert.deepEqual([await asksAfter(59), await asksAfter(0)], [true, false]);
  await assert.rejects(asksAfter(1), { code: 'BUCKET_CREDENTIALS_FAILED' });
  rig.isDown = false;
  assert.equal(await asksAfter(0), true);
}

async function hanging(t) {
  const { found, server } = await setUp(t);
  await assert.rejects(found('hang', 100).get(), { detail: 'no answer within 1 s' });
  const stop = new AbortController();
  server.once('request', () => stop.abort());
  await assert.rejects(found('hang').get(stop.signal), { name: 'AbortError' });
}

async function nodeWithRole(t) {
  const { s3, env, signed } = await setUp(t);
  Object.assign(process.env, env);
  const { startNode } = (await import(join(root, 'lib/cjs/kvorum.js'))).default;
  const bucket = { backupDir: 's3://saved', backupEndpoint: s3.endpoint, backupInstanceRole: true };
  const node = await startNode({ storage: 'memory', clientAddress: 'off', ...bucket });
  t.after(() => node.close());
  await waitFor(() => s3.files.size > 0 || undefined, 'a backup');
  assert.equal(signed[0], 'latest session');
}
