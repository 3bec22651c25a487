/** Finds what `JSON.stringify` loses without an error: it writes a Set, Map or promise as `{}`, and NaN as `null`. */
import { invalidArgument } from './errors.js';

const messages = {
  Set: 'is a Set, which JSON turns into {}; store [...set]',
  Map: 'is a Map, which JSON turns into {}; store Object.fromEntries(map)',
  Promise: 'is a promise, which JSON turns into {}; add await',
  NaN: 'is NaN, which JSON turns into null; check how it was computed',
  Infinity: 'is infinite, which JSON turns into null; store a finite number, or null',
};
type Kind = keyof typeof messages;
type Path = (string | number)[];

/** Deeper values are not checked, so that the check cannot overflow the stack. */
const DEPTH_MAX = 1_000;
const SHOWN_PATH_LENGTH_MAX = 200;
/** The kinds that this process has warned about. */
const warned = new Set<Kind>();

/** Warns once for each kind of loss, or throws INVALID_ARGUMENT. @param json the value as JSON */
export function checkLosses(value: unknown, json: string, isStrict: boolean): void {
  if (json.includes('{}') || json.includes('null')) visit(value, [], isStrict);
}

function visit(value: unknown, path: Path, isStrict: boolean): void {
  if (typeof value === 'number' && !Number.isFinite(value))
    report(Number.isNaN(value) ? 'NaN' : 'Infinity', path, isStrict);
  if (typeof value !== 'object' || value === null || path.length >= DEPTH_MAX) return;
  const object: { readonly toJSON?: unknown; readonly [key: PropertyKey]: unknown } = value as never;
  // A Date, for example. Such an object has chosen its form.
  if (typeof object.toJSON === 'function') return;
  // Unlike `instanceof`, this works for objects of another context, as under Jest.
  const tag = object[Symbol.toStringTag];
  if (tag === 'Set' || tag === 'Map' || tag === 'Promise') report(tag, path, isStrict);
  for (const key of Array.isArray(value) ? value.keys() : Object.keys(value)) {
    const item = object[key];
    if (typeof item === 'string') continue;
    path.push(key);
    visit(item, path, isStrict);
    path.pop();
  }
}

function report(kind: Kind, path: Path, isStrict: boolean): void {
  if (!isStrict && warned.has(kind)) return;
  const steps = path.map((key) => (/^[a-z_$][\w$]*$/i.test(`${key}`) ? `.${key}` : `[${JSON.stringify(key)}]`));
  const message = `value${steps.join('').slice(0, SHOWN_PATH_LENGTH_MAX)} ${messages[kind]}`;
  if (isStrict) throw invalidArgument('value', message);
  warned.add(kind);
  process.emitWarning(`kvorum: ${message}. The option strictJson refuses such values`, { code: 'KVORUM_JSON_LOSS' });
}
