// Committed files must not depend on a machine or registry: no absolute paths of home or build folders, no hosts of
// registries. Nor may they have the markers of a merge conflict. The patterns are split so that this file passes its
// own rule.

const PATTERNS = [
  { what: 'absolute path of a machine', pattern: new RegExp(`(?<![\\w.~-])/(?:work|root|tmp/${'wt'})/`) },
  { what: 'absolute path of a machine', pattern: /(?<![\w.~-])\/(?:home|Users)\/(?!node\/|kvorum\/)\w+\// },
  {
    what: 'registry host',
    // Not the fields of kvorum's own registry.
    pattern: new RegExp(
      `\\bregistry\\.(?!(?:placement|nodes|removed)\\.)${'[a-z0-9-]+'}\\.[a-z]|\\b(?:npm${'js'}|yarn${'pkg'})\\.(?:org|com)`,
      'i',
    ),
  },
  { what: 'registry host', pattern: /\/\/[\w.:-]+\/(?:artifactory|nexus|verdaccio|npm-proxy)\//i },
  { what: 'marker of a merge conflict', pattern: /^(?:<{7}|>{7}) / },
];
const BINARY = /\.(png|jpe?g|gif|ico|woff2?|bin|mdb|tgz|gz)$/;

export const title = 'neutral text';

/** Findings over `{ path, text }` files. */
export function check(files) {
  return files
    .filter((file) => !BINARY.test(file.path))
    .flatMap((file) =>
      file.text.split('\n').flatMap((text, index) =>
        PATTERNS.filter(({ pattern }) => pattern.test(text)).map(({ what }) => ({
          path: file.path,
          line: index + 1,
          message: `${what}: ${text.trim().slice(0, 100)}`,
        })),
      ),
    );
}
