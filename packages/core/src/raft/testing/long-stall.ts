/**
 * A fault in three parts, which chance alone rarely puts together: a disk stalls, its node crashes, and the answers that
 * the node got meanwhile arrive again after its restart. It finds messages that reveal too much unsynced state.
 */
import { isResponse, type Message } from '../message.js';
import type { RawNode } from '../raw-node.js';
import type { LogIndex, NodeId } from '../types.js';
import type { Dice } from './dice.js';

/** What the fault needs of its group. */
export interface StalledGroup {
  readonly dice: Dice;
  node(id: NodeId): RawNode;
  /** The highest index that any leader has committed. */
  committed(): LogIndex;
  crash(id: NodeId): void;
  deliver(message: Message): void;
}

/** A phase ends after this many steps, if not sooner. */
const PHASE_STEPS_MAX = 400;

/** Per 1000 steps without a leader: an extra tick, so that the victim is usually the first to campaign. */
const EXTRA_TICKS = 300;

export class LongStall {
  readonly #victim: NodeId;
  readonly #group: StalledGroup;
  /**
   * stalled: until an entry is committed that the victim has only in memory; then its leader crashes. leaderless: until
   * it has had time to campaign; then it crashes, too. restarted: it hears only the old answers.
   */
  #phase: 'stalled' | 'leaderless' | 'restarted' | 'over' = 'stalled';
  #stepsLeft = PHASE_STEPS_MAX;
  readonly #answers: Message[] = [];

  constructor(victim: NodeId, group: StalledGroup) {
    this.#victim = victim;
    this.#group = group;
  }

  get isOver(): boolean {
    return this.#phase === 'over';
  }

  blocksDiskOf(id: NodeId): boolean {
    return id === this.#victim && (this.#phase === 'stalled' || this.#phase === 'leaderless');
  }

  /** Call it for each message that is about to arrive. False if the message is lost. */
  letsThrough(message: Message): boolean {
    if (message.to !== this.#victim) return true;
    if (this.#phase === 'restarted') return false;
    if (isResponse(message.type) && !message.reject) this.#answers.push(message);
    return true;
  }

  /** Call it once per step of the group. */
  step(): void {
    const group = this.#group;
    const node = group.node(this.#victim);
    this.#stepsLeft -= 1;
    if (this.#phase === 'stalled') {
      const { stableIndex, lastIndex, leaderId } = node.basicStatus();
      if (stableIndex < Math.min(lastIndex, group.committed()) && leaderId !== 0 && !node.isLeader) {
        group.crash(leaderId);
        this.#begin('leaderless');
      } else if (this.#stepsLeft <= 0) this.#restart();
      return;
    }
    if (node.role === 'follower' && group.dice.hits(EXTRA_TICKS)) node.tick();
    if (this.#phase === 'leaderless') {
      if (this.#stepsLeft <= 0) this.#restart();
      return;
    }
    if (this.#stepsLeft <= 0 || node.isLeader || this.#answers.length === 0) {
      this.#begin('over');
      return;
    }
    const answer = this.#answers[group.dice.below(this.#answers.length)];
    // An answer of a later term would only tell the victim the term that it has forgotten.
    if (answer !== undefined && (answer.term <= node.term || answer.type === 'MsgPreVoteResp')) group.deliver(answer);
  }

  #restart(): void {
    this.#group.crash(this.#victim);
    this.#begin('restarted');
  }

  #begin(phase: 'leaderless' | 'restarted' | 'over'): void {
    this.#phase = phase;
    this.#stepsLeft = PHASE_STEPS_MAX;
  }
}
