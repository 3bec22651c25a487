/** The thread of real-age.ts. */
import { once } from 'node:events';
import { parentPort, workerData } from 'node:worker_threads';
import { Decrypter, Encrypter } from 'age-encryption';
import type { AgeJob, AgeMessage } from './real-age.js';

const job: AgeJob = workerData;
let hasEnded = false;

const input = new ReadableStream<Uint8Array>({
  async pull(controller) {
    if (parentPort === null) return;
    send('more');
    const [chunk]: readonly unknown[] = await once(parentPort, 'message');
    hasEnded = !(chunk instanceof Uint8Array);
    if (chunk instanceof Uint8Array) controller.enqueue(chunk);
    else controller.close();
  },
});

function send(message: AgeMessage): void {
  parentPort?.postMessage(message);
}

function output(): Promise<AsyncIterable<Uint8Array>> {
  if ('recipients' in job) {
    const encrypter = new Encrypter();
    for (const recipient of job.recipients) encrypter.addRecipient(recipient);
    return encrypter.encrypt(input);
  }
  const decrypter = new Decrypter();
  for (const identity of job.identities) decrypter.addIdentity(identity);
  return decrypter.decrypt(input);
}

try {
  for await (const chunk of await output()) send(chunk);
  send('done');
} catch (error) {
  // A DOMException would reach the other thread without its message.
  if ('recipients' in job) throw new Error(`cannot encrypt (${String(error)})`, { cause: error });
  // The library's errors have no codes.
  if (String(error).includes('no identity matched')) send({ failure: 'identity' });
  else send({ failure: hasEnded ? 'cut' : 'damaged' });
}
