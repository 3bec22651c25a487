/**
 * A scene may take as long as its steps keep ending. It reports them as lines of JSON, and play.mjs watches those, so
 * that a scene that hangs is ended with the name of its step.
 */
import { AsyncLocalStorage } from 'node:async_hooks';

const current = new AsyncLocalStorage();

/** Sends a message from a scene to play.mjs. */
export function tell(message) {
  console.log(JSON.stringify(message));
}

/** Runs `work` as a step. Steps inside it do not count: a step that polls for ever makes no progress. */
export function runStep(name, work, report = tell) {
  if (current.getStore() !== undefined) return work();
  report({ begun: name });
  return current.run(name, work).finally(() => report({ ended: name }));
}

/** Calls `onHang(text)` if no step ends for `limitMs`. `take` gets the messages of the steps. */
export function watchSteps(limitMs, onHang) {
  const open = [];
  let last = 'its start';
  const hang = () => {
    const where = open.length > 0 ? `in: ${open.join('; and in: ')}` : `after: ${last}`;
    onHang(`no step has ended for ${limitMs / 1000} s; it hung ${where}`);
  };
  let timer = setTimeout(hang, limitMs);
  return {
    take({ begun, ended }) {
      if (begun !== undefined) open.push(begun);
      if (ended === undefined) return;
      open.splice(open.indexOf(ended), 1);
      last = ended;
      clearTimeout(timer);
      timer = setTimeout(hang, limitMs);
    },
    stop: () => clearTimeout(timer),
  };
}
