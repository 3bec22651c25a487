/** How a session stores the outcome of a write. */
import { assert } from '../base/assert.js';
import { WHEN_FULL } from './meta.js';
import { STEP_REFUSALS, type WriteOutcome } from './outcome.js';

/** An outcome as numbers, besides its revision. `session-codec.ts` stores them. */
export interface StoredForm<Stored extends WriteOutcome = WriteOutcome> {
  readonly kind: Stored['kind'];
  /** Stands for the kind. Never change it. */
  readonly code: number;
  /**
   * For a kind that shares its code: its second number is at least this, which the other kind never reaches. Sessions
   * are in backups, and the command of 0.7.0 would take a new code there for damage.
   */
  readonly secondMin?: number;
  /** Whether the numbers may be negative. */
  readonly isSigned?: true;
  /** At least two numbers. */
  pack(outcome: Stored): readonly number[];
  /** Need not check the numbers: the decoder refuses them unless `pack` gives the same ones. */
  unpack(revision: number, first: number, second: number, more: readonly number[]): Stored;
}

/** The form of one kind of outcome. */
type FormOf<Stored> = Stored extends WriteOutcome ? StoredForm<Stored> : never;

const EXPIRE_RESULTS = ['changed', 'missing', 'hasLease'] as const;
const DENIED = 2 ** 30;
const OVER_QUOTA = DENIED + 1;

const storedForms = [
  {
    kind: 'put',
    code: 1,
    pack: ({ createRevision, version }) => [createRevision, version],
    unpack: (revision, createRevision, version) => ({ kind: 'put', revision, createRevision, version }),
  },
  {
    kind: 'delete',
    code: 2,
    pack: ({ deleted }) => [deleted, 0],
    unpack: (revision, deleted) => ({ kind: 'delete', revision, deleted }),
  },
  {
    kind: 'conditionFailed',
    code: 3,
    pack: ({ modRevision }) => [modRevision, 0],
    unpack: (revision, modRevision) => ({ kind: 'conditionFailed', revision, modRevision }),
  },
  {
    kind: 'increment',
    code: 4,
    isSigned: true,
    pack: ({ value }) => [value, 0],
    unpack: (revision, value) => ({ kind: 'increment', revision, value }),
  },
  {
    kind: 'incrementRefused',
    code: 5,
    isSigned: true,
    pack: ({ value, reason }) => [value, reason === 'outOfBounds' ? 1 : 0],
    unpack: (revision, value, reason) => ({
      kind: 'incrementRefused',
      reason: reason === 1 ? 'outOfBounds' : 'notANumber',
      revision,
      value,
    }),
  },
  {
    kind: 'transaction',
    code: 6,
    isSigned: true,
    pack: ({ succeeded, results }) => [succeeded ? 1 : 0, 0, ...results],
    unpack: (revision, succeeded, _, results) => ({
      kind: 'transaction',
      revision,
      succeeded: succeeded === 1,
      results,
    }),
  },
  { kind: 'leaseNotFound', code: 7, pack: () => [0, 0], unpack: (revision) => ({ kind: 'leaseNotFound', revision }) },
  {
    kind: 'expire',
    code: 8,
    pack: ({ result }) => [EXPIRE_RESULTS.indexOf(result), 0],
    unpack: (revision, index) => ({ kind: 'expire', result: EXPIRE_RESULTS[index] ?? 'changed', revision }),
  },
  {
    kind: 'transactionRefused',
    code: 9,
    isSigned: true,
    pack: ({ value, reason, part }) => [value, 2 * part + (reason === 'outOfBounds' ? 1 : 0)],
    unpack: (revision, value, both) => ({
      kind: 'transactionRefused',
      reason: both % 2 === 1 ? 'outOfBounds' : 'notANumber',
      revision,
      value,
      part: both >>> 1,
    }),
  },
  {
    kind: 'stepRefused',
    code: 10,
    pack: ({ reason, compactRevision }) => [STEP_REFUSALS.indexOf(reason), compactRevision],
    unpack: (revision, index, compactRevision) => ({
      kind: 'stepRefused',
      revision,
      reason: STEP_REFUSALS[index] ?? 'keyMissing',
      compactRevision,
    }),
  },
  {
    // Only a lease is denied after the write's session was accepted.
    kind: 'denied',
    code: 9,
    secondMin: DENIED,
    pack: ({ caller }) => [caller, DENIED],
    unpack: (revision, caller) => ({ kind: 'denied', what: 'lease', caller, revision }),
  },
  {
    kind: 'overQuota',
    code: 9,
    secondMin: OVER_QUOTA,
    pack: ({ quota }) => [quota.maxBytes, OVER_QUOTA + WHEN_FULL.indexOf(quota.whenFull)],
    unpack: (revision, maxBytes, second) => ({
      kind: 'overQuota',
      revision,
      quota: { maxBytes, whenFull: WHEN_FULL[second - OVER_QUOTA] ?? 'refuse' },
    }),
  },
] satisfies readonly FormOf<WriteOutcome>[];

const formsByKind = new Map<string, StoredForm>(storedForms.map((form) => [form.kind, form]));

/** Does not compile for an outcome without a row above. */
export function formOfKind(kind: (typeof storedForms)[number]['kind']): StoredForm {
  const form = formsByKind.get(kind);
  assert(form !== undefined, 'each kind has a row');
  return form;
}

/** Undefined for an unknown code. */
export function formOfCode(code: number, second: number): StoredForm | undefined {
  return storedForms.findLast((form: StoredForm) => form.code === code && second >= (form.secondMin ?? -Infinity));
}
