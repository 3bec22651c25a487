import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parse } from 'yaml';
import { publishCommands, releaseProblems, valuesWithImage } from './release.mjs';
import { root } from './root.mjs';

const env = {
  RELEASE_TAG: 'v1.2.3',
  SOURCE_URL: 'https://example.org/a/b',
  NPM_REGISTRY: 'https://example.org/npm',
  IMAGE_REPOSITORY: 'example.org:5000/a/kvorum',
  CHART_REPOSITORY: 'example.org/charts',
};
const release = { version: '1.2.3', env, changelog: '# Changelog\n\n## 1.2.3 (2030-01-01)\n\n## 1.2.2\n' };
const read = (path) => readFileSync(join(root, path), 'utf8');

test('a release needs each variable, its own tag, and its section of the changelog', () => {
  assert.deepEqual(releaseProblems(release), []);
  for (const name of Object.keys(env)) {
    for (const value of [undefined, '/kvorum', 'example.org/', 'v1.2.4']) {
      const problems = releaseProblems({ ...release, env: { ...env, [name]: value } });
      assert.match(problems.join('\n'), new RegExp(`^${name} is .*$`));
    }
  }
  for (const changelog of ['', '## 1.2.30', '## 1.2.3 (unreleased)', '## Next\n## 1.2.3'])
    assert.match(releaseProblems({ ...release, changelog }).join(), /^the first section/);
});

test('the image is published before its chart, and the package last', () => {
  assert.deepEqual(
    publishCommands({ ...release, packageFile: 'p.tgz', chartFile: 'c.tgz' }).map((words) => words.join(' ')),
    [
      'docker buildx build --platform=linux/amd64,linux/arm64 --tag=example.org:5000/a/kvorum:1.2.3 --label=org.opencontainers.image.source=https://example.org/a/b --push .',
      'helm push c.tgz oci://example.org/charts',
      'npm publish p.tgz --provenance --access=public --registry=https://example.org/npm',
    ],
  );
});

test('the published chart uses the published image', () => {
  const values = valuesWithImage(read('deploy/helm/kvorum/values.yaml'), env.IMAGE_REPOSITORY);
  assert.equal(parse(values).image.repository, env.IMAGE_REPOSITORY);
});

test('the workflow sets each variable', () => {
  assert.deepEqual(Object.keys(parse(read('.github/workflows/release.yml')).env), Object.keys(env));
});
