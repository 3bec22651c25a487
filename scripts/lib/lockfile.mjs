// Finds and fills gaps in package-lock.json. It uses no network and never changes existing entries.
//
// A package with native code (biome, oxlint, typescript, lmdb …) has one optional dependency per platform. If npm can't
// read the metadata of such a platform package, it silently leaves it out of the lockfile. npm 10 installs without it,
// but `npm ci` of npm 11 fails with "EUSAGE … Missing: <name>@ from lock file".
//
// For this check npm only needs `version` (within the requested range) and `optional`. `os`, `cpu` and `libc` decide
// whether npm downloads the package, so they must be right: without them every machine would download the packages of
// all platforms. `integrity` can only come from the registry. If it is missing, npm verifies the download with the
// registry's metadata; `npm install` on a machine that can reach the package adds it. `resolved` is left out on purpose
// (.npmrc: omit-lockfile-registry-resolved), so that the lockfile works with any registry.

const OS = new Set([
  'aix',
  'android',
  'darwin',
  'freebsd',
  'linux',
  'netbsd',
  'openbsd',
  'openharmony',
  'sunos',
  'win32',
]);
const CPU = new Set(['arm', 'arm64', 'ia32', 'loong64', 'mips64el', 'ppc64', 'riscv64', 's390x', 'x64']);
const LIBC = new Map([
  ['gnu', 'glibc'],
  ['gnueabihf', 'glibc'],
  ['musl', 'musl'],
  ['musleabihf', 'musl'],
]);
const EXACT = /^\d+\.\d+\.\d+(-[0-9A-Za-z.-]+)?$/;

/**
 * The platform of a package, according to its name: `@x/binding-linux-arm64-musl` → linux, arm64, musl. Returns only
 * the fields that the name has.
 */
export function platformOf(name) {
  const words = name.slice(name.lastIndexOf('/') + 1).split('-');
  const os = words.findLast((word) => OS.has(word));
  const cpu = words.findLast((word) => CPU.has(word));
  const libc = os === 'linux' ? LIBC.get(words.findLast((word) => LIBC.has(word)) ?? '') : undefined;
  return {
    ...(cpu === undefined ? {} : { cpu: [cpu] }),
    ...(libc === undefined ? {} : { libc: [libc] }),
    ...(os === undefined ? {} : { os: [os] }),
  };
}

/** The lockfile key of `name`, as Node would find it from the package at `from`; undefined if it is missing. */
function resolve(packages, from, name) {
  for (let folder = from; ;) {
    const key = folder === '' ? `node_modules/${name}` : `${folder}/node_modules/${name}`;
    if (key in packages) return key;
    if (folder === '') return undefined;
    const cut = folder.lastIndexOf('/node_modules/');
    folder = cut === -1 ? '' : folder.slice(0, cut);
  }
}

/**
 * All dependencies of locked packages that have no entry.
 * @returns {{ from: string, name: string, range: string, optional: boolean, dev: boolean }[]}
 */
export function missingEntries(lock) {
  const missing = new Map();
  for (const [from, entry] of Object.entries(lock.packages)) {
    if (entry.link === true) continue;
    for (const field of ['dependencies', 'optionalDependencies']) {
      for (const [name, range] of Object.entries(entry[field] ?? {})) {
        if (resolve(lock.packages, from, name) !== undefined) continue;
        const dev = entry.dev === true && (missing.get(name)?.dev ?? true);
        missing.set(name, { from, name, range, optional: field === 'optionalDependencies', dev });
      }
    }
  }
  return [...missing.values()];
}

/** Entries with the address of a registry. */
export function resolvedEntries(lock) {
  return Object.entries(lock.packages)
    .filter(([, entry]) => entry.link !== true && /^https?:/.test(entry.resolved ?? ''))
    .map(([key]) => key);
}

/**
 * A copy of the lockfile with the missing optional entries and without addresses, with keys in npm's order.
 * @throws Error if a missing entry can't be derived, because it is required or has a range instead of a version
 */
export function completed(lock) {
  const packages = { ...lock.packages };
  const added = [];
  for (const { from, name, range, optional, dev } of missingEntries(lock)) {
    if (!optional)
      throw new Error(
        `${name} (required by ${from || 'the workspace'}) is missing in package-lock.json: run "npm install" first`,
      );
    if (!EXACT.test(range))
      throw new Error(`${name} (optional, of ${from}) has the range "${range}": only an exact version can be added`);
    const { cpu, ...rest } = platformOf(name);
    packages[`node_modules/${name}`] = {
      version: range,
      ...(cpu === undefined ? {} : { cpu }),
      ...(dev ? { dev: true } : {}),
      optional: true,
      ...rest,
    };
    added.push(`${name}@${range}`);
  }
  for (const key of resolvedEntries({ packages })) {
    const { resolved: _resolved, ...entry } = packages[key];
    packages[key] = entry;
  }
  const byKey = ([a], [b]) => a.localeCompare(b, 'en');
  return { lock: { ...lock, packages: Object.fromEntries(Object.entries(packages).sort(byKey)) }, added };
}
