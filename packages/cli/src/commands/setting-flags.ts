/** Creates flags from the table of settings. */
import { type Command, Option } from 'commander';
import { describeSetting, settingRows, type SettingName } from '../config/setting-rows.js';

/** Other commas stay, so that the option can refuse them, or take them as part of a prefix. */
const BETWEEN_ITEMS = /(?<=[^,\s])\s*,\s*(?=[^,\s])/;

/**
 * Adds a flag for each setting.
 * @param defaults the command's own defaults, if they differ from the node's
 */
export function addSettingFlags(
  command: Command,
  names: readonly SettingName[],
  defaults: Readonly<Partial<Record<SettingName, string>>> = {},
): void {
  for (const name of names) {
    const { flag, variable, kind, placeholder, defaultWords, description } = describeSetting(name);
    if (flag === undefined) continue;
    const isRepeatable = kind === 'peers' || kind === 'list';
    const text = withFlags(
      `${description} (${isRepeatable ? 'repeatable; ' : ''}default: ${defaults[name] ?? defaultWords}; ${variable})`,
    );
    const argument = kind === 'boolean' ? `[${placeholder}]` : `<${placeholder}>`;
    const option = new Option(`${flag} ${argument}`, text);
    if (isRepeatable)
      option.argParser((given: string, before: string[] | undefined) => [
        ...(before ?? []),
        ...given.split(BETWEEN_ITEMS),
      ]);
    command.addOption(option);
  }
}

/**
 * Descriptions name other options as the configuration file does, but the help lists flags. A name of one word, such as
 * `join`, is also plain English, so it counts only after "the option".
 */
function withFlags(text: string): string {
  return text.replaceAll(/the option (\w+)|\b[a-z]+[A-Z]\w*/g, (whole, word: string | undefined) => {
    const row = settingRows.find(({ name }) => name === (word ?? whole));
    return row === undefined ? whole : (row.flag ?? row.variable);
  });
}
