/** Live configuration: settings that all programs of a cluster share. */
import { checkOptions } from '../base/call-options-check.js';
import type { Scheduled } from '../base/deps.js';
import { ClientError, invalidArgument } from '../base/errors.js';
import { type LiveKeys, liveKeys } from './live-keys.js';
import type { RecipeDeps } from './recipe.js';

/** A setting that changed. */
export type ConfigChange<Values> = {
  [Name in keyof Values]: { readonly name: Name; readonly value: Values[Name]; readonly old: Values[Name] };
}[keyof Values];

export interface ConfigOptions {
  /** Called when a key has a value of the wrong type. The setting then keeps its old value. Default: `console.warn`. */
  readonly onInvalid?: ((message: string) => void) | undefined;
}

const optionNames: ReadonlySet<string> = new Set(['onInvalid']);
/** The delay before restarting the watch after an error. */
const AGAIN_MS = 1_000;

type Position = Pick<LiveKeys, 'revision' | 'history'>;

/** Live settings. */
export class Config<Values extends object> {
  /** The current settings. This object is updated in place. */
  readonly values: Readonly<Values>;
  readonly #values: Values;
  readonly #defaults: Readonly<Values>;
  readonly #deps: RecipeDeps;
  readonly #prefix: string;
  readonly #onInvalid: (message: string) => void;
  readonly #listeners = new Set<(change: ConfigChange<Values>) => void>();
  readonly #closed = new AbortController();
  /** The stored texts by setting name. */
  readonly #texts = new Map<string, string>();
  /** `set` calls that are waiting for the watch to reach their revision. */
  #waiting: (Position & { readonly resolve: () => void })[] = [];
  /** How far `values` has come. */
  #position: Position | undefined = undefined;
  #pause: Scheduled | undefined = undefined;

  /** Use {@link openConfig}. */
  constructor(
    deps: RecipeDeps,
    prefix: string,
    defaults: Readonly<Values>,
    { onInvalid = (message) => console.warn(message) }: ConfigOptions,
  ) {
    this.#deps = deps;
    this.#prefix = prefix;
    this.#defaults = defaults;
    this.#values = { ...defaults };
    this.values = this.#values;
    this.#onInvalid = onInvalid;
  }

  /** Calls `listener` after each change. Returns a function that removes the listener. */
  onChange(listener: (change: ConfigChange<Values>) => void): () => void {
    this.#listeners.add(listener);
    return () => {
      this.#listeners.delete(listener);
    };
  }

  /** Changes a setting for all programs. Resolves once `values` has the new value. */
  async set<Name extends keyof Values & string>(name: Name, value: Values[Name]): Promise<void> {
    if (!Object.hasOwn(this.#defaults, name)) {
      const allowed = Object.keys(this.#defaults).join(', ');
      throw invalidArgument('name', `unknown setting ${String(name)}; allowed: ${allowed}`);
    }
    const text = typeof this.#defaults[name] === 'string' ? String(value) : JSON.stringify(value);
    read(name, String(text), this.#defaults[name]);
    const { revision } = await this.#deps.kv.set(this.#prefix + name, text);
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

  /** Resolves once `values` is up to date, and follows changes from then on. For {@link openConfig}. */
  async start(): Promise<void> {
    const changes = this.#changes();
    this.#take((await changes.next()).value);
    void this.#follow(changes);
  }

  #changes(): AsyncGenerator<LiveKeys, never, undefined> {
    return liveKeys(this.#deps, this.#prefix, this.#closed.signal);
  }

  /** Never rejects. */
  async #follow(changes: AsyncIterable<LiveKeys>): Promise<void> {
    try {
      for await (const change of changes) this.#take(change);
    } catch (error) {
      // This config or the client was closed.
      if (error instanceof ClientError && error.code === 'CANCELLED') this.close();
      else this.#pause = this.#deps.clock.schedule(AGAIN_MS, () => void this.#follow(this.#changes()));
    }
  }

  #take({ rows, revision, history }: LiveKeys): void {
    for (const name of Object.keys(this.#defaults) as (keyof Values & string)[]) {
      const text = rows.get(this.#prefix + name)?.text();
      if (text === this.#texts.get(name)) continue;
      if (text === undefined) this.#texts.delete(name);
      else this.#texts.set(name, text);
      this.#change(name, text);
    }
    this.#position = { revision, history };
    this.#wake();
  }

  #change<Name extends keyof Values & string>(name: Name, text: string | undefined): void {
    const old = this.#values[name];
    const preset = this.#defaults[name];
    try {
      this.#values[name] = text === undefined ? preset : read(this.#prefix + name, text, preset);
    } catch (error) {
      this.#onInvalid(
        `${error instanceof Error ? error.message : String(error)}. The value is ignored; this program still uses ${JSON.stringify(old)}`,
      );
      return;
    }
    const change = { name, value: this.#values[name], old };
    // Run separately, so that an error in one listener affects nothing else.
    for (const listener of this.#listeners) void Promise.resolve(change).then(listener);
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

export async function openConfig<Values extends object>(
  deps: RecipeDeps,
  prefix: string,
  defaults: Readonly<Values>,
  options: ConfigOptions,
): Promise<Config<Values>> {
  checkOptions(options, optionNames);
  if (typeof defaults !== 'object' || defaults === null) {
    throw invalidArgument('defaults', 'defaults must be an object with the default value of each setting');
  }
  const config = new Config(deps, prefix, defaults, options);
  await config.start();
  return config;
}

/** Parses the text as the type of `preset`: strings unchanged, everything else as JSON. Throws INVALID_ARGUMENT. */
function read<Value>(key: string, text: string, preset: Value): Value {
  if (typeof preset === 'string') return text as Value;
  const kind = kindOf(preset);
  try {
    const value: unknown = JSON.parse(text);
    if (preset === null || (value !== null && kindOf(value) === kind)) return value as Value;
  } catch {
    // Invalid JSON is reported below, like a value of the wrong type.
  }
  throw invalidArgument('value', `${key} is ${JSON.stringify(text)}; allowed: a ${kind}`);
}

function kindOf(value: unknown): string {
  if (Array.isArray(value)) return 'JSON array';
  return typeof value === 'object' ? 'JSON object' : typeof value;
}
