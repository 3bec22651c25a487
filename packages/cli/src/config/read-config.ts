/** Reads the configuration file, and ends the command if the configuration is invalid. */
import { decodeText } from '@kvorum/server/internal/env/decode-text.js';
import { CommandError, wordsOf } from '../command-error.js';
import { readFileStart } from '../input.js';
import { loadSettings, type Settings, type SettingsCheck, type Sources } from './settings.js';
import { readVariable, type Variables } from './variables.js';

/** The largest configuration file, in bytes. */
export const CONFIG_FILE_BYTES_MAX = 1024 * 1024;

export interface ConfigRequest {
  /** Flags by option name. */
  readonly flags: Readonly<Record<string, unknown>>;
  readonly env: Variables;
  /** The `--config` flag. */
  readonly path: string | undefined;
  readonly defaults?: Sources['defaults'];
}

/** Reads and checks the configuration. Throws a usage error only if the file can't be read. */
export async function checkConfig({ flags, env, path, defaults }: ConfigRequest): Promise<SettingsCheck> {
  const filePath = path ?? readVariable(env, 'KVORUM_CONFIG');
  if (filePath === undefined) return loadSettings({ flags, env, defaults });
  const text = readText(filePath);
  // Most processes have no file, and start faster without the parser.
  const { parseYamlFile } = await import('./yaml-file.js');
  const content = parseYamlFile(filePath, text);
  return loadSettings({ flags, env, defaults, file: { path: filePath, content } });
}

/** The same, but throws an error that lists all problems. */
export async function requireConfig(
  request: ConfigRequest,
): Promise<{ settings: Settings; warnings: readonly string[] }> {
  const { settings, problems, warnings } = await checkConfig(request);
  if (settings === undefined) throw configError(problems);
  return { settings, warnings };
}

export function configError(problems: readonly string[]): CommandError {
  const [only, ...others] = problems;
  const message =
    only !== undefined && others.length === 0
      ? only
      : [`the configuration has ${problems.length} problems:`, ...problems].join('\n');
  return new CommandError('usage', message, { code: 'INVALID_CONFIG', fields: { problems } });
}

function readText(path: string): string {
  let bytes: Uint8Array;
  try {
    bytes = readFileStart(path, CONFIG_FILE_BYTES_MAX);
  } catch (error) {
    throw new CommandError('usage', `cannot read the configuration file ${path} (${wordsOf(error)})`, {
      code: 'INVALID_CONFIG',
      hint: 'Check the path in --config or KVORUM_CONFIG.',
      cause: error,
    });
  }
  if (bytes.length > CONFIG_FILE_BYTES_MAX)
    throw new CommandError('usage', `the configuration file ${path} is larger than ${CONFIG_FILE_BYTES_MAX} bytes`);
  const details = { code: 'INVALID_CONFIG' };
  return decodeText(
    bytes,
    (problem) => new CommandError('usage', `the configuration file ${path}: ${problem}`, details),
  );
}
