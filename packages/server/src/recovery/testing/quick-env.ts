/** Helpers for tests of the offline recovery. */
import type { Env } from '../../env/env.js';
import { createRealEnv } from '../../env/real-env.js';
import { silentLog } from '../../env/silent-log.js';

export const text = (bytes: Uint8Array | undefined) =>
  bytes === undefined ? undefined : new TextDecoder().decode(bytes);

/** The stores here are intact. Testing them in separate processes would take most of the time. */
export const quickEnv: Env = { ...createRealEnv({ log: silentLog }), runSubprocess: undefined };
