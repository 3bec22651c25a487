/** Live configuration: settings that all programs of a cluster share. */
import { removedFieldsKey } from '@kvorum/protocol/internal/recipe-keys.js';
import { toText } from '../base/bytes.js';
import { checkOptions, shownOption } from '../base/call-options-check.js';
import type { Scheduled } from '../base/deps.js';
import { ClientError, invalidArgument, isDenial } from '../base/errors.js';
import { traceMethods } from '../base/spans.js';
import { ConfigRules, type Settings, show, type StandardSchema, type Stored, type Texts } from './config-rules.js';
import { isSame } from './config-shape.js';
import { frozenCopy, refuseFrozenCopy } from './config-values.js';
import { type LiveKeys, liveKeys } from './live-keys.js';
import type { RecipeDeps } from './recipe.js';
import { checkConfigPrefix } from './stored-name.js';

/** A setting that changed. */
export type ConfigChange<Values> = {
  [Name in keyof Values]-?: { readonly name: Name; readonly value: Values[Name]; readonly old: Values[Name] };
}[keyof Values];

/** Options of `config`. */
export interface ConfigOptions {
  /**
   * Called when a key has an invalid value, or when the keyspace was dropped or no longer allows the prefix. The
   * settings concerned then keep their old values. Default: `console.warn`.
   */
  readonly onInvalid?: ((message: string) => void) | undefined;
  /**
   * What `config` does if a stored value is invalid when it starts. It rejects with INVALID_ARGUMENT, unless this is
   * `'default'`: the setting then has its default, and `onInvalid` is called. Default `'reject'`.
   */
  readonly ifInvalid?: 'reject' | 'default' | undefined;
  /**
   * Takes each value as it is stored: missing fields get no default, and only the type of the whole value is checked.
   * Default false.
   */
  readonly shallow?: boolean | undefined;
}

/** Options of `config` with a Standard Schema. */
export interface SchemaConfigOptions<Input, Values> extends ConfigOptions {
  /**
   * One schema for the object of all settings. The schema gets the settings with missing fields filled in, checks their
   * types instead of the defaults, and may be asynchronous. `values` has what the schema returns.
   */
  readonly schema: StandardSchema<Input, Values>;
}

/**
 * A default for each setting of a schema, also for the optional settings. The index keeps TypeScript from inferring
 * `Input` from the defaults; its built-in type for that would need version 5.4.
 */
export type ConfigDefaults<Input> = [{ readonly [Name in keyof Required<Input>]: Input[Name] }][Input extends unknown
  ? 0
  : never];

const optionNames: ReadonlySet<string> = new Set(['ifInvalid', 'onInvalid', 'schema', 'shallow']);
/** The delay before restarting the watch after an error. */
const AGAIN_MS = 1_000;
/** The delay after a denial. Only an operator can end a denial, but the settings must not stay old for ever. */
const DENIED_AGAIN_MS = 30_000;
/** Errors that last until somebody creates the keyspace, or changes the program. */
const lastingCodes: ReadonlySet<string> = new Set(['KEYSPACE_NOT_FOUND', 'CROSS_SLOT']);

type Position = Pick<LiveKeys, 'revision' | 'history'>;
type Refusal = readonly [name: string, problem: string];

interface ConfigParts {
  readonly deps: RecipeDeps;
  readonly prefix: string;
  readonly rules: ConfigRules;
  /** The settings while no key exists. */
  readonly initial: Settings;
  readonly onInvalid: (message: string) => void;
}

/** Live settings. `Input` is what `set` takes; it differs from `Values` if a schema converts the settings. */
export class Config<Values extends object, Input extends object = Values> {
  /** The current settings. This object is updated in place. The plain objects and arrays in it are frozen. */
  readonly values: Readonly<Values>;
  readonly #deps: RecipeDeps;
  readonly #prefix: string;
  readonly #rules: ConfigRules;
  readonly #initial: Settings;
  readonly #onInvalid: (message: string) => void;
  readonly #listeners = new Set<(change: ConfigChange<Values>) => void>();
  readonly #closed = new AbortController();
  /** What the keys hold, valid or not. */
  #stored: Texts = new Map();
  /** What `values` shows. */
  #settings: Settings;
  /** `set` calls are checked one after the other, so that they are sent in order. This promise never rejects. */
  #lastCheck: Promise<unknown> = Promise.resolve();
  /** `set` calls that are waiting for the watch to reach their revision. */
  #waiting: (Position & { readonly resolve: () => void })[] = [];
  /** How far `values` has come. */
  #position: Position | undefined = undefined;
  #pause: Scheduled | undefined = undefined;
  /** The lasting error that was last reported, until the settings are read again. */
  #reportedCode: string | undefined = undefined;

  /** Use {@link openConfig}. */
  constructor({ deps, prefix, rules, initial, onInvalid }: ConfigParts) {
    this.#deps = deps;
    this.#prefix = prefix;
    this.#rules = rules;
    this.#initial = initial;
    this.#settings = initial;
    this.values = Object.fromEntries([...initial.values].map(([name, value]) => [name, frozenCopy(value)])) as Values;
    this.#onInvalid = onInvalid;
  }

  static {
    traceMethods(Config.prototype, 'config.', (config) => config.#deps, ['set']);
  }

  /** Calls `listener` after each change. Returns a function that removes the listener. */
  onChange(listener: (change: ConfigChange<Values>) => void): () => void {
    this.#listeners.add(listener);
    return () => {
      this.#listeners.delete(listener);
    };
  }

  /**
   * Changes a setting for all programs. Resolves once `values` has the new value. Rejects with INVALID_ARGUMENT, and
   * writes nothing, if the value is not valid. Fields of the default that the value lacks stay removed.
   */
  set<Name extends keyof Input & string>(name: Name, value: Input[Name]): Promise<void> {
    return this.#deps.closer.write(() => this.#set(name, value));
  }

  async #set(name: string, value: unknown): Promise<void> {
    refuseFrozenCopy(name, value);
    const text = this.#rules.textOf(name, value);
    const checked = this.#lastCheck.then(async () => {
      await checkConfigPrefix(this.#deps, this.#prefix, {});
      const wanted = this.#rules.toStore(name, text, this.#stored.get(name));
      return this.#rules.decide(this.#settings, new Map(this.#stored).set(name, wanted));
    });
    this.#lastCheck = checked.catch(() => undefined);
    const { settings, refused } = await checked;
    const problem = refused.get(name);
    if (problem !== undefined) throw invalidArgument('value', problem);
    const { revision } = await this.#write(name, text, settings.texts.get(name)?.removed);
    const written = { revision, history: this.#deps.history() };
    if (this.#hasReached(written)) return;
    await new Promise<void>((resolve) => {
      this.#waiting.push({ ...written, resolve });
    });
  }

  /** Stops watching for changes. `values` keeps its last state. Idempotent. */
  close(): void {
    this.#closed.abort();
    this.#pause?.cancel();
    this.#wake();
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.close();
    return Promise.resolve();
  }

  /**
   * Resolves once `values` is up to date, and follows changes from then on. Only {@link openConfig} calls this.
   * @internal
   */
  async start(mayIgnore: boolean): Promise<void> {
    const changes = this.#changes();
    const refused = await this.#take((await changes.next()).value);
    const [first] = refused;
    if (first !== undefined && !mayIgnore) {
      this.close();
      throw this.#cannotStart(...first);
    }
    this.#warn(refused);
    void this.#follow(changes);
  }

  #cannotStart(name: string, problem: string): ClientError {
    const { keyspace, prefix } = this.#deps;
    const key = toText(prefix.key(this.#prefix + name));
    const word = /^[\w./:-]+$/.test(key) ? key : `'${key.replaceAll("'", `'"'"'`)}'`;
    const command = `kvorum put ${word} VALUE${keyspace === 'default' ? '' : ` --keyspace ${keyspace}`}`;
    const advice = `Store a valid value with: ${command}. To start with the default instead, pass ifInvalid: 'default'`;
    return invalidArgument('value', `${problem}. ${advice}`);
  }

  /**
   * Writes the key of the removed fields only if that is needed, so a grant on the setting's own key is enough to
   * change its value.
   */
  async #write(name: string, text: string, removed: string | undefined): Promise<{ readonly revision: number }> {
    const { kv } = this.#deps;
    const key = this.#prefix + name;
    if (removed === undefined && this.#stored.get(name)?.removed === undefined) return kv.set(key, text);
    const [txn, second] = [kv.txn().set(key, text), removedFieldsKey(key)];
    try {
      return await (removed === undefined ? txn.delete(second) : txn.set(second, removed)).commit();
    } catch (error) {
      if (!(error instanceof ClientError) || error.code !== 'PERMISSION_DENIED') throw error;
    }
    const written = await kv.set(key, text);
    if (removed !== undefined)
      this.#onInvalid(
        `${key} was set, but the fields that it lacks get their defaults. To remove them, this user needs the right to write ${second}`,
      );
    return written;
  }

  #changes(): AsyncGenerator<LiveKeys, never, undefined> {
    const { signal } = this.#closed;
    const beforeList = (): Promise<string> => {
      // The list has all earlier writes that still exist, also if its revision is lower after a loss.
      this.#position = undefined;
      this.#waiting = this.#waiting.map((each) => ({ ...each, revision: 0 }));
      return checkConfigPrefix(this.#deps, this.#prefix, { signal }).then(() => this.#prefix);
    };
    return liveKeys(this.#deps, beforeList, signal);
  }

  /** Never rejects. */
  async #follow(changes: AsyncIterable<LiveKeys>): Promise<void> {
    try {
      for await (const change of changes) this.#warn(await this.#take(change));
    } catch (error) {
      // This config or the client was closed.
      if (error instanceof ClientError && error.code === 'CANCELLED') return this.close();
      const delayMs = isDenial(error) ? DENIED_AGAIN_MS : AGAIN_MS;
      this.#pause = this.#deps.clock.schedule(delayMs, () => void this.#follow(this.#changes()));
      // Closing the client does not end this pause.
      if (isDenial(error)) this.#pause.holdProcess?.(false);
      this.#wake();
      if (error instanceof ClientError && (lastingCodes.has(error.code) || isDenial(error))) this.#report(error);
    }
  }

  #report({ code, message }: ClientError): void {
    if (code === this.#reportedCode) return;
    this.#reportedCode = code;
    const text = `the settings below ${JSON.stringify(this.#prefix)} keep their last values: ${message}`;
    void Promise.resolve(text).then(this.#onInvalid);
  }

  /**
   * The next changes are read only after this call has resolved, so a slow schema cannot reorder them.
   * @returns the name and the problem of each changed setting that is invalid
   */
  async #take({ rows, revision, history }: LiveKeys): Promise<readonly Refusal[]> {
    const names = [...this.#initial.values.keys()];
    const stored = new Map(names.map((name) => [name, storedAt(rows, this.#prefix + name)]));
    const written = names.filter((name) => !isSame(stored.get(name), this.#stored.get(name)));
    const decision = written.length === 0 ? undefined : await this.#rules.decide(this.#settings, stored);
    if (this.#closed.signal.aborted) return [];
    this.#stored = stored;
    this.#reportedCode = undefined;
    if (decision !== undefined) this.#change(decision.settings);
    this.#position = { revision, history };
    this.#wake();
    return written.flatMap((name) => {
      const problem = decision?.refused.get(name);
      return problem === undefined ? [] : [[name, problem] as const];
    });
  }

  #warn(refused: readonly Refusal[]): void {
    for (const [name, problem] of refused) {
      const used = show(this.#settings.values.get(name));
      this.#onInvalid(`${problem}. The value is ignored; this program still uses ${used}`);
    }
  }

  #change(settings: Settings): void {
    const { texts, values } = this.#settings;
    this.#settings = settings;
    for (const [name, next] of settings.values) {
      // A schema returns new objects for all settings, and may compute one setting from another.
      if (settings.texts.get(name)?.text === texts.get(name)?.text && isSame(next, values.get(name))) continue;
      const [value, old]: unknown[] = [frozenCopy(next), Reflect.get(this.values, name)];
      Reflect.set(this.values, name, value);
      const change = { name, value, old } as ConfigChange<Values>;
      // Each listener runs separately, so one that throws stops neither the watch nor the other listeners.
      for (const listener of this.#listeners) void Promise.resolve(change).then(listener);
    }
  }

  /** A write of an earlier history may never be seen, so nothing waits for it. */
  #hasReached({ revision, history }: Position): boolean {
    if (this.#closed.signal.aborted || history !== this.#deps.history()) return true;
    return this.#position?.history === history && this.#position.revision >= revision;
  }

  #wake(): void {
    for (const each of this.#waiting) if (this.#hasReached(each)) each.resolve();
    this.#waiting = this.#waiting.filter((each) => !this.#hasReached(each));
  }
}

export async function openConfig<Values extends object, Input extends object>(
  deps: RecipeDeps,
  prefix: string,
  defaults: object,
  options: ConfigOptions & { readonly schema?: StandardSchema<Input, Values> },
): Promise<Config<Values, Input>> {
  checkOptions(options, optionNames);
  const { schema, shallow = false, ifInvalid = 'reject', onInvalid = (message) => console.warn(message) } = options;
  if (typeof onInvalid !== 'function')
    throw invalidArgument('onInvalid', `onInvalid is of type ${typeof onInvalid}; allowed: a function`);
  if (ifInvalid !== 'reject' && ifInvalid !== 'default')
    throw invalidArgument('ifInvalid', `ifInvalid is ${shownOption(ifInvalid)}; allowed: 'reject' or 'default'`);
  const rules = new ConfigRules(prefix, defaults, schema, shallow, deps.strictJson);
  const config = new Config<Values, Input>({ deps, prefix, rules, initial: await rules.initial(), onInvalid });
  await config.start(ifInvalid === 'default');
  return config;
}

function storedAt(rows: LiveKeys['rows'], key: string): Stored | undefined {
  const [text, removed] = [key, removedFieldsKey(key)].map((each) => rows.get(each)?.text());
  return (text ?? removed) === undefined ? undefined : { text, removed };
}
