// Checks the repository's own rules. Prints one line per finding, `path:line rule: message`, and exits with 1 if there
// are any.
import { root } from '../lib/root.mjs';
import { listFiles, readFiles } from '../lib/source.mjs';
import * as bannedCalls from './banned-calls.mjs';
import * as barrels from './barrels.mjs';
import * as constants from './constants.mjs';
import * as exactNumbers from './exact-numbers.mjs';
import * as fileSize from './file-size.mjs';
import * as importCycles from './import-cycles.mjs';
import * as importLevels from './import-levels.mjs';
import * as lockfile from './lockfile.mjs';
import * as neutralText from './neutral-text.mjs';
import * as privateMembers from './private-members.mjs';
import * as testDirectories from './test-directories.mjs';
import * as testedCodes from './tested-codes.mjs';
import * as version from './version.mjs';

const RULES = [
  importLevels,
  importCycles,
  fileSize,
  bannedCalls,
  exactNumbers,
  barrels,
  neutralText,
  privateMembers,
  constants,
  testDirectories,
  testedCodes,
  lockfile,
  version,
];

const files = readFiles(root, listFiles(root));
const findings = RULES.flatMap((rule) => rule.check(files).map((finding) => ({ ...finding, rule: rule.title })));
for (const { path, line, rule, message } of findings) console.log(`${path}:${line} ${rule}: ${message}`);
console.log(`${RULES.length} rules over ${files.length} files, ${findings.length} findings`);
process.exitCode = findings.length === 0 ? 0 : 1;
