/** Clients whose connections have used almost all of their 2^30 HTTP/2 stream ids. */
import assert from 'node:assert/strict';
import { cpSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { root } from '../../../scripts/lib/root.mjs';
import { Programs } from '../lib/programs.mjs';

/** A server sends GOAWAY when this many ids are left. */
const IDS_AT_GOAWAY = 65_536;
/** Calls until a connection must be replaced. */
const CALLS = 100;
/** The first connections of a client that are old. */
const OLD_CONNECTIONS = 3;

export const lastStreamId = {
  name: 'last-stream-id',
  about: 'clients use up the stream ids of their connections',
  needs: [],
  limitMs: 240_000,
  async run(lab) {
    await lab.startStatic({ size: 1 });
    await passLastId(lab, 'before-goaway', IDS_AT_GOAWAY + CALLS);
    await passLastId(lab, 'at-last-id', 1);
    return `2 clients replaced ${OLD_CONNECTIONS} connections each; no call failed, and no lock, lease or watch ended`;
  },
};

async function passLastId(lab, name, idsLeft) {
  const copy = await agedCopy(join(lab.root, name), idsLeft);
  const client = await lab.client(copy);
  const lock = await client.lock(name);
  const programs = await Programs.start({ [name]: client }, lab.problems);
  for (let round = 0; copy.opened.count <= OLD_CONNECTIONS; round += 1) {
    assert.ok(round < OLD_CONNECTIONS * CALLS, `the client ${name} stays on connection ${copy.opened.count}`);
    await programs.more(1);
  }
  await programs.more(2);
  await programs.finish();
  await lock.guard(client.txn()).set(`${name}/guarded`, 'x').commit();
  lock.signal.throwIfAborted();
  await client.close();
}

/** A copy of the built client. Only the first stream id of its first connections is changed. */
async function agedCopy(to, idsLeft) {
  const packages = join(to, 'copy', 'node_modules', '@kvorum');
  for (const name of ['client', 'grpc', 'protocol']) {
    for (const part of ['package.json', 'dist'])
      cpSync(join(root, 'packages', name, part), join(packages, name, part), { recursive: true });
  }
  symlinkSync(join(root, 'node_modules'), join(to, 'node_modules'), 'junction');
  const file = join(packages, 'grpc', 'dist', 'http2', 'http2-connection.js');
  const parts = readFileSync(file, 'utf8').split('#nextStreamId = 1;');
  assert.equal(parts.length, 2, `${file} has one counter of stream ids`);
  const aged = `#nextStreamId = ++opened.count <= ${OLD_CONNECTIONS} ? ${2 ** 31 + 1 - 2 * idsLeft} : 1;`;
  writeFileSync(file, `export const opened = { count: 0 };\n${parts.join(aged)}`);
  const { opened } = await import(pathToFileURL(file).href);
  return { client: join(packages, 'client', 'dist', 'index.js'), opened };
}
