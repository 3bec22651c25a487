/**
 * What a node does when another node refuses its connection: it stops, asks whether it is still a member, or logs a
 * warning.
 */
import type { Clock, Log } from '../env/env.js';
import { LogLimiter } from '../env/log-limiter.js';
import { NodeFailedError } from './errors.js';
import type { Lifecycle } from './lifecycle.js';
import { PASSING_REASONS, type Refusal } from '../transport/handshake-codec.js';

export interface RefusalsDeps {
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly log: Pick<Log, 'error'>;
  readonly lifecycle: Pick<Lifecycle, 'state' | 'fail'>;
  /**
   * With a registry, a new node may run at the address of a replaced one, and peers with the old address give up by
   * themselves. A peer that does not know a new node yet learns of it soon.
   */
  readonly directory: { readonly hasRegistry: boolean };
  readonly removalWatch: { suspectRemoval(): void };
}

export class Refusals {
  readonly #deps: RefusalsDeps;
  /** Refused connections are repeated, which must not fill the log. */
  readonly #limiter: LogLimiter;

  constructor(deps: RefusalsDeps) {
    this.#deps = deps;
    this.#limiter = new LogLimiter(deps.clock);
  }

  handle(peer: number, refusal: Refusal): void {
    const { lifecycle, removalWatch } = this.#deps;
    const { reason, message } = refusal;
    // A refused identity stops this node only while it is forming. A wiped node never finishes forming, so a later
    // refusal means that the other node has old data.
    const isNotItself = reason === 'incarnation' || reason === 'removed';
    if (isNotItself && lifecycle.state === 'forming') {
      lifecycle.fail(new NodeFailedError('identityRefused', message));
      return;
    }
    if (reason === 'removed' || reason === 'otherEpoch') removalWatch.suspectRemoval();
    this.#logUnlessPassing(peer, refusal);
  }

  /** Leaves out refusals that resolve themselves, and logs each kind at most once a minute. */
  #logUnlessPassing(peer: number, { reason, message }: Refusal): void {
    const { log, directory } = this.#deps;
    const isOutdated = (reason === 'wrongNode' || reason === 'unknownNode') && directory.hasRegistry;
    if (PASSING_REASONS.has(reason) || isOutdated) return;
    if (this.#limiter.isDue(`${peer} ${reason}`))
      log.error(`node ${peer} rejects this node: ${message}`, { peer, reason, detail: message });
  }
}
