/** A real node with TLS, and its certificates. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { startServer } from '@kvorum/server';
import { run } from './run.js';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';

interface Files {
  readonly cert: string;
  readonly key: string;
}

/** Runs `kvorum certs create` for a node `n` and a client `c`. */
export interface CertificateFolder {
  readonly ca: string;
  readonly node: Files;
  readonly client: Files;
}

export async function makeCertificateFolder(host = '10.0.0.1'): Promise<CertificateFolder> {
  const folder = join(await temporaryDirectory(), 'certs');
  await run(['certs', 'create', '--out', folder, '--node', `n=${host}`, '--client', 'c']);
  const filesOf = (name: string): Files => ({ cert: join(folder, `${name}.crt`), key: join(folder, `${name}.key`) });
  return { ca: join(folder, 'ca.crt'), node: filesOf('n'), client: filesOf('c') };
}

/** Starts a node that requires client certificates. Resolves with its address. */
export async function startTlsNode(context: TestContext, { ca, node: files }: CertificateFolder): Promise<string> {
  const node = await startServer({
    storage: 'memory',
    clientAddress: '127.0.0.1:0',
    peerAddress: '127.0.0.1:0',
    tlsCert: files.cert,
    tlsKey: files.key,
    tlsClientCa: ca,
  });
  context.after(() => node.close());
  return node.status().clientAddress ?? assert.fail();
}
