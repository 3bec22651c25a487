/** The random steps of the model test. They use few ids and groups, so that the features meet. */
import * as fc from 'fast-check';

export type Step = ReturnType<typeof stepOf> extends fc.Arbitrary<infer Value> ? Value : never;
export type StepOf<Kind extends Step['kind']> = Extract<Step, { readonly kind: Kind }>;
export type JobChoice = StepOf<'add'>['job'];

/** What one run concentrates on. An even mix would rarely reach a long chain of replaced jobs, or a long group. */
interface Mix {
  readonly ids: readonly string[];
  /** The weights of jobs without a group and of `replace`, and of jobs in a group. */
  readonly plain: number;
  readonly grouped: number;
  /** The weight of the steps that add a job beside those that exist. */
  readonly adding: number;
}

/** Some have characters that a key must escape, and some begin like another. */
export const IDS = ['a', 'a/b', 'c%'];
const GROUPS = ['g', 'gh'];
const STEPS_MAX = 70;
const mixes: readonly Mix[] = [
  { ids: IDS, plain: 1, grouped: 1, adding: 3 },
  { ids: IDS.slice(0, 1), plain: 3, grouped: 0, adding: 1 },
  { ids: IDS.slice(0, 1), plain: 2, grouped: 1, adding: 1 },
  { ids: IDS.slice(0, 2), plain: 0, grouped: 1, adding: 3 },
];

export const stepLists = fc.oneof(...mixes.map((mix) => fc.array(stepOf(mix), { maxLength: STEPS_MAX, size: 'max' })));

/** Leaves out the options that a step does not use. */
export function showSteps(steps: readonly Step[]): string {
  return steps.map(({ kind, ...fields }) => `\n  ${kind} ${JSON.stringify(fields)}`).join('');
}

function stepOf({ ids, plain, grouped, adding }: Mix) {
  const [id, group, none] = [fc.constantFrom(...ids), fc.constantFrom(...GROUPS), fc.constant(undefined)];
  // A number chooses among the things that exist at that step, such as the held jobs, or the generated ids.
  const which = fc.nat(5);
  const target = fc.oneof(id, which);
  const state = fc.constantFrom('waiting', 'delayed', 'dead');
  const own = { attempts: maybe(30, 1, 2), backoff: maybe(15, 0, 5_000), byStrictProducer: maybe(25, true) };
  const alone = { ...own, delay: maybe(20, 1_000, 4_000), priority: maybe(20, 1, 9), group: none };
  const job = fc.oneof(
    { weight: plain, arbitrary: fc.record({ ...alone, id: maybe(65, ...ids) }) },
    { weight: grouped, arbitrary: fc.record({ ...own, delay: none, priority: none, group, id: maybe(65, ...ids) }) },
  );
  const branch = fc.array(job, { maxLength: 3 });
  const listed = fc.oneof(fc.constant('waiting'), state, fc.constant('active'));
  return fc.oneof(
    weighted(4 * adding, 'add', { job }),
    weighted(adding, 'addMany', { job, ids: fc.array(id, { minLength: 2, maxLength: 3 }) }),
    weighted(1 + 6 * plain, 'replace', { job: fc.record({ ...alone, id }) }),
    weighted(2 * adding, 'prepare', { isTrue: fc.boolean(), ifTrue: branch, ifFalse: branch }),
    weighted(2 * adding, 'commit', { which }),
    weighted(28, 'take', { which }),
    weighted(6, 'done', { which, isTooLarge: maybe(25, true) }),
    weighted(7, 'fail', { which, delay: maybe(40, 0, 1_000) }),
    weighted(2, 'postpone', { which, delay: fc.constantFrom(0, 1_000) }),
    weighted(5, 'bury', { which }),
    weighted(3, 'crash', { which }),
    weighted(7, 'remove', { target, force: fc.boolean() }),
    weighted(2, 'clear', { state, group: maybe(40, ...GROUPS) }),
    weighted(2, 'runNow', { target }),
    weighted(3, 'retry', { target }),
    weighted(1, 'retryAll', {}),
    weighted(1, 'deleteDeadLetters', {}),
    weighted(1, 'pause', {}),
    weighted(3, 'resume', {}),
    weighted(4, 'advance', { ms: fc.constantFrom(1_000, 999, 3_000, 5_000, 400_000) }),
    weighted(3, 'awaitResult', { target }),
    weighted(3 * adding, 'page', { state: listed, group: maybe(30, ...GROUPS), limit: fc.constantFrom(1, 2) }),
    weighted(3, 'look', { group }),
  );
}

function maybe<const Value>(percent: number, ...values: Value[]): fc.Arbitrary<Value | undefined> {
  const chance = fc.nat(99);
  return fc.tuple(chance, fc.constantFrom(...values)).map(([drawn, value]) => (drawn < percent ? value : undefined));
}

function weighted<const Kind extends string, Fields>(
  weight: number,
  kind: Kind,
  fields: { [Name in keyof Fields]: fc.Arbitrary<Fields[Name]> },
): fc.WeightedArbitrary<Fields & { readonly kind: Kind }> {
  return { weight, arbitrary: fc.record<Fields>(fields).map((values) => ({ kind, ...values })) };
}
