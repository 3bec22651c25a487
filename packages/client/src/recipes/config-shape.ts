/** Completes, checks and compares the values of settings. A default value describes the type. */

/** A part of a value that does not have the type of its default. */
export interface Mismatch {
  /** The path to the part, such as `.hosts[2].port`. Empty for the whole value. */
  readonly path: string;
  readonly found: unknown;
  /** The allowed types in words, such as `a number`. */
  readonly allowed: string;
}

type Fields = Readonly<Record<string, unknown>>;

/**
 * Adds the fields that only `preset` has, at any depth. Arrays stay as they are: their items have no defaults.
 * @param removed the fields to leave out, from {@link removedFields}
 */
export function withDefaults(value: unknown, preset: unknown, removed?: unknown): unknown {
  if (!isFields(value) || !isFields(preset)) return value;
  const kept = Object.entries(preset).filter(([name]) => fieldOf(removed, name) !== true);
  const given = Object.entries(value).map(([name, field]) => [
    name,
    withDefaults(field, fieldOf(preset, name), fieldOf(removed, name)),
  ]);
  // Unlike an assignment, `fromEntries` keeps a field named `__proto__` as data.
  return Object.fromEntries([...kept, ...given]);
}

/** Turns each safe integer into a bigint if one of the `examples` has a bigint there. JSON stores both alike. */
export function withBigints(value: unknown, examples: readonly unknown[]): unknown {
  if (typeof value === 'number')
    return Number.isSafeInteger(value) && examples.some((each) => typeof each === 'bigint') ? BigInt(value) : value;
  if (Array.isArray(value)) {
    const items = examples.filter(Array.isArray).flat();
    return items.length === 0 ? value : value.map((item) => withBigints(item, items));
  }
  if (!isFields(value) || !examples.some(isFields)) return value;
  const at = (name: string): unknown[] => examples.map((example) => fieldOf(example, name));
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, withBigints(field, at(name))]));
}

/**
 * The fields of `preset` that `value` lacks, such as `{ shares: { asia: true } }`. Undefined if there are none.
 * @param earlier the last result. It can name fields that only the defaults of another program have.
 */
export function removedFields(value: unknown, preset: unknown, earlier?: unknown): Fields | undefined {
  if (!isFields(value)) return undefined;
  const names = new Set([preset, earlier].filter(isFields).flatMap((fields) => Object.keys(fields)));
  const entries = [...names].flatMap((name) => {
    const [field, own, before] = [value, preset, earlier].map((fields) => fieldOf(fields, name));
    const removed = field === undefined ? own !== undefined || before === true : removedFields(field, own, before);
    return removed ? [[name, removed] as const] : [];
  });
  return entries.length === 0 ? undefined : Object.fromEntries(entries);
}

/** Like {@link findMismatch}, but does not look inside the value, and only a default of null allows anything. */
export function findShallowMismatch(value: unknown, preset: unknown): Mismatch | undefined {
  if (preset === null || value === preset || (value !== null && kindOf(value) === kindOf(preset))) return undefined;
  return { path: '', found: value, allowed: preset === undefined ? 'nothing, as it has no default' : kindOf(preset) };
}

/**
 * The first part of `value` whose type none of the `examples` has there. Null, or no example, allows anything. The
 * examples for an item of an array are all items of the default. A default cannot show which of its parts are optional,
 * so each part may be null or missing.
 */
export function findMismatch(value: unknown, examples: readonly unknown[], path = ''): Mismatch | undefined {
  if (path !== '' && (value === null || value === undefined)) return undefined;
  if (examples.length === 0 || examples.some((example) => example === null || example === undefined)) return undefined;
  const alike = examples.filter((example) => kindOf(example) === kindOf(value));
  if (alike.length === 0) return { path, found: value, allowed: allowedBy(examples) };
  if (Array.isArray(value)) return mismatchOfItems(value, alike.flat(), path);
  return isFields(value) ? mismatchOfFields(value, alike.filter(isFields), path) : undefined;
}

/** Whether two values are known to have the same content. A schema can return any object, such as a Set or a URL. */
export function isSame(a: unknown, b: unknown): boolean {
  if (Object.is(a, b)) return true;
  const [partsA, partsB] = [partsOf(a), partsOf(b)];
  if (partsA === undefined || partsB === undefined || partsA.length !== partsB.length) return false;
  return Object.getPrototypeOf(a) === Object.getPrototypeOf(b) && partsA.every((part, at) => isSame(part, partsB[at]));
}

/** The types of the examples, in words. */
export function allowedBy(examples: readonly unknown[]): string {
  return [...new Set(examples.map(kindOf))].join(' or ');
}

export function isFields(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function mismatchOfItems(items: readonly unknown[], examples: readonly unknown[], path: string): Mismatch | undefined {
  for (const [at, item] of items.entries()) {
    const mismatch = findMismatch(item, examples, `${path}[${at}]`);
    if (mismatch !== undefined) return mismatch;
  }
  return undefined;
}

function mismatchOfFields(value: Fields, examples: readonly Fields[], path: string): Mismatch | undefined {
  for (const name of new Set(examples.flatMap((example) => Object.keys(example)))) {
    const field = fieldOf(value, name);
    const known = examples.map((example) => fieldOf(example, name)).filter((each) => each !== undefined);
    const mismatch = findMismatch(field, known, `${path}.${name}`);
    if (mismatch !== undefined) return mismatch;
  }
  return undefined;
}

/** The parts that `isSame` compares. Undefined for primitives, and for objects that may have hidden state. */
function partsOf(value: unknown): readonly unknown[] | undefined {
  if (Array.isArray(value) || value instanceof Set || value instanceof Map) return [...value];
  if (value instanceof Date) return [value.getTime()];
  if (value instanceof URL || value instanceof RegExp) return [String(value)];
  if (!isFields(value) || Object.getPrototypeOf(value) !== Object.prototype) return undefined;
  return Object.keys(value)
    .sort()
    .flatMap((name) => [name, value[name]]);
}

/** Ignores inherited fields, such as `constructor`. */
function fieldOf(fields: unknown, name: string): unknown {
  return isFields(fields) && Object.hasOwn(fields, name) ? fields[name] : undefined;
}

function kindOf(value: unknown): string {
  if (value === null || value === undefined) return 'any JSON';
  if (Array.isArray(value)) return 'a JSON array';
  if (typeof value === 'bigint') return 'a number';
  return typeof value === 'object' ? 'a JSON object' : `a ${typeof value}`;
}
