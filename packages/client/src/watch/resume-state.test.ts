import assert from 'node:assert/strict';
import { test } from 'node:test';
import { WATCH_ODD_FAILURES_MAX } from './limits.js';
import {
  type ResumeEvent,
  type ResumeOptions,
  type ResumeOutput,
  type ResumeState,
  startWatch,
  stepWatch,
} from './resume-state.js';

interface Change {
  readonly revision: number;
  readonly name: string;
}
interface Fault {
  readonly code: string;
}
type Event = ResumeEvent<Change, Fault>;
type Output = ResumeOutput<Change, Fault>;
type State = ResumeState<Change>;

const plain: ResumeOptions = { mayFragment: false, wantsProgress: false, heldBytesMax: 100 };
const away: Event = { kind: 'failed', failure: { code: 'UNAVAILABLE' } };
const cancelled: Event = { kind: 'cancelled', failure: { code: 'CANCELLED' } };
const finished: Event = { kind: 'finished' };
const silent: Event = { kind: 'silent' };
const paused: Event = { kind: 'paused' };

/** Parses `5a 5b 6a` as events in a response of 10 bytes. */
function update(revision: number, events = '', isFragment = false): Event {
  const changes = events.split(' ').filter((text) => text !== '');
  return {
    kind: 'response',
    revision,
    isFragment,
    bytes: 10,
    events: changes.map((text) => ({ revision: Number.parseInt(text, 10), name: text })),
  };
}

/** One line for each output. */
function words(outputs: readonly Output[]): string[] {
  return outputs.map((output) => {
    switch (output.kind) {
      case 'open':
        return `open ${output.fromRevision}`;
      case 'started':
        return `started ${output.fromRevision}`;
      case 'deliver': {
        const { events, revision, isFragment } = output.batch;
        return `${revision}:${events.map(({ name }) => ` ${name}`).join('')}${isFragment ? ' …' : ''}`;
      }
      case 'leave':
        return 'leave';
      case 'pause':
        return `pause ${output.failures}`;
      case 'end':
        return `end ${output.failure.code}`;
      case 'endBy':
        return `end by ${output.trouble}`;
    }
  });
}

/** Runs events from the start of a watch. Returns the outputs of each, and the last state. */
function run(
  fromRevision: number,
  events: readonly Event[],
  options: Partial<ResumeOptions> = {},
): { readonly outputs: readonly string[][]; readonly state: State } {
  let { state } = startWatch<Change, Fault>(fromRevision);
  const outputs = events.map((event) => {
    const step = stepWatch(state, event, { ...plain, ...options });
    state = step.state;
    return words(step.outputs);
  });
  return { outputs, state };
}

const states: Readonly<Record<State['name'], readonly Event[]>> = {
  opening: [],
  following: [update(4)],
  pausing: [update(4), away],
  ended: [cancelled],
};

/** For each event in each state: the next state and the outputs. The watch started at revision 5. */
const table: readonly (readonly [State['name'], Event, State['name'], readonly string[]])[] = [
  ['opening', update(4), 'following', ['started 5']],
  ['opening', update(9), 'pausing', ['leave', 'pause 1']],
  ['opening', away, 'pausing', ['leave', 'pause 1']],
  ['opening', { kind: 'failed', failure: { code: 'COMPACTED' } }, 'ended', ['end COMPACTED']],
  ['opening', { kind: 'failed', failure: { code: 'INTERNAL' } }, 'pausing', ['leave', 'pause 1']],
  ['opening', finished, 'pausing', ['leave', 'pause 1']],
  ['opening', silent, 'pausing', ['leave', 'pause 1']],
  ['opening', paused, 'opening', []],
  ['opening', cancelled, 'ended', ['end CANCELLED']],
  ['following', update(6, '5a 6a'), 'following', ['6: 5a 6a']],
  ['following', update(6), 'following', []],
  ['following', update(3), 'following', []],
  ['following', update(6, '6a 5a'), 'pausing', ['leave', 'pause 1']],
  ['following', away, 'pausing', ['leave', 'pause 1']],
  ['following', { kind: 'failed', failure: { code: 'COMPACTED' } }, 'ended', ['end COMPACTED']],
  ['following', finished, 'pausing', ['leave', 'pause 1']],
  ['following', silent, 'pausing', ['leave', 'pause 1']],
  ['following', paused, 'following', []],
  ['following', cancelled, 'ended', ['end CANCELLED']],
  ['pausing', update(9, '9a'), 'pausing', []],
  ['pausing', away, 'pausing', []],
  ['pausing', finished, 'pausing', []],
  ['pausing', silent, 'pausing', []],
  ['pausing', paused, 'opening', ['open 5']],
  ['pausing', cancelled, 'ended', ['end CANCELLED']],
  ['ended', update(9, '9a'), 'ended', []],
  ['ended', away, 'ended', []],
  ['ended', finished, 'ended', []],
  ['ended', silent, 'ended', []],
  ['ended', paused, 'ended', []],
  ['ended', cancelled, 'ended', []],
];

test('every event in every state of a watch', () => {
  for (const [from, event, to, expected] of table) {
    const { outputs, state } = run(5, [...states[from], event]);
    const what = `${from} × ${JSON.stringify(event)}`;
    assert.deepEqual([state.name, outputs.at(-1)], [to, expected], what);
  }
  const covered = new Set(table.map(([from, { kind }]) => `${from} ${kind}`));
  assert.equal(covered.size, 4 * 6, 'each kind of event in each state');
});

test('a watch of new changes begins where its first response says, and resumes there after a loss without events', () => {
  assert.deepEqual(words(startWatch<Change, Fault>(0).outputs), ['open 0']);
  const { outputs } = run(0, [update(41), away, paused, update(41), update(43, '42a 43a'), away, paused]);
  assert.deepEqual(outputs, [
    ['started 42'],
    ['leave', 'pause 1'],
    ['open 42'],
    [],
    ['43: 42a 43a'],
    ['leave', 'pause 1'],
    ['open 44'],
  ]);
});

test('a loss before the first response starts the watch again', () => {
  assert.deepEqual(run(0, [away, paused, update(7)]).outputs, [['leave', 'pause 1'], ['open 0'], ['started 8']]);
});

test('repeated events are skipped, and a node that lags does not move the watch back', () => {
  const { outputs } = run(
    5,
    [update(4), update(7, '5a 7a'), away, paused, update(3), update(6, '4a 5a'), update(8, '7a 8a'), update(6)],
    {
      wantsProgress: true,
    },
  );
  assert.deepEqual(outputs.slice(1), [['7: 5a 7a'], ['leave', 'pause 1'], ['open 8'], [], [], ['8: 8a'], []]);
});

test('a revision in parts is buffered until it is complete, also across a loss', () => {
  const parts = [update(4), update(5, '5a 6a 6b', true), update(5, '6c', true)];
  assert.deepEqual(run(5, [...parts, update(7, '6d 7a')]).outputs, [
    ['started 5'],
    ['5: 5a'],
    [],
    ['7: 6a 6b 6c 6d 7a'],
  ]);
  const { outputs } = run(5, [...parts, away, paused, update(5), update(5, '6a 6b 6c', true), update(6, '6d')]);
  assert.deepEqual(outputs.slice(2), [[], ['leave', 'pause 1'], ['open 6'], [], [], ['6: 6a 6b 6c 6d']]);
});

test('fragments are delivered once each, even if the next node splits the revision differently', () => {
  const parts = [update(4), update(5, '5a 6a 6b', true), update(5, '6c', true), away, paused, update(5)];
  const before = [['started 5'], ['5: 5a 6a 6b …'], ['5: 6c …'], ['leave', 'pause 1'], ['open 6'], []];
  const mayFragment = { mayFragment: true };
  assert.deepEqual(run(5, [...parts, update(7, '6a 6b 6c 6d 7a')], mayFragment).outputs, [...before, ['7: 6d 7a']]);
  const smaller = [update(5, '6a', true), update(5, '6b', true), update(5, '6c 6d', true), update(6, '6e')];
  assert.deepEqual(run(5, [...parts, ...smaller], mayFragment).outputs, [...before, [], [], ['5: 6d …'], ['6: 6e']]);
  const again = [update(5, '6a 6b', true), away, paused, update(5), update(6, '6a 6b 6c 6d')];
  assert.deepEqual(run(5, [...parts, ...again], mayFragment).outputs, [
    ...before,
    ...[[], ['leave', 'pause 1'], ['open 6'], [], ['6: 6d']],
  ]);
});

test("a revision above the buffer limit ends the watch; earlier revisions don't count", () => {
  const held = [update(4), update(4, '5a', true), update(4, '5b', true)];
  assert.deepEqual(run(5, [...held, update(4, '5c', true)], { heldBytesMax: 29 }).outputs.at(-1), [
    'end by tooLargeRevision',
  ]);
  const next = [update(5, '5c 6a', true), update(5, '6b', true), update(6, '6c')];
  assert.deepEqual(run(5, [...held, ...next], { heldBytesMax: 29 }).outputs.slice(3), [
    ['5: 5a 5b 5c'],
    [],
    ['6: 6a 6b 6c'],
  ]);
});

test('progress means that everything up to it was delivered', () => {
  const { outputs } = run(
    0,
    [update(9), update(9), update(12), update(11), update(12, '13a', true), update(12), update(13, '13b')],
    {
      wantsProgress: true,
    },
  );
  assert.deepEqual(outputs, [['started 10', '9:'], ['9:'], ['12:'], [], [], ['12:'], ['13: 13a 13b']]);
});

test('no progress is reported between the parts of a revision', () => {
  const options = { wantsProgress: true, mayFragment: true };
  const { outputs } = run(
    5,
    [update(4), update(4, '5a', true), away, paused, update(4), update(4), update(6, '5a 5b'), update(6)],
    options,
  );
  assert.deepEqual(outputs.slice(4), [[], [], ['6: 5b'], ['6:']]);
});

test('delays grow until a stream has delivered something, not just started', () => {
  const again = [paused, update(4), away];
  const { outputs } = run(5, [away, ...again, ...again, paused, update(4), update(5), away]);
  const pauses = outputs.flat().filter((word) => word.startsWith('pause'));
  assert.deepEqual(pauses, ['pause 1', 'pause 2', 'pause 3', 'pause 1']);
});

test('a watch waits for servers that are down; other errors in a row end it', () => {
  const rounds = (event: Event, count: number): Event[] => Array.from({ length: count }, () => [event, paused]).flat();
  assert.equal(run(5, rounds(away, 100)).state.name, 'opening');
  const odd: Event = { kind: 'failed', failure: { code: 'TOO_MANY_REQUESTS' } };
  assert.equal(run(5, rounds(odd, WATCH_ODD_FAILURES_MAX - 1)).state.name, 'opening');
  assert.deepEqual(run(5, rounds(odd, WATCH_ODD_FAILURES_MAX)).outputs.at(-2), ['end TOO_MANY_REQUESTS']);
  assert.deepEqual(run(5, rounds(update(9), WATCH_ODD_FAILURES_MAX)).outputs.at(-2), ['end by outOfOrder']);
});

test('a watch of several slots resumes after what it has delivered, also in the middle of a revision', () => {
  const response = (cursor: string, revisions: readonly number[], isFragment = false) => {
    const events = revisions.map((revision) => ({ revision }));
    return { kind: 'response', events, revision: 0, isFragment, cursor, bytes: 1 } as const;
  };
  const script = [
    response('A', []),
    response('_1', [9]),
    response('_2', [4], true),
    response('_3', [4]),
    response('_4', [5], true),
    { kind: 'silent' },
    { kind: 'paused' },
  ] as const;
  for (const [mayFragment, expected] of [
    [false, ['9 A_1', '4,4 A_1_2_3', 'open A_1_2_3']],
    [true, ['9 A_1', '4 A_1_2', '4 A_1_2_3', '5 A_1_2_3_4', 'open A_1_2_3_4']],
  ] as const) {
    let { state } = startWatch<{ revision: number }, never>(0);
    const seen: string[] = [];
    for (const event of script) {
      const step = stepWatch(state, event, { mayFragment, wantsProgress: false, heldBytesMax: 10 });
      state = step.state;
      for (const output of step.outputs) {
        if (output.kind === 'open') seen.push(`open ${output.cursor}`);
        if (output.kind !== 'deliver') continue;
        seen.push(`${output.batch.events.map(({ revision }) => revision)} ${output.batch.cursor}`);
      }
    }
    assert.deepEqual(seen, expected);
  }
});
