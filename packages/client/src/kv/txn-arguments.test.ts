/** Careless arguments of a transaction: none may drop a condition, widen a range, or make something permanent. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startNode } from '@kvorum/server/internal/embedded/index.js';
import type { LifetimeOptions } from './call-options.js';
import type { Txn, TxnIncrementOptions, TxnListOptions } from './txn.js';

const VALUES = { undefined: undefined, null: null, NaN: Number.NaN, empty: '', digits: '60' };
/** The place of the careless value among the arguments. */
const X = Symbol('careless');

/** The arguments, and the names of the {@link VALUES} that are not refused. */
type Row = readonly [args: readonly unknown[], accepted: string];

/** A row for each option, which its type asks for. `undefined` leaves an option out. */
function optionRows<Options>(before: readonly unknown[], accepted: Record<keyof Options, string>): Row[] {
  const rows = Object.entries(accepted).map(([name, more]): Row => [[...before, { [name]: X }], `undefined ${more}`]);
  const misspelled = Object.keys(accepted).map((name): Row => [[...before, { [`${name}s`]: X }], '']);
  return [[[...before, X], 'undefined'], ...rows, ...misspelled];
}

/** Digits are milliseconds, with a warning. */
const lifetimes = optionRows<LifetimeOptions>(['k', 'v'], { ttl: 'digits', lease: '' });
const key: Row = [[X], 'digits'];

const table: Record<Exclude<keyof Txn, 'json' | 'else' | 'commit'> | `json.${keyof Txn['json']}`, readonly Row[]> = {
  if: [
    [[X, 'version', '=', 1], 'digits'],
    [['k', X, '=', 1], ''],
    [['k', 'version', X, 1], ''],
    [['k', 'value', '>', X], 'empty digits'],
    ...['version', 'createRevision', 'modRevision', 'modrevision'].map((target): Row => [['k', target, '=', X], '']),
  ],
  get: [key],
  list: optionRows<TxnListOptions>([], {
    prefix: 'empty digits',
    start: 'empty digits',
    end: 'digits',
    limit: '',
    keysOnly: '',
  }),
  set: [[[X, 'v'], 'digits'], [['k', X], 'empty digits'], ...lifetimes],
  delete: [key, [['k', { ifModRevision: X }], '']],
  deletePrefix: [[[X], 'empty digits']],
  increment: [key, ...optionRows<TxnIncrementOptions>(['k'], { by: '', min: '', max: '', ttl: 'digits' })],
  'json.get': [key],
  'json.set': [[[X, 1], 'digits'], ...lifetimes],
};

function filled(arg: unknown, value: unknown): unknown {
  if (typeof arg !== 'object' || arg === null) return arg === X ? value : arg;
  return Object.fromEntries(Object.keys(arg).map((name) => [name, value]));
}

test('each argument and option takes only the careless values of its row', async (t) => {
  const node = await startNode({ storage: 'memory', clientAddress: 'off' });
  t.after(() => node.close());
  t.mock.method(process, 'emitWarning', () => undefined);
  for (const [method, rows] of Object.entries(table)) {
    for (const [at, [args, accepted]] of rows.entries()) {
      const taken = Object.entries(VALUES).flatMap(([label, value]) => {
        const owner = method.startsWith('json.') ? node.txn().json : node.txn();
        const given = args.map((arg) => filled(arg, value));
        try {
          Reflect.apply(Reflect.get(owner, method.replace('json.', '')), owner, given);
          return label;
        } catch (error) {
          assert.equal(Reflect.get(Object(error), 'code'), 'INVALID_ARGUMENT', `${method}, row ${at}: ${error}`);
          return [];
        }
      });
      assert.equal(taken.join(' '), accepted.trim(), `${method}, row ${at}`);
    }
  }
});
