/** An open session. */
import type { SessionWindow } from './session-window.js';

export interface Session {
  readonly id: number;
  readonly idleMs: number;
  readonly window: SessionWindow;
}
