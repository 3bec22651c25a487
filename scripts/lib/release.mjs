// What a release needs, and the commands that publish it. Pure.

const URL_FORM = /^https:\/\/\S+$/;
const REPOSITORY_FORM = /^[\w.:-]+(\/[a-z\d._-]+)+$/;
/** None has a default, so that nothing is published to a place that nobody chose. */
const VARIABLES = {
  SOURCE_URL: { form: URL_FORM, example: 'https://example.org/team/kvorum' },
  NPM_REGISTRY: { form: URL_FORM, example: 'https://packages.example.org' },
  IMAGE_REPOSITORY: { form: REPOSITORY_FORM, example: 'images.example.org/team/kvorum' },
  CHART_REPOSITORY: { form: REPOSITORY_FORM, example: 'images.example.org/team/charts' },
};

/** A line for each reason not to release. */
export function releaseProblems({ version, env, changelog }) {
  const problems = Object.entries(VARIABLES)
    .filter(([name, { form }]) => !form.test(env[name] ?? ''))
    .map(([name, { example }]) => `${name} is "${env[name] ?? ''}": set it to a value like ${example}`);
  if (env.RELEASE_TAG !== `v${version}`)
    problems.push(`RELEASE_TAG is "${env.RELEASE_TAG ?? ''}": use v${version}, or run npm run set-version`);
  const heading = /^## (.*)/m.exec(changelog)?.[1] ?? '';
  if (heading.split(' ')[0] !== version || /unreleased/i.test(heading))
    problems.push(`the first section of CHANGELOG.md is "${heading}": name it "${version}"`);
  return problems;
}

/** The package is last, because npm takes a version only once: a release that fails before can be repeated. */
export function publishCommands({ version, env, packageFile, chartFile }) {
  const image = [
    `--tag=${env.IMAGE_REPOSITORY}:${version}`,
    `--label=org.opencontainers.image.source=${env.SOURCE_URL}`,
  ];
  return [
    ['docker', 'buildx', 'build', '--platform=linux/amd64,linux/arm64', ...image, '--push', '.'],
    ['helm', 'push', chartFile, `oci://${env.CHART_REPOSITORY}`],
    ['npm', 'publish', packageFile, '--provenance', '--access=public', `--registry=${env.NPM_REGISTRY}`],
  ];
}

/** The chart's values.yaml, with the published image as its default. */
export function valuesWithImage(values, repository) {
  const local = /(?<=^ {2}repository: )kvorum$/m;
  if (!local.test(values)) throw new Error('values.yaml has no line "repository: kvorum"');
  return values.replace(local, repository);
}
