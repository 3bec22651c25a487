/** The machine as an {@link Env}: a node's only access to timers, files, sockets and random numbers. */
import { limitCompiler, limitPauses } from './dedicated-heap.js';
import type { Env, Log } from './env.js';
import { encrypt } from './real-age.js';
import { matchesBcrypt } from './real-bcrypt.js';
import { createRealClock, Turn } from './real-clock.js';
import { readDescriptors } from './real-descriptors.js';
import { createRealDisk } from './real-disk.js';
import { readMemory } from './real-memory.js';
import { realNames } from './real-names.js';
import { createRealNetwork } from './real-network.js';
import { createRealRandom } from './real-random.js';
import { realScrypt } from './real-scrypt.js';
import { createRealTls } from './real-tls.js';
import { runSubprocess } from './real-subprocess.js';

/** One Env per node; its parts share the end of the loop turn. */
export function createRealEnv(options: { readonly log: Log }): Env {
  const turn = new Turn();
  return {
    clock: createRealClock(turn),
    random: createRealRandom(),
    disk: createRealDisk(),
    network: createRealNetwork(turn),
    log: options.log,
    tls: createRealTls(turn),
    names: realNames,
    descriptors: readDescriptors(),
    memory: readMemory(),
    runSubprocess,
    scrypt: realScrypt,
    matchesBcrypt,
    encrypt,
    openBucket: async (place) => new (await import('./real-bucket.js')).RealBucket(place),
    limitPauses,
    limitCompiler,
  };
}
