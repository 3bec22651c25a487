/** Logs what gossip thinks of the cluster's other nodes. The dashboard shows these lines on its timeline. */
import type { Member, Notify } from '@kvorum/core/swim/io.js';
import type { Env } from '../../env/env.js';
import { decodeGossipMeta } from '../gossip-meta.js';

/** Anybody who reaches the gossip port can cause these lines, so there is a limit for a minute. */
const LINES_MAX = 20;
const MINUTE_MS = 60_000;

const words: Partial<Record<Notify['event']['type'], string>> = {
  suspected: 'node may be dead: it does not answer gossip',
  recovered: 'node answers gossip again',
  died: 'node seems dead: it has not answered gossip for too long',
};

export class SuspicionLog {
  readonly #env: Pick<Env, 'clock' | 'log'>;
  #toldMs: readonly number[] = [];

  constructor(env: Pick<Env, 'clock' | 'log'>) {
    this.#env = env;
  }

  /** @param clusterId of this node; nodes of other clusters are left out */
  tell(type: Notify['event']['type'], member: Member, clusterId: string | undefined): void {
    const message = words[type];
    const told = message === undefined ? undefined : decodeGossipMeta(member.meta);
    if (message === undefined || told === undefined || told.incarnation !== member.node || told.nodeId === 0) return;
    if (clusterId === undefined || told.clusterId !== clusterId) return;
    const { clock, log } = this.#env;
    const nowMs = clock.nowMs();
    this.#toldMs = this.#toldMs.filter((ms) => nowMs - ms < MINUTE_MS);
    if (this.#toldMs.length >= LINES_MAX) return;
    this.#toldMs = [...this.#toldMs, nowMs];
    log.info(message, { nodeId: told.nodeId });
  }
}
