/** For parts.long.test.mjs, in its own network namespace: prints as JSON who reaches whom before, during and after a cut. */
import { Network } from './lib/network.mjs';

const DIAL_MS = 1000;

/** True if `to` refuses a connection from `from`: then packets arrive in both directions. */
function reaches(from, to) {
  const dial =
    `require('node:net').connect(9, '${to.host}').on('error', ({ code }) => process.exit(code === 'ECONNREFUSED' ? 0 : 1));` +
    `setTimeout(() => process.exit(1), ${DIAL_MS});`;
  return from.run(process.execPath, ['-e', dial]).then(
    () => true,
    () => false,
  );
}

const network = await Network.open();
const [one, two, three] = [await network.addPlace(), await network.addPlace(), await network.addPlace()];
const seen = () => Promise.all([reaches(one, two), reaches(two, one), reaches(one, three)]);
const before = await seen();
await two.dropFrom([one]);
const during = await seen();
await two.heal();
const after = await seen();
await network.close();
console.log(JSON.stringify({ before, during, after }));
