/**
 * A folder with certificates and keys. Existing files are replaced only on request, and only the owner can read keys.
 */
import { X509Certificate, createPrivateKey } from 'node:crypto';
import { access, constants, copyFile, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { isIPv6, SocketAddress } from 'node:net';
import { join } from 'node:path';
import { CommandError, wordsOf } from '../command-error.js';
import { makeFolder } from '../make-folder.js';
import { describeCertificates } from './describe.js';
import type { CertifiedKey } from './issue.js';
import { AUTHORITY_NAME } from './names.js';

/** Only the owner can read keys. */
const KEY_MODE = 0o600;
const CERTIFICATE_MODE = 0o644;
/** People keep passwords here, too. The rule is committed with the certificates, so that it holds in each clone. */
const IGNORED = '*\n!*.crt\n!.gitignore\n';

/** The paths for a name. */
export function pathsOf(folder: string, name: string): { readonly certificate: string; readonly key: string } {
  return { certificate: join(folder, `${name}.crt`), key: join(folder, `${name}.key`) };
}

/** The folder's CA. Undefined if there is none. Throws if one of its files is missing, or if they don't match. */
export async function readAuthority(folder: string): Promise<CertifiedKey | undefined> {
  const paths = pathsOf(folder, AUTHORITY_NAME);
  const [certificate, key] = await Promise.all([readText(paths.certificate), readText(paths.key)]);
  if (certificate === undefined && key === undefined) return undefined;
  if (certificate === undefined || key === undefined) {
    const [there, missing] =
      certificate === undefined ? [paths.key, paths.certificate] : [paths.certificate, paths.key];
    throw brokenAuthority(`${there} exists, but ${missing} is missing`);
  }
  try {
    const parsed = new X509Certificate(certificate);
    if (!parsed.ca) throw new Error('the certificate is not a CA certificate');
    if (!parsed.checkPrivateKey(createPrivateKey(key))) throw new Error('the key does not belong to the certificate');
  } catch (error) {
    throw brokenAuthority(`cannot use ${paths.certificate} and ${paths.key}: ${wordsOf(error)}`);
  }
  return { certificate, key };
}

/** The DNS names and IP addresses of a certificate. Empty if it is missing or damaged, so that it can be replaced. */
export async function readHosts(folder: string, name: string): Promise<readonly string[]> {
  let names: readonly string[];
  try {
    names = describeCertificates(await readFile(pathsOf(folder, name).certificate))[0]?.names ?? [];
  } catch {
    return [];
  }
  // Other kinds of names begin with their type, as in `URI:`.
  const hosts = names.filter((each) => isIPv6(each) || !each.includes(':'));
  return hosts.map((address) => (isIPv6(address) ? new SocketAddress({ address, family: 'ipv6' }).address : address));
}

/** Throws if a file with one of these names exists. */
export async function refuseExisting(folder: string, names: readonly string[]): Promise<void> {
  const paths = names.flatMap((name) => Object.values(pathsOf(folder, name)));
  const found = await Promise.all(paths.map(async (path) => ((await exists(path)) ? [path] : [])));
  const taken = found.flat();
  if (taken.length === 0) return;
  throw new CommandError('failed', `already exists: ${taken.join(', ')}; nothing was changed`, {
    code: 'FILE_EXISTS',
    hint: 'Choose another name or folder, or replace the files with --force.',
  });
}

/** Copies the files of the CA, even a broken one, to the first free name `ca-old-N`. Resolves with the new paths. */
export async function keepAuthority(folder: string): Promise<readonly string[]> {
  const from = pathsOf(folder, AUTHORITY_NAME);
  for (let number = 1; ; number += 1) {
    const to = pathsOf(folder, `${AUTHORITY_NAME}-old-${number}`);
    if ((await exists(to.certificate)) || (await exists(to.key))) continue;
    const kept: string[] = [];
    for (const part of ['certificate', 'key'] as const) {
      if (!(await exists(from[part]))) continue;
      await copyFile(from[part], to[part], constants.COPYFILE_EXCL).catch((cause: unknown) => {
        const message = `cannot copy ${from[part]} to ${to[part]}: ${wordsOf(cause)}; the CA was not replaced`;
        throw new CommandError('failed', message, { cause });
      });
      kept.push(to[part]);
    }
    return kept;
  }
}

/** Writes both files, each atomically. Replaces existing ones, see {@link refuseExisting}. */
export async function writePair(folder: string, name: string, { certificate, key }: CertifiedKey): Promise<void> {
  const paths = pathsOf(folder, name);
  try {
    await makeFolder(folder, IGNORED);
    await writeWhole(paths.key, key, KEY_MODE);
    await writeWhole(paths.certificate, certificate, CERTIFICATE_MODE);
  } catch (error) {
    throw new CommandError('failed', `cannot write ${paths.certificate}: ${wordsOf(error)}`, { cause: error });
  }
}

/** A node that reloads its files meanwhile sees either the old or the new content. */
async function writeWhole(path: string, text: string, mode: number): Promise<void> {
  const temporary = `${path}.new`;
  await rm(temporary, { force: true });
  await writeFile(temporary, text, { mode, flag: 'wx' });
  await rename(temporary, path);
}

async function readText(path: string): Promise<string | undefined> {
  try {
    return await readFile(path, 'utf8');
  } catch (error) {
    if (isMissing(error)) return undefined;
    throw new CommandError('failed', `cannot read ${path}: ${wordsOf(error)}`, { cause: error });
  }
}

async function exists(path: string): Promise<boolean> {
  return access(path).then(
    () => true,
    () => false,
  );
}

function brokenAuthority(message: string): CommandError {
  return new CommandError('failed', message, {
    code: 'BROKEN_AUTHORITY',
    hint: 'Put back the matching ca.crt and ca.key. Or create a new CA (kvorum certs ca --force); then all nodes and clients need new certificates.',
  });
}

function isMissing(error: unknown): boolean {
  return error instanceof Error && 'code' in error && error.code === 'ENOENT';
}
