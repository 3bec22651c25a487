/** The data directory of a node in memory: a new node at each start. */
import type { Random } from '../../env/env.js';
import { randomHexId } from './data-directory.js';
import { type Founder, introductionsOf } from './founding-directory.js';
import type { IncarnationStore } from './peer-identities.js';
import { type MemberData, type MemberFile, nobodyToMeet } from './member-directory.js';
import type { MemberIdentity } from './member-files.js';

export class MemoryDirectory implements MemberData {
  readonly incarnation: string;
  readonly introductions: IncarnationStore;
  readonly expectsOthers: boolean;
  readonly limitsHistory = true;
  readonly restored = undefined;
  readonly replaces = undefined;
  readonly hasOldData = false;
  readonly oldData = [];
  readonly keptData = [];
  readonly paths = undefined;
  identity: MemberIdentity | undefined;
  readonly #files = new Map<MemberFile, Uint8Array>();

  /** @param founder as for a directory on disk */
  constructor(random: Random, founder?: Founder) {
    const incarnation = randomHexId(random);
    this.incarnation = incarnation;
    this.expectsOthers = founder === undefined;
    this.introductions =
      founder === undefined
        ? nobodyToMeet(incarnation)
        : introductionsOf(founder, incarnation, () => Promise.resolve());
    if (founder === undefined) return;
    const { nodeId, clusterId, voters } = founder;
    this.identity = { nodeId, clusterId, epoch: 1, incarnation, firstVoters: voters };
  }

  becomeMember(identity: Omit<MemberIdentity, 'incarnation'>, nodes: Uint8Array): Promise<void> {
    this.#files.set('NODES', nodes);
    this.identity = { ...identity, incarnation: this.incarnation };
    return Promise.resolve();
  }

  /** Nothing to save: other nodes have to join this one again after its next start anyway. */
  openToOthers(): Promise<void> {
    return Promise.resolve();
  }

  /** Nothing to save: a node in memory remembers nothing after a restart. */
  expectOthers(): Promise<void> {
    return Promise.resolve();
  }

  read(name: MemberFile): Promise<Uint8Array | undefined> {
    return Promise.resolve(this.#files.get(name));
  }

  write(name: MemberFile, content: Uint8Array): Promise<void> {
    this.#files.set(name, content);
    return Promise.resolve();
  }

  /** Nothing to remove: the introductions are only in memory. */
  forgetIntroductions(): Promise<void> {
    return Promise.resolve();
  }

  /** No other program sees this data. */
  allowPlaced(): Promise<void> {
    return Promise.resolve();
  }

  /** A node in memory has no old data. */
  retireOldData(): Promise<string> {
    return Promise.reject(new Error('a node without a disk was asked for its old data'));
  }

  /** A node in memory sets nothing aside. */
  lookForKeptData(): Promise<void> {
    return Promise.resolve();
  }

  forgetDeletedData(): Promise<void> {
    return Promise.resolve();
  }

  keepReplica(): Promise<void> {
    return Promise.reject(new Error('a node without a disk was asked to set a replica aside'));
  }

  close(): Promise<void> {
    return Promise.resolve();
  }
}
