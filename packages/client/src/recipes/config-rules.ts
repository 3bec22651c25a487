/**
 * Decides which values live settings have, given the texts of their keys.
 *
 * `set` lists the fields that it leaves out in the key `NAME~removed`, so that a setting can hold a map. If a schema
 * refuses the value without these fields, all of them keep their defaults. A default of `null` allows anything. Inside
 * a value, any part may be `null`, and the items of a list may lack fields.
 */
import { invalidArgument } from '../base/errors.js';
import { exactJson, parseExactJson } from '../base/json-integers.js';
import { encodeJson } from '../base/json-value.js';
import {
  allowedBy,
  findMismatch,
  findShallowMismatch,
  isFields,
  isSame,
  removedFields,
  withBigints,
  withDefaults,
} from './config-shape.js';

/** A schema of zod, valibot or another library that implements version 1 of Standard Schema. */
export interface StandardSchema<Input = unknown, Output = Input> {
  readonly '~standard': {
    readonly version: 1;
    readonly validate: (value: unknown) => SchemaResult<Output> | Promise<SchemaResult<Output>>;
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}

type SchemaResult<Output> =
  { readonly value: Output; readonly issues?: undefined } | { readonly issues: readonly SchemaIssue[] };

interface SchemaIssue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

/** What the keys of one setting hold. */
export interface Stored {
  readonly text: string | undefined;
  /** The fields that `set` has removed, as JSON. These fields get no default. */
  readonly removed: string | undefined;
}

/** What is stored, by the name of the setting. An undefined or missing entry means that neither key exists. */
export type Texts = ReadonlyMap<string, Stored | undefined>;

/** Settings that are valid together. All maps are by name. */
export interface Settings {
  /** The texts that were accepted. */
  readonly texts: Texts;
  /** The parsed texts, completed by the defaults. */
  readonly inputs: ReadonlyMap<string, unknown>;
  /** The inputs, as the schema returns them. */
  readonly values: ReadonlyMap<string, unknown>;
}

export interface Decision {
  readonly settings: Settings;
  /** For each setting that keeps its earlier value, what is wrong with its text. */
  readonly refused: ReadonlyMap<string, string>;
}

/** `name` is the setting that is wrong, if that is known. */
interface Problem {
  readonly name: string | undefined;
  readonly message: string;
}

/** How much of a value a message shows. */
const SHOWN_LENGTH_MAX = 200;

export class ConfigRules {
  readonly #prefix: string;
  readonly #defaults: ReadonlyMap<string, unknown>;
  readonly #schema: StandardSchema | undefined;
  readonly #isShallow: boolean;
  readonly #strictJson: boolean;

  /** Throws INVALID_ARGUMENT. */
  constructor(
    prefix: string,
    defaults: object,
    schema: StandardSchema | undefined,
    isShallow: boolean,
    strictJson: boolean,
  ) {
    if (typeof defaults !== 'object' || defaults === null) {
      throw invalidArgument('defaults', 'defaults must be an object with the default value of each setting');
    }
    if (schema !== undefined && typeof schema?.['~standard']?.validate !== 'function') {
      throw invalidArgument('schema', 'schema must be one Standard Schema for all settings, such as z.object({ … })');
    }
    this.#prefix = prefix;
    this.#defaults = new Map(Object.entries(defaults));
    this.#schema = schema;
    this.#isShallow = isShallow;
    this.#strictJson = strictJson;
  }

  /** The settings while no key exists. Rejects with INVALID_ARGUMENT if the defaults do not fit the schema. */
  async initial(): Promise<Settings> {
    const settings = await this.#apply({ texts: new Map(), inputs: this.#defaults, values: new Map() }, new Map());
    if (Array.isArray(settings)) {
      throw invalidArgument('defaults', `the defaults do not fit the schema: ${firstOf(settings)}`);
    }
    const unknown = [...settings.values.keys()].find((name) => !this.#defaults.has(name));
    if (unknown === undefined) return settings;
    throw invalidArgument('defaults', `the schema has the setting ${unknown}; add it to the defaults`);
  }

  /** The text to store for a value. Throws INVALID_ARGUMENT. */
  textOf(name: string, value: unknown): string {
    if (!this.#defaults.has(name)) {
      const allowed = [...this.#defaults.keys()].join(', ');
      throw invalidArgument('name', `unknown setting ${String(name)}; allowed: ${allowed}`);
    }
    if (typeof this.#defaults.get(name) !== 'string') return encodeJson(value, this.#strictJson);
    const hasText = !/^(undefined|null|NaN|\[object .*)$/.test(String(value));
    if (typeof value === 'string' || (hasText && this.#schema === undefined)) return String(value);
    throw invalidArgument('value', `${this.#prefix}${name} is ${show(value)}; allowed: a string, like its default`);
  }

  /** What `set` stores for a text, in place of `earlier`. */
  toStore(name: string, text: string, earlier: Stored | undefined): Stored {
    const preset = this.#defaults.get(name);
    const removed = isFields(preset) ? removedFields(parse(text), preset, parse(earlier?.removed)) : undefined;
    return { text, removed: removed && JSON.stringify(removed) };
  }

  /**
   * Takes as many of the stored texts as are valid together. A schema may relate settings to each other, so a text that
   * was refused before is tried again.
   */
  async decide(before: Settings, stored: Texts): Promise<Decision> {
    const changes = new Map([...stored].filter(([name, text]) => !isSame(text, before.texts.get(name))));
    const suspects: string[] = [];
    let settings = before;
    while (changes.size > 0) {
      const result = await this.#apply(before, changes);
      if (!Array.isArray(result)) {
        settings = result;
        break;
      }
      const named = result.flatMap(({ name }) => (name !== undefined && changes.has(name) ? [name] : []));
      for (const name of named.length > 0 ? named : [...changes.keys()].slice(-1)) {
        if (changes.delete(name)) suspects.push(name);
      }
    }
    // A problem between two settings may have been blamed on the wrong setting.
    const refused = new Map<string, string>();
    for (const name of suspects) {
      const own = stored.get(name);
      let result = await this.#apply(settings, new Map([[name, own]]));
      // Fields that the schema requires cannot be removed, so they get their defaults.
      if (Array.isArray(result) && own?.removed !== undefined) {
        result = await this.#apply(settings, new Map([[name, { ...own, removed: undefined }]]));
      }
      if (Array.isArray(result)) refused.set(name, this.#explain(name, result));
      else settings = result;
    }
    return { settings, refused };
  }

  /** The settings with all of the changes, or why they are not valid. */
  async #apply(before: Settings, changes: Texts): Promise<Settings | Problem[]> {
    const inputs = new Map(before.inputs);
    const problems: Problem[] = [];
    for (const [name, stored] of changes) {
      const preset = this.#defaults.get(name);
      const input = stored === undefined ? preset : this.#read(stored, preset);
      if (input !== NOT_JSON) inputs.set(name, input);
      else problems.push(this.#wrongType(name, '', stored?.text, allowedBy([preset])));
    }
    if (problems.length > 0) return problems;
    const outputs = await this.#validate(inputs);
    if (Array.isArray(outputs)) return outputs;
    // The defaults describe the settings that no schema has checked.
    for (const [name, stored] of changes) {
      if (outputs.has(name)) continue;
      const [input, preset] = [inputs.get(name), this.#defaults.get(name)];
      const mismatch = this.#isShallow ? findShallowMismatch(input, preset) : findMismatch(input, [preset]);
      if (mismatch === undefined) continue;
      const { path, found, allowed } = mismatch;
      problems.push(this.#wrongType(name, path, path === '' ? stored?.text : found, allowed));
    }
    if (problems.length > 0) return problems;
    return { texts: new Map([...before.texts, ...changes]), inputs, values: new Map([...inputs, ...outputs]) };
  }

  /** Reads a stored value: as text if the default is text, and otherwise as JSON, completed by the default. */
  #read({ text, removed }: Stored, preset: unknown): unknown {
    if (text === undefined) return preset;
    if (typeof preset === 'string') return text;
    const value = withBigints(parse(text, this.#strictJson), [preset]);
    return this.#isShallow ? value : withDefaults(value, preset, parse(removed));
  }

  /** The settings that the schema returns; none without a schema. */
  async #validate(inputs: Settings['inputs']): Promise<Settings['values'] | Problem[]> {
    if (this.#schema === undefined) return new Map();
    try {
      const result = await this.#schema['~standard'].validate(Object.fromEntries(inputs));
      if (result.issues !== undefined) return result.issues.map((issue) => this.#problemOf(issue));
      if (isFields(result.value)) return new Map(Object.entries(result.value));
      return [{ name: undefined, message: `the schema returned ${show(result.value)} instead of an object` }];
    } catch (error) {
      return [{ name: undefined, message: `the schema threw ${String(error)}` }];
    }
  }

  #problemOf({ message, path = [] }: SchemaIssue): Problem {
    const keys = Array.from(path, (part) => String(typeof part === 'object' ? part.key : part));
    return { name: keys[0], message: keys.length === 0 ? message : `${this.#prefix}${keys.join('.')}: ${message}` };
  }

  #wrongType(name: string, path: string, found: unknown, allowed: string): Problem {
    return { name, message: `${this.#prefix}${name}${path} is ${show(found)}; allowed: ${allowed}` };
  }

  #explain(name: string, problems: readonly Problem[]): string {
    const own = problems.filter((problem) => problem.name === name);
    return own.length > 0 ? firstOf(own) : `the change of ${this.#prefix}${name} is not valid: ${firstOf(problems)}`;
  }
}

/** A value for a message, cut to a readable length. */
export function show(value: unknown): string {
  try {
    const text = exactJson(value) ?? String(value);
    return text.length > SHOWN_LENGTH_MAX ? `${text.slice(0, SHOWN_LENGTH_MAX)}…` : text;
  } catch {
    // A schema can return what JSON has no form for, such as a cycle.
    return `a value of type ${typeof value}`;
  }
}

const NOT_JSON = Symbol('not JSON');

function parse(text = 'null', isExact = false): unknown {
  try {
    return isExact ? parseExactJson(text) : JSON.parse(text);
  } catch {
    return NOT_JSON;
  }
}

function firstOf([first, ...others]: readonly Problem[]): string {
  const message = first?.message ?? 'the schema gave no reason';
  return others.length === 0 ? message : `${message} (and ${others.length} more)`;
}
