/** Describes all settings for flags, help and docs. */
import type { OptionRow } from '@kvorum/server/options/option-row.js';
import { envOf, flagOf, optionTable } from '@kvorum/server/options/option-table.js';
import { processTable } from './process-options.js';

const settingTable = { ...optionTable, ...processTable };

export type SettingName = keyof typeof settingTable;

/** All settings in the order of the docs. */
export const settingNames: readonly SettingName[] = Object.keys(settingTable).filter(isSettingName);

export function isSettingName(name: string): name is SettingName {
  return Object.hasOwn(settingTable, name);
}

export interface SettingRow {
  readonly name: SettingName;
  readonly group: string;
  /** Undefined for secrets, because other users can see command lines. */
  readonly flag: string | undefined;
  readonly variable: string;
  readonly kind: string;
  readonly placeholder: string;
  readonly allowed: string;
  readonly defaultWords: string;
  readonly description: string;
}

export function describeSetting(name: SettingName): SettingRow {
  const row: OptionRow<unknown> = settingTable[name];
  const { group, kind, description, defaultWords = kind.show(row.default) } = row;
  const { placeholder, allowed } = kind;
  const flag = kind.isSecret === true ? undefined : flagOf(name);
  return { name, group, flag, variable: envOf(name), kind: kind.name, placeholder, allowed, defaultWords, description };
}

export const settingRows: readonly SettingRow[] = settingNames.map(describeSetting);
