/** A real node, its clients, and gRPC calls with any bytes. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { connect as connectHttp2 } from 'node:http2';
import { connect, type Kv } from '@kvorum/client';
import { errorFromGrpc } from '@kvorum/protocol';
import { type KvorumNode, startNode } from '../../embedded/node.js';

export const MIB = 1024 * 1024;
export const times = <T>(count: number, make: (at: number) => T): T[] =>
  Array.from({ length: count }, (_, at) => make(at));

export async function start(t: TestContext): Promise<KvorumNode> {
  const node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0', peerAddress: '127.0.0.1:0' });
  t.after(() => node.close());
  // Waits until the node knows transactions.
  await node.txn().commit();
  return node;
}

export async function clientsOf(t: TestContext, node: KvorumNode): Promise<readonly Kv[]> {
  const client = await connect(node.clientAddress ?? assert.fail());
  t.after(() => client.close());
  return [client, node];
}

/** Sends any bytes as a message. Rejects with the error of the status. */
export async function call(node: KvorumNode, path: string, message: Uint8Array, isGzip = false): Promise<Uint8Array> {
  const session = connectHttp2(`http://${node.clientAddress}`, { maxSessionMemory: 100 });
  try {
    const encoding = isGzip ? { 'grpc-encoding': 'gzip' } : {};
    const stream = session.request({
      ':method': 'POST',
      ':path': path,
      'content-type': 'application/grpc',
      ...encoding,
    });
    const status = new Promise<Record<string, unknown>>((resolve, reject) => {
      stream.on('response', (headers) => 'grpc-status' in headers && resolve(headers));
      stream.on('trailers', resolve).on('error', reject);
    });
    const prefix = Buffer.of(Number(isGzip), 0, 0, 0, 0);
    prefix.writeUInt32BE(message.length, 1);
    const chunks: Buffer[] = [];
    stream.on('data', (chunk: Buffer) => chunks.push(chunk)).end(Buffer.concat([prefix, message]));
    const { 'grpc-status': code, 'grpc-message': text, 'grpc-status-details-bin': details } = await status;
    if (code !== '0') throw errorFromGrpc(Number(code), String(text), Buffer.from(String(details), 'base64'));
    if (!stream.readableEnded) await new Promise((resolve) => stream.on('end', resolve));
    return Buffer.concat(chunks).subarray(prefix.length);
  } finally {
    session.destroy();
  }
}
