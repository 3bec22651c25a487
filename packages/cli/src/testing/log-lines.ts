/** A process for tests of the log. It logs each line of stdin to stderr, and answers with the number of lost lines. */
import { createInterface } from 'node:readline';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { createLog } from '../node/log.js';
import { guardOutput } from '../process-output.js';

guardOutput();
const log = await createLog(process.stderr, { level: 'info', format: 'json', isTty: false });
for await (const line of createInterface({ input: process.stdin })) {
  log.info(line);
  await nextTurn();
  process.stdout.write(`${log.lostLines ?? 0}\n`);
}
