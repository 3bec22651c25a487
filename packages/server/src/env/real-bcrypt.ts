/** Checks a password against a bcrypt hash. That is rare, so each check has its own thread, and none stays in memory. */
import { Worker } from 'node:worker_threads';
import { threadOptions } from './thread-options.js';

export function matchesBcrypt(password: string, hash: string): Promise<boolean> {
  return new Promise((resolve, reject) => {
    new Worker(new URL('./bcrypt-worker.js', import.meta.url), { ...threadOptions, workerData: [password, hash] })
      .once('message', (isMatch) => resolve(isMatch === true))
      .once('error', reject)
      .once('exit', (code) => reject(new Error(`the thread that checks a password ended with code ${code}`)));
  });
}
