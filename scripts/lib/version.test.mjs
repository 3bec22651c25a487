import assert from 'node:assert/strict';
import { test } from 'node:test';
import { check } from '../check/version.mjs';
import { version, withVersion } from './version.mjs';

/** `#` stands for a copy. */
const FILES = {
  'package.json': '"name": "kvorum",\n  "version": "#",\n"kvorum": "lib/bin.js", "other": "0.0.1"',
  'package-lock.json': '"name": "@kvorum/cli",\n "version": "#", "@kvorum/grpc": "#", "a": {\n "version": "0.0.1"',
  'packages/cli/package.json': '"@kvorum/client": "#"',
  'packages/server/src/node/version.ts': "export const version = '#';",
  'deploy/helm/kvorum/Chart.yaml': 'version: #\nappVersion: "#"\nkubeVersion: "1.27.0"',
  'deploy/kubernetes/repair.yaml': 'image: kvorum:#\njoin: kvorum-0.kvorum:7946',
  Dockerfile: 'kvorum:# org.opencontainers.image.version="#" 127.0.0.1',
  'README.md': 'npm install kvorum-#.tgz',
  'docs/upgrading.md': 'from kvorum:0.0.1',
  'CHANGELOG.md': 'kvorum-0.0.1.tgz',
};

test('a new version replaces each copy, and no other number', () => {
  for (const [path, text] of Object.entries(FILES))
    assert.equal(withVersion({ path, text: text.replaceAll('#', '0.0.1') }, '1.20.3'), text.replaceAll('#', '1.20.3'));
});

test('the check names the line of a copy that differs', () => {
  const findings = check([{ path: 'compose.yaml', text: `image: kvorum:${version}\nimage: kvorum:0.0.1\n` }]);
  assert.deepEqual(
    findings.map(({ line }) => line),
    [2],
  );
});
