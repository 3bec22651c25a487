# Each week, one pull request for all small updates, and one for each major one. If `npm run check` then finds a gap in
# the lockfile, run `npm run lockfile`. The Go modules in test/oracles are left out: tests compare with those versions.
# So is the Dockerfile: its tag follows the fixes of one major version of Node.js, which the tests also name.
version: 2
updates:
  - package-ecosystem: npm
    directories: [/, /scripts/reference]
    schedule:
      interval: weekly
    groups:
      small:
        update-types: [minor, patch]
    ignore:
      # Its next major version describes a newer Node.js than kvorum needs.
      - dependency-name: "@types/node"
        update-types: ["version-update:semver-major"]
      # Applications share their copy of it, so its range stays wide.
      - dependency-name: "@opentelemetry/api"
  - package-ecosystem: gomod
    directory: /examples/go
    schedule:
      interval: weekly
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: weekly
