/** Uses h2load of nghttp2 as an independent client. */
import { execFile, spawnSync } from 'node:child_process';
import { promisify } from 'node:util';

/** Why h2load can't be used; undefined if it can. */
export function h2loadProblem() {
  return spawnSync('h2load', ['--version']).status === 0
    ? undefined
    : 'h2load is not installed (Debian package nghttp2-client)';
}

/** Makes `requests` calls of `path` with the message in `file`: `{ rate, failed }`. */
export async function h2load({ url, file, requests, connections, streams }) {
  // If a client also offers HTTP/1.1, nodes choose that, and gRPC doesn't work.
  const protocols = url.startsWith('https:') ? ['--npn-list=h2'] : [];
  const headers = ['-H', 'content-type: application/grpc', '-H', 'te: trailers'];
  const load = ['-n', String(requests), '-c', String(connections), '-m', String(streams), '-t', '1', '-d', file];
  const { stdout } = await promisify(execFile)('h2load', [...load, ...protocols, ...headers, url], {
    maxBuffer: 2 ** 24,
  });
  const [, rate] = /^finished in .*?, ([\d.]+) req\/s/m.exec(stdout) ?? [];
  const [, succeeded] = /(\d+) succeeded/.exec(stdout) ?? [];
  return { rate: Number(rate), failed: requests - Number(succeeded) };
}
