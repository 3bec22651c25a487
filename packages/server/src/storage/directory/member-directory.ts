/**
 * A data directory in use: locked against other processes, and updated with what the cluster says about its node. Its
 * files are in member-files.ts.
 *
 * It never opens a foreign directory, nor data as a member that no cluster has admitted. Old data beside `next/` is
 * only moved away, never changed.
 */
import { assert } from '@kvorum/core/base/assert.js';
import type { Disk, DiskLock } from '../../env/disk.js';
import { replaceFile } from '../../env/replace-file.js';
import { DataDirectoryError, type DataDirectoryDeps, lockDirectory, refusedFile } from './data-directory.js';
import { NEXT, renameFolder, retireOldData, settleMoves } from './directory-moves.js';
import { createFounding, drawOwnCluster, type Founder, type FoundingContent } from './founding-directory.js';
import { findKeptData, keepReplica, type KeptData, type LastKept, retiredName } from './kept-data.js';
import { PeerIdentities, type IncarnationStore } from './peer-identities.js';
import {
  adaptRestored,
  createCandidate,
  leaveFoundingFormat,
  type MemberContent,
  type MemberIdentity,
  PLACED_FORMAT,
  raiseFormat,
  readContent,
  saveExpectation,
  writeIdentity,
} from './member-files.js';
import { isNameOfDisk } from './names-of-disk.js';
import type { NodeOfData, OldData } from './old-data.js';
import { RESTORING } from './restore-leftovers.js';
import type { RestoredData } from './restored-data.js';
import { isHexId, ChecksummedFileError } from '../checksummed-file.js';

/** What a creation that was interrupted before FORMAT may leave, beside data that was moved away. */
const OWN_BEFORE_FORMAT =
  /^(\.?LOCK.*|(CANDIDATE|IDENTITY|INCARNATIONS)(\.tmp)?|FORMAT\.tmp|(removed|damaged|kept)-.*)$/;

/** Further files, each replaced as a whole. */
export type MemberFile = 'PROMISES' | 'NODES' | 'GOSSIP_KEYS' | 'ADDRESSES' | 'BACKUPS';

/** The persistent data of a node: an open, locked data directory, or its counterpart in memory. */
export interface MemberData {
  readonly incarnation: string;
  /** The node whose data this replaces. */
  readonly replaces: NodeOfData | undefined;
  /** Undefined until a cluster has admitted the node. */
  readonly identity: MemberIdentity | undefined;
  /** Nodes that must meet before a new cluster starts: all that create it together. Complete if there are none. */
  readonly introductions: IncarnationStore;
  /**
   * Whether unknown nodes may join: not if this one was created alone or with a fixed list, unless its options say so.
   */
  readonly expectsOthers: boolean;
  /** False for a cluster created by a version that kept all history: that continues until somebody changes it. */
  readonly limitsHistory: boolean;
  /** Set if the data came from a backup. Such a node never joins a cluster: it begins one. */
  readonly restored: RestoredData | undefined;
  /** The folders of log and stores; undefined in memory. */
  readonly paths: { readonly wal: string; readonly stores: string } | undefined;
  /** Whether there is old data beside the data in use. */
  readonly hasOldData: boolean;
  /** The cluster has given this node its identity. Durable when it resolves; `nodes` is the first content of NODES. */
  becomeMember(identity: Omit<MemberIdentity, 'incarnation'>, nodes: Uint8Array): Promise<void>;
  /**
   * Call it before other nodes can connect: a node that started alone gets a unique cluster id. Durable when it
   * resolves.
   */
  openToOthers(): Promise<void>;
  /**
   * Others have joined a node that started alone: from its next start on it accepts them, whatever its options say.
   * Durable when it resolves.
   */
  expectOthers(): Promise<void>;
  /** Undefined if the file does not exist. Fails with DiskError. */
  read(name: MemberFile): Promise<Uint8Array | undefined>;
  /** Durable when it resolves. Calls for one file must not overlap. */
  write(name: MemberFile, content: Uint8Array): Promise<void>;
  /**
   * Removes the introductions, once NODES and the registry have all of their content and every node has a version that
   * works without them. Durable when it resolves. Does nothing if there are none. Can be repeated after a full disk.
   * Must not overlap with {@link expectOthers}.
   */
  forgetIntroductions(): Promise<void>;
  /** Call it before a placed replica is stored: older programs then refuse the directory. Durable when it resolves. */
  allowPlaced(): Promise<void>;
  /** Data of earlier nodes that was not moved away yet. */
  readonly oldData: readonly OldData[];
  /**
   * Moves one of `oldData` away, once the cluster has replaced its node for good. Returns its new path. Calls must not
   * overlap.
   */
  retireOldData(old: OldData): Promise<string>;
  /** What repairs have set aside. */
  readonly keptData: readonly KeptData[];
  /** Call it after the start. */
  lookForKeptData(): Promise<void>;
  /** Call it now and then while there is such data: a person may delete it. Reads only the names of the folders. */
  forgetDeletedData(): Promise<void>;
  /** Sets a closed replica aside. Durable when it resolves. */
  keepReplica(shard: number): Promise<void>;
  /** Waits for a running change, so that the next process finds a complete directory. Idempotent. */
  close(): Promise<void>;
}

class MemberDirectory implements MemberData {
  readonly incarnation: string;
  readonly replaces: NodeOfData | undefined;
  readonly introductions: IncarnationStore;
  readonly expectsOthers: boolean;
  readonly limitsHistory: boolean;
  readonly restored: RestoredData | undefined;
  identity: MemberIdentity | undefined;
  oldData: readonly OldData[];
  keptData: readonly KeptData[] = [];
  #lastKept: LastKept | undefined;
  #changing: Promise<unknown> = Promise.resolve();
  #isClosed = false;
  /** From the next start on. */
  #isExpecting = false;
  /** Set while the directory has format 1. */
  #founding: FoundingContent | undefined;
  readonly #deps: DataDirectoryDeps;
  readonly #root: string;
  readonly #lock: DiskLock;
  readonly #path: string;

  constructor(deps: DataDirectoryDeps, root: string, lock: DiskLock, content: MemberContent) {
    const { path, incarnation, founding } = content;
    this.#deps = deps;
    this.#root = root;
    this.#lock = lock;
    this.#path = path;
    this.#founding = founding;
    this.incarnation = incarnation;
    this.replaces = content.replaces;
    this.identity = content.identity;
    this.oldData = content.oldData;
    this.introductions = founding?.introductions ?? nobodyToMeet(incarnation);
    this.expectsOthers = content.expectsOthers;
    this.limitsHistory = founding?.limitsHistory ?? true;
    this.restored = content.restored;
  }

  get hasOldData(): boolean {
    return this.#path !== this.#root;
  }

  get paths(): { readonly wal: string; readonly stores: string } {
    return { wal: `${this.#path}/wal`, stores: `${this.#path}/shards` };
  }

  async becomeMember(identity: Omit<MemberIdentity, 'incarnation'>, nodes: Uint8Array): Promise<void> {
    assert(this.identity === undefined, 'a data directory has one identity');
    await this.write('NODES', nodes);
    const member = { ...identity, incarnation: this.incarnation };
    await writeIdentity(this.#deps, this.#path, member);
    this.identity = member;
  }

  async openToOthers(): Promise<void> {
    const { identity } = this;
    if (this.expectsOthers || identity?.firstVoters.length !== 1) return;
    const made = await drawOwnCluster(this.#deps, this.#path);
    const { clusterId } = made;
    assert(isHexId(clusterId), 'IDENTITY was read before');
    this.identity = { ...identity, clusterId };
    this.#founding &&= { ...this.#founding, made };
  }

  async expectOthers(): Promise<void> {
    if (this.expectsOthers || this.#isExpecting || this.#isClosed || this.identity?.firstVoters.length !== 1) return;
    const made = await this.#change(saveExpectation(this.#deps, this.#path));
    this.#founding &&= { ...this.#founding, made };
    this.#isExpecting = true;
  }

  async read(name: MemberFile): Promise<Uint8Array | undefined> {
    const path = `${this.#path}/${name}`;
    return (await this.#deps.disk.exists(path)) ? this.#deps.disk.readFile(path) : undefined;
  }

  write(name: MemberFile, content: Uint8Array): Promise<void> {
    return replaceFile(this.#deps, `${this.#path}/${name}`, content, 'registry');
  }

  async forgetIntroductions(): Promise<void> {
    const { identity } = this;
    const founding = this.#founding;
    if (founding === undefined || this.#isClosed) return;
    assert(identity !== undefined && this.introductions.isComplete(), 'the nodes have met');
    await this.#changeInTurn(() => leaveFoundingFormat(this.#deps, this.#path, identity, founding.made));
    this.#founding = undefined;
  }

  allowPlaced(): Promise<void> {
    return this.#changeInTurn(() => raiseFormat(this.#deps, this.#path, PLACED_FORMAT));
  }

  retireOldData(old: OldData): Promise<string> {
    return this.#changeInTurn(() => this.#moveAway(old));
  }

  lookForKeptData(): Promise<void> {
    return this.#changeInTurn(() => this.#findKeptData());
  }

  forgetDeletedData(): Promise<void> {
    return this.#changeInTurn(async () => {
      const names = await this.#deps.disk.list(this.#root);
      this.keptData = this.keptData.filter(({ folder }) => folder === undefined || names.includes(folder));
    });
  }

  keepReplica(shard: number): Promise<void> {
    return this.#changeInTurn(async () => {
      this.#lastKept = await keepReplica(this.#deps, { root: this.#root, path: this.#path, shard }, this.#lastKept);
      await this.#findKeptData();
    });
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#changing;
    await this.#lock.release();
  }

  #change<T>(change: Promise<T>): Promise<T> {
    // The caller of the change gets the failure. Each result would hold all earlier ones.
    this.#changing = Promise.allSettled([this.#changing, change]).then(() => undefined);
    return change;
  }

  /** After all earlier changes: none may write an older format over a newer one, or choose the same folder. */
  #changeInTurn<T>(change: () => Promise<T>): Promise<T> {
    return this.#change(this.#changing.then(change));
  }

  async #findKeptData(): Promise<void> {
    this.keptData = await findKeptData(this.#deps.disk, this.#root, this.oldData);
  }

  async #moveAway(old: OldData): Promise<string> {
    const [deps, root] = [this.#deps, this.#root];
    assert(this.oldData.includes(old), 'the old data is there');
    const as = await retiredName(deps.disk, old.path);
    const name = await (old.path === root
      ? retireOldData(deps, root, as)
      : renameFolder(deps, root, old.path.slice(root.length + 1), as));
    this.oldData = this.oldData.filter((one) => one !== old);
    await this.#findKeptData();
    return `${root}/${name}`;
  }
}

/** For a node that joined others, which know each other already. */
export function nobodyToMeet(incarnation: string): IncarnationStore {
  return new PeerIdentities({ nodeId: 0, incarnation, configuredNodes: [] }, () => Promise.resolve());
}

/**
 * Opens the directory, or creates it if it is missing or empty. Fails with DataDirectoryError or DiskError.
 *
 * @param founder the identity in the options of a node that creates a new cluster; undefined: it looks for its cluster,
 * or creates one that others can join
 */
export async function openMemberDirectory(
  deps: DataDirectoryDeps,
  root: string,
  founder?: Founder,
): Promise<MemberData> {
  return withLock(deps, root, async (lock) => {
    await settleMoves(deps, root);
    const { disk } = deps;
    const isBeside = await disk.exists(`${root}/${NEXT}`);
    const path = isBeside ? `${root}/${NEXT}` : root;
    // Beside old data, a member without FORMAT is damaged. Elsewhere it would have been refused before, so this is an
    // interrupted creation.
    const isBegun = (await disk.exists(`${path}/FORMAT`)) || (isBeside && (await disk.exists(`${path}/IDENTITY`)));
    if (!isBegun)
      await (founder === undefined || isBeside ? createCandidate(deps, path) : createFounding(deps, path, founder));
    else if (!isBeside) await adaptRestored(deps, path, founder);
    return new MemberDirectory(deps, root, lock, await readContent(deps, root, path, founder));
  });
}

/**
 * Starts anew beside data that is damaged or that its cluster has removed, or opens an earlier new start. The old data
 * stays unchanged. Fails with DataDirectoryError or DiskError.
 *
 * @param replaces the owner of the old data, if that can still be read
 * @param unusable what to do with an earlier new start that cannot be used: it is set aside as `removed`, or as
 * `damaged` if it may be needed
 */
export async function beginBesideOldData(
  deps: DataDirectoryDeps,
  root: string,
  replaces: NodeOfData | undefined,
  unusable?: 'removed' | 'damaged',
): Promise<MemberData> {
  return withLock(deps, root, async (lock) => {
    await settleMoves(deps, root);
    const path = `${root}/${NEXT}`;
    if (unusable !== undefined && (await deps.disk.exists(path)))
      await renameFolder(deps, root, NEXT, unusable === 'removed' ? await retiredName(deps.disk, path) : unusable);
    if (!(await deps.disk.exists(path))) {
      await deps.disk.makeDir(path);
      await createCandidate(deps, path, replaces);
    }
    return new MemberDirectory(deps, root, lock, await readContent(deps, root, path));
  });
}

/**
 * Gives a new incarnation to a node that was admitted and removed before it knew. Fails with DataDirectoryError or
 * DiskError.
 */
export async function renewCandidate(deps: DataDirectoryDeps, root: string): Promise<MemberData> {
  return withLock(deps, root, async (lock) => {
    await settleMoves(deps, root);
    const next = `${root}/${NEXT}`;
    const path = (await deps.disk.exists(next)) ? next : root;
    const { identity, replaces } = await readContent(deps, root, path);
    assert(identity === undefined, 'a member keeps its incarnation');
    // The old promises were for a cluster that exists by now.
    if (await deps.disk.exists(`${path}/PROMISES`)) {
      await deps.disk.remove(`${path}/PROMISES`);
      // Beside the new incarnation, they would count as damaged.
      await deps.disk.syncDir(path);
    }
    await createCandidate(deps, path, replaces);
    return new MemberDirectory(deps, root, lock, await readContent(deps, root, path));
  });
}

async function withLock(
  deps: DataDirectoryDeps,
  root: string,
  open: (lock: DiskLock) => Promise<MemberData>,
): Promise<MemberData> {
  const lock = await lockDirectory(deps.disk, root, refuseForeign);
  try {
    await refuseForeign(deps.disk, root);
    return await open(lock);
  } catch (error) {
    await lock.release();
    if (!(error instanceof ChecksummedFileError)) throw error;
    throw refusedFile(root, error);
  }
}

/**
 * A data directory of kvorum has a file FORMAT, or its folder `next` has one during a move, or it has only the remains
 * of an interrupted creation.
 */
async function refuseForeign(disk: Disk, path: string): Promise<void> {
  const names = await disk.list(path);
  if (names.includes('FORMAT') || (await disk.exists(`${path}/${NEXT}/FORMAT`))) return;
  if (names.includes(RESTORING))
    throw new DataDirectoryError(
      'DATA_DIR_FOREIGN',
      path,
      `a restore into "${path}" has not finished; run kvorum restore again`,
    );
  const foreign = names.find((name) => !OWN_BEFORE_FORMAT.test(name) && !isNameOfDisk(name));
  if (foreign === undefined) return;
  const what = `"${path}" is not empty (it contains "${foreign}"), and is not a kvorum data directory`;
  throw new DataDirectoryError('DATA_DIR_FOREIGN', path, `${what}; choose an empty or new directory`);
}
