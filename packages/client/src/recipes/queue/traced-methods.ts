/**
 * The methods of a queue that get an OpenTelemetry span: all but `work` and `progress`, which can run for hours. A test
 * fails if a method is missing here.
 */
export const tracedMethods = [
  'add',
  'addMany',
  'addTo',
  'repeat',
  'repeating',
  'removeRepeating',
  'take',
  'result',
  'resultJson',
  'pause',
  'resume',
  'isPaused',
  'counts',
  'oldestWaitingMs',
  'get',
  'list',
  'remove',
  'tryRemove',
  'clear',
  'runNow',
  'deadLetters',
  'retry',
  'retryAll',
  'deleteDeadLetters',
] as const;
