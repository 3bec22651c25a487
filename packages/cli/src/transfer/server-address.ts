/** The address of an etcd or a Redis to copy from. No message shows the given text, as it may have a password. */
import { existsSync } from 'node:fs';
import { unescape } from 'node:querystring';
import type { ConnectionOptions } from 'node:tls';
import type { ClientTls } from '@kvorum/client';
import { explainTlsFailure, tlsOptionsFor } from '@kvorum/client/internal/node/tls-options.js';
import { showOnOneLine } from '../bytes-text.js';
import { CommandError, usageError, wordsOf } from '../command-error.js';
import { SOURCE_PASSWORD_VARIABLE, type Variables } from '../config/variables.js';
import { PEM_FILE_BYTES_MAX, readSmallFile } from '../input.js';
import { readSecretFile } from '../secret-input.js';

export interface ServerFlags {
  readonly sourcePasswordFile?: string;
  readonly sourceCa?: string;
  readonly sourceCert?: string;
  readonly sourceKey?: string;
}

export interface SourceServer {
  readonly kind: 'etcd' | 'redis';
  /** For messages. */
  readonly name: string;
  readonly host: string;
  readonly port: number;
  /** Only Redis has several. */
  readonly database: string;
  readonly user: string;
  readonly password: string;
  readonly tls: ConnectionOptions | undefined;
}

/** How long the server may take to answer. */
export const ANSWER_MS = 30_000;
const FORMS = 'etcd://[USER@]HOST[:PORT] or redis://[USER@]HOST[:PORT][/DATABASE]; etcds:// and rediss:// for TLS';

/** By the words of a failure, as neither server has codes for these. The first that matches counts. */
const hints: readonly (readonly [RegExp, string])[] = [
  [/unknown authority/, 'Name the CA with --source-ca.'],
  [/client('s)? certificate/, 'Name a certificate that the server trusts with --source-cert and --source-key.'],
  [
    /TLS|connection reset|closed the connection/,
    'A port with TLS needs etcds:// or rediss://, and any other etcd:// or redis://.',
  ],
  [
    /NOAUTH|WRONGPASS|authenticat|user name/i,
    `Put the user into the address, as in USER@HOST, and the password into ${SOURCE_PASSWORD_VARIABLE} or --source-password-file.`,
  ],
];

/** Undefined if the text is the name of a file. */
export function readServer(text: string, flags: ServerFlags, env: Variables): SourceServer | undefined {
  const lacksScheme = /(^|@)[\w.-]+:\d+(\/\d*)?$|:.*@[\w.-]+$/.test(text) && !existsSync(text);
  if (!/^[a-z][\w+-]+:\//i.test(text) && !lacksScheme) return undefined;
  const url = URL.canParse(text) ? new URL(text) : undefined;
  const [, scheme, secure] = /^(etcd|redis|valkey)(s?):$/.exec(url?.protocol ?? '') ?? [];
  const kind = scheme === 'etcd' ? 'etcd' : 'redis';
  const path = kind === 'etcd' ? /^\/?$/ : /^(\/\d*)?$/;
  if (
    url === undefined ||
    scheme === undefined ||
    url.hostname === '' ||
    !path.test(url.pathname + url.search + url.hash)
  ) {
    const hint = `Choose keys with --only PREFIX. Put a password with special characters into ${SOURCE_PASSWORD_VARIABLE}.`;
    throw usageError(`the address is invalid; allowed: ${FORMS}`, hint);
  }
  const host = url.hostname.replace(/^\[(.*)\]$/, '$1');
  const port = Number(url.port || (kind === 'etcd' ? 2379 : 6379));
  const { sourcePasswordFile: file } = flags;
  const password =
    file === undefined
      ? unescape(url.password) || env[SOURCE_PASSWORD_VARIABLE]
      : readSecretFile('--source-password-file', file);
  const pems = { ca: pem('ca', flags.sourceCa), cert: pem('cert', flags.sourceCert), key: pem('key', flags.sourceKey) };
  const isTls = secure === 's' || Object.values(pems).some((given) => given !== undefined);
  return {
    ...{ kind, host, port, name: `${url.protocol}//${url.hostname}:${port}${url.pathname}` },
    ...{ database: url.pathname.slice(1) || '0', user: unescape(url.username), password: password ?? '' },
    tls: isTls ? tlsOf(pems, host) : undefined,
  };
}

/** What the server or the connection to it has reported. */
export function sourceFailure({ password, tls }: SourceServer, cause: unknown): CommandError {
  if (cause instanceof CommandError) return cause;
  const told = wordsOf(
    cause instanceof Error ? explainTlsFailure(cause, tls?.cert === undefined ? {} : { cert: '' }) : cause,
  );
  // Some servers repeat a command that they don't know.
  const words = password === '' ? told : told.replaceAll(password, '…');
  const hint = hints.find(([pattern]) => pattern.test(told))?.[1];
  return new CommandError('failed', `cannot read the keys (${showOnOneLine(Buffer.from(words.trim()))})`, {
    code: 'SOURCE_FAILED',
    hint,
  });
}

function tlsOf(pems: ClientTls, host: string): ConnectionOptions {
  try {
    return tlsOptionsFor(pems, host);
  } catch (error) {
    throw usageError(wordsOf(error).replace(/\btls\.(?=ca|cert|key)/g, '--source-'));
  }
}

function pem(name: string, path: string | undefined): Buffer | undefined {
  try {
    return path === undefined ? undefined : readSmallFile(path, PEM_FILE_BYTES_MAX);
  } catch (error) {
    throw usageError(`--source-${name}: cannot read the file (${wordsOf(error).replace(path ?? '', 'FILE')})`);
  }
}
