/**
 * The thread of s3-found-credentials.ts. It asks the first source that is set up, in the order of Amazon's SDK. The SDK's
 * own chain would go on after a failure, lose its reason, and perhaps act as somebody else.
 */
import http from 'node:http';
import { parentPort, workerData } from 'node:worker_threads';
import { fromEnv } from '@aws-sdk/credential-provider-env';
import { fromHttp } from '@aws-sdk/credential-provider-http';
import { fromIni } from '@aws-sdk/credential-provider-ini';
import { fromTokenFile } from '@aws-sdk/credential-provider-web-identity';
import { getProfileName, parseKnownFiles } from '@smithy/core/config';
import { fromInstanceMetadata } from '@smithy/credential-provider-imds';
import type { Search, SearchResult } from './s3-found-credentials.js';

/** node:http refuses it before it connects. */
const NO_PROTOCOL = 'disabled:';
const NO_DEFAULT_PROFILE = 'Could not resolve credentials using profile: [default]';

const { env } = process;
const { region, usesInstanceRole, proxyEnv } = workerData as Search;
const mayAskInstance = usesInstanceRole === true && env['AWS_EC2_METADATA_DISABLED']?.toLowerCase() !== 'true';
if (!mayAskInstance) {
  // The libraries would also ask for the region. A profile's credential_source ignores the first variable.
  env['AWS_EC2_METADATA_DISABLED'] = 'true';
  env['AWS_EC2_METADATA_SERVICE_ENDPOINT'] = `${NO_PROTOCOL}//localhost`;
}

const has = (name: string): boolean => Boolean(env[`AWS_${name}`]);
// Amazon's public services are behind the proxy, like the bucket. The services of the container and the instance are
// not: a proxy would read their secrets, or answer with its own role. The instance's is asked with the global agent.
http.globalAgent = new http.Agent();
const sts = {
  clientConfig: { requestHandler: { httpAgent: { proxyEnv }, httpsAgent: { proxyEnv } } },
  parentClientConfig: { region: env['AWS_REGION'] || region },
};
const nearby = { timeout: 2_000, maxRetries: 1 };
const sources = [
  ['the variables', has('ACCESS_KEY_ID') && !has('PROFILE'), () => fromEnv()],
  ['the profile', true, () => fromIni(sts)],
  ['the web identity', has('WEB_IDENTITY_TOKEN_FILE'), () => fromTokenFile(sts)],
  [
    "the container's service",
    has('CONTAINER_CREDENTIALS_FULL_URI') || has('CONTAINER_CREDENTIALS_RELATIVE_URI'),
    () => fromHttp(nearby),
  ],
  ["the instance's metadata service", mayAskInstance, () => fromInstanceMetadata(nearby)],
] as const;

async function search(): Promise<SearchResult> {
  let unusedRole: string | undefined;
  for (const [source, isSetUp, provider] of sources) {
    if (!isSetUp) continue;
    try {
      const { accessKeyId, secretAccessKey, sessionToken, expiration } = await provider()();
      const credentials = { accessKeyId, secretAccessKey, ...(sessionToken && { sessionToken }) };
      const warning =
        unusedRole &&
        `the role of the profile [${unusedRole}] is not used, because its source_profile is missing or has no credentials. Requests are signed with credentials from ${source}; correct the profile, or remove it`;
      return { credentials, endWallMs: expiration?.getTime(), warning };
    } catch (error) {
      const problem = problemOf(error);
      if (!problem.startsWith(NO_DEFAULT_PROFILE)) return { source, problem };
      unusedRole = await profileWithRole();
    }
  }
  return 'none';
}

/** The SDK has the same error for a machine without profiles and for a role without a source. */
async function profileWithRole(): Promise<string | undefined> {
  const name = getProfileName({});
  const profiles = await parseKnownFiles({});
  return profiles[name]?.['role_arn'] === undefined ? undefined : name;
}

function problemOf(error: unknown): string {
  const message = error instanceof Error ? error.message : String(error);
  // Such a message quotes the answer, which may have a secret.
  if (message.includes('not valid JSON')) return 'the answer is not valid JSON';
  if (error instanceof Error && 'statusCode' in error) return `${message} (status ${String(error.statusCode)})`;
  return message.includes(`"${NO_PROTOCOL}"`)
    ? "it needs the instance's metadata service, which --backup-instance-role allows"
    : message;
}

parentPort?.postMessage(await search(), []);
