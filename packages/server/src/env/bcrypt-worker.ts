/** The thread of real-bcrypt.ts. */
import { parentPort, workerData } from 'node:worker_threads';
import { compareSync } from 'bcryptjs';

const [password, hash]: readonly unknown[] = Array.isArray(workerData) ? workerData : [];
parentPort?.postMessage(compareSync(String(password), String(hash)));
