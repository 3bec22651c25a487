/** Reads the answers of S3-compatible storage, and explains its failures. */
import type { IncomingMessage } from 'node:http';
import { systemWords } from '@kvorum/protocol';
import { BucketError, type BucketErrorCode } from './bucket.js';

const entities: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" };

/** The XML inside each element of that name. S3 puts no element inside another of the same name. */
export function elementsOf(xml: string, name: string): readonly string[] {
  return xml
    .split(`<${name}>`)
    .slice(1)
    .map((rest) => rest.split(`</${name}>`, 1)[0] ?? '');
}

/** The text of the first element of that name. */
export function textOf(xml: string, name: string): string | undefined {
  return elementsOf(xml, name)[0]?.replaceAll(/&(?:([a-z]+)|#(x[\da-f]{1,5}|\d{1,6}));/gi, (all, word, number) =>
    word === undefined ? String.fromCodePoint(Number(`0${number}`)) : (entities[String(word)] ?? all),
  );
}

export function escapeXml(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;');
}

type Explanation = readonly [code: BucketErrorCode, message: string, advice: string];

const CHECK_ENDPOINT = 'set backupEndpoint to the address of the S3 API, with the right one of http:// and https://';
const CHECK_STORAGE = 'check that the storage runs, and that backupEndpoint is its address';
/** One code has many causes: AccessDenied can be about the bucket, a key of KMS, or a rule of the organization. */
const SEE_REASON = "see the storage's own reason, which a command prints and a node logs as the detail";
const invalidToken: Explanation = [
  'BUCKET_WRONG_CREDENTIALS',
  'the storage does not accept the session token',
  SEE_REASON,
];

/** By the code of the storage. */
const refusals = new Map<string, Explanation>([
  [
    'InvalidAccessKeyId',
    [
      'BUCKET_WRONG_CREDENTIALS',
      'the storage does not know the access key',
      'check aws_access_key_id, and that it is valid for backupEndpoint and backupRegion',
    ],
  ],
  [
    'SignatureDoesNotMatch',
    [
      'BUCKET_WRONG_CREDENTIALS',
      'the secret key is wrong, or a proxy has changed the request',
      'check aws_secret_access_key',
    ],
  ],
  ['ExpiredToken', ['BUCKET_WRONG_CREDENTIALS', 'the session token has expired', 'renew the credentials']],
  ['InvalidToken', invalidToken],
  ['InvalidTokenId', invalidToken],
  [
    'NoSuchBucket',
    ['BUCKET_NOT_FOUND', 'the bucket does not exist', 'create it, or check its name and backupEndpoint'],
  ],
  ['NoSuchKey', ['BUCKET_FILE_NOT_FOUND', 'the bucket has no such file', 'see its files with kvorum backup list']],
  [
    'NoSuchUpload',
    [
      'BUCKET_REFUSED',
      'the storage no longer knows the upload',
      'if this lasts, check whether it restarts, or deletes unfinished uploads too early',
    ],
  ],
  [
    'RequestTimeTooSkewed',
    [
      'BUCKET_WRONG_CLOCK',
      'the clocks of this machine and the storage differ too much',
      'set the one that is wrong, for example with NTP',
    ],
  ],
]);

/** With these, the same request may work a moment later. */
const passingCodes: ReadonlySet<string> = new Set([
  'InternalError',
  'SlowDown',
  'ServiceUnavailable',
  'RequestTimeout',
  'IncompleteBody',
  'BadDigest',
]);

const regionCodes: ReadonlySet<string> = new Set([
  'AuthorizationHeaderMalformed',
  'InvalidRegion',
  'IllegalLocationConstraintException',
]);

/** What a request does, for messages. */
export type Action = 'list' | 'read' | 'write' | 'delete';

/** @param region the one that the request was signed for */
export function refusalOf(answer: IncomingMessage, xml: string, action: Action, region: string): BucketError {
  const { statusCode: status = 0, headers } = answer;
  const code = /^[\w.]{1,64}$/.exec(textOf(xml, 'Code') ?? '')?.[0];
  const words = code === undefined ? `HTTP ${status}` : `HTTP ${status}, ${code}`;
  const failure = (...[name, message, advice]: Explanation) =>
    new BucketError(name, `${message} (${words})`, advice, textOf(xml, 'Message'));
  const known = refusals.get(code ?? '');
  if (known !== undefined) return failure(...known);
  const right = /^[\w-]{1,64}$/.exec(String(headers['x-amz-bucket-region'] ?? textOf(xml, 'Region') ?? ''))?.[0];
  const isElsewhere = (status >= 300 && status < 400) || regionCodes.has(code ?? '');
  if (right !== undefined && right !== region && isElsewhere)
    return failure('BUCKET_WRONG_REGION', `the bucket is in the region ${right}`, `set backupRegion to ${right}`);
  if (isElsewhere)
    return failure('BUCKET_WRONG_REGION', 'the bucket is at another place', 'check backupRegion and backupEndpoint');
  if (status === 507 || /Quota|StorageFull/.test(code ?? ''))
    return failure('BUCKET_REFUSED', 'the storage is full', 'make room there, or lower backupKeep');
  if ((status >= 500 && status !== 501) || status === 429 || status === 408 || passingCodes.has(code ?? ''))
    return failure('BUCKET_UNAVAILABLE', 'the storage has failed', 'if this lasts, see the log of the storage');
  if (code === undefined) return notS3(words);
  const isDenied = status === 401 || status === 403;
  return failure(
    isDenied ? 'BUCKET_ACCESS_DENIED' : 'BUCKET_REFUSED',
    `the storage refuses to ${action} files`,
    SEE_REASON,
  );
}

export function notS3(words: string): BucketError {
  return new BucketError('BUCKET_WRONG_ENDPOINT', `the answer is not that of S3 storage (${words})`, CHECK_ENDPOINT);
}

export function unavailable(message: string, detail?: string): BucketError {
  return new BucketError('BUCKET_UNAVAILABLE', message, CHECK_STORAGE, detail);
}

/** For an error of a connection. */
export function failureOf(error: unknown): BucketError {
  if (error instanceof BucketError) return error;
  const { code = 'no code', message } = error as NodeJS.ErrnoException;
  if (/CERT|UNABLE_TO_(VERIFY|GET_ISSUER)/.test(code)) {
    let advice = 'if it is from a private authority, set backupCa to the file with the certificate of that authority';
    if (code.includes('ALTNAME')) advice = 'use a name in backupEndpoint that the certificate has';
    if (/EXPIRED|NOT_YET/.test(code)) advice = 'renew it, or set the clock of this machine';
    return new BucketError('BUCKET_UNTRUSTED', `the storage's certificate is not trusted (${code})`, advice, message);
  }
  if (code === 'ERR_PROXY_TUNNEL') return unavailable('the proxy has opened no connection to the storage', message);
  if (/^(EPROTO$|ERR_SSL_|HPE_)/.test(code)) return notS3(code);
  return unavailable(`the connection to the storage failed (${systemWords(code)})`, message);
}

/** A proxy can be the cause of these. The other failures are answers of the storage. */
const proxyCodes: ReadonlySet<BucketErrorCode> = new Set([
  'BUCKET_UNAVAILABLE',
  'BUCKET_WRONG_ENDPOINT',
  'BUCKET_UNTRUSTED',
]);

/**
 * Adds what the variables may have to do with a failure. It adds each sentence once, because retries can be nested. Only
 * the detail may have the address of the proxy.
 */
export function withEnvironmentAdvice(
  error: BucketError,
  proxy: string | undefined,
  variables: NodeJS.ProcessEnv,
): BucketError {
  const { code, message } = error;
  let { advice, detail } = error;
  const viaProxy = '. The request went to a proxy: check that, too, or add the host of the storage to NO_PROXY';
  if (proxy !== undefined && proxyCodes.has(code) && !advice.includes(viaProxy)) {
    advice += viaProxy;
    detail = `the proxy is ${proxy}${detail === undefined ? '' : `; ${detail}`}`;
  }
  // Such a variable may belong to the application, so backups must not follow it.
  const ignored = ['AWS_ENDPOINT_URL_S3', 'AWS_ENDPOINT_URL'].find((name) => variables[name]);
  if (ignored !== undefined && !advice.includes(ignored))
    advice += `. ${ignored} is set, but only backupEndpoint chooses the storage`;
  return new BucketError(code, message, advice, detail);
}
