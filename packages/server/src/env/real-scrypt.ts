/** scrypt in a thread of libuv's pool. */
import { scrypt } from 'node:crypto';
import type { Scrypt } from './env.js';

export const realScrypt: Scrypt = {
  // 16 MiB, so that a node in a small container can afford it; `p` doubles the time instead.
  cost: { N: 2 ** 14, r: 8, p: 2 },
  derive: (password, salt, length, cost) =>
    new Promise((resolve, reject) => {
      scrypt(password, salt, length, cost, (error, key) => (error === null ? resolve(key) : reject(error)));
    }),
};
