/** A node, a folder and a key for encrypted backups. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { startNode } from '@kvorum/server/internal/embedded/index.js';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { run } from './run.js';

/** Made for these tests. */
export const IDENTITY = 'AGE-SECRET-KEY-1E9W2JSF40796N57CZ8YFVK84Y2ZCN8S00GYCCM60VNEKAJ4QLG3QGUZ6K6';
export const RECIPIENT = 'age1ryuynpxf7nna3aeqmndknjqzujwxvqlrktq6llk9k869me9kagls8nhmjl';
export const OTHER_IDENTITY = 'AGE-SECRET-KEY-1AG5QC5C5928JECV8VM8JH609KFXK3RHELYNKQL2T83GV34DSNJ8Q2VN3GN';
export const KEY_FILE = `# created: 2027-01-31T02:00:00Z\n# public key: ${RECIPIENT}\n${IDENTITY}\n`;

/** `@name` is a file in a new folder, which the output does not show. */
export async function setUp(t: TestContext) {
  const folder = await temporaryDirectory();
  const node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  t.after(() => node.close());
  const env: Record<string, string> = { KVORUM_ENDPOINTS: node.clientAddress ?? '' };
  const path = (name: string) => join(folder, name);
  const kvorum = async (line: string) => {
    const words = line.split(' ').map((word) => (word.startsWith('@') ? path(word.slice(1)) : word));
    const { code, out, err } = await run(words, { env });
    return `${code} ${out}${err}`.replaceAll(`${folder}/`, '');
  };
  await writeFile(path('key'), KEY_FILE);
  return { folder, node, env, path, kvorum };
}
