/** Reads the keys for S3 from a file like `~/.aws/credentials`, or from one with the variables of the same names. */
import { createReadStream } from 'node:fs';
import { buffer } from 'node:stream/consumers';
import { decodeText } from './decode-text.js';
import { systemWords } from '@kvorum/protocol';
import { BucketError } from './bucket.js';

const FILE_BYTES_MAX = 1024 * 1024;

export interface Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
}

/** Of several profiles, it takes `default`. No error repeats any of the text. */
export function parseCredentials(text: string): Credentials {
  const profiles = new Map<string, Map<string, string>>();
  let profile = 'default';
  for (const line of text.split('\n').map((one) => one.trim())) {
    profile = /^\[([^\]]*)\]/.exec(line)?.[1]?.trim() ?? profile;
    const [, name, , value = ''] = /^(?:export +)?(aws_\w+)\s*=\s*(["']?)([!-~]+)\2(?:\s+[#;].*)?$/i.exec(line) ?? [];
    if (name === undefined) continue;
    profiles.set(profile, (profiles.get(profile) ?? new Map<string, string>()).set(name.toLowerCase(), value));
  }
  const values = profiles.get('default') ?? (profiles.size === 1 ? [...profiles.values()][0] : undefined);
  const accessKeyId = values?.get('aws_access_key_id');
  const secretAccessKey = values?.get('aws_secret_access_key');
  const sessionToken = values?.get('aws_session_token');
  if (accessKeyId !== undefined && secretAccessKey !== undefined)
    return { accessKeyId, secretAccessKey, ...(sessionToken !== undefined && { sessionToken }) };
  throw new BucketError(
    'BUCKET_BAD_FILE',
    `backupCredentialsFile lacks a key${profiles.size > 1 ? ' in the profile [default]' : ''}`,
    'write the two lines aws_access_key_id=… and aws_secret_access_key=… into it',
  );
}

export async function readOptionFile(option: 'backupCredentialsFile' | 'backupCa', path: string): Promise<string> {
  const bytes = await buffer(createReadStream(path, { end: FILE_BYTES_MAX })).catch((error: unknown) => {
    const { code = '', message } = error as NodeJS.ErrnoException;
    const advice = 'check its path, and that this user may read it';
    throw new BucketError('BUCKET_BAD_FILE', `cannot read ${option} (${systemWords(code)})`, advice, message);
  });
  // Bundles of certificates have comments in any encoding, and only their ASCII counts.
  if (option === 'backupCa') return bytes.toString();
  return decodeText(bytes, (problem) => new BucketError('BUCKET_BAD_FILE', `cannot read ${option}`, problem));
}
