/**
 * Runs the nodes of a demo as child processes and polls their state. A node that ends stays down until a user restarts
 * it. Reports everything to `onEvent`.
 */
import { defaultShard, fetchStatus, nodeStatus } from '../client/node-status.js';
import { CommandError } from '../command-error.js';
import { ClusterObserver, type Observation } from './cluster-observer.js';
import type { DemoEvent } from './events.js';
import { type NodeEnd, NodeProcess } from './node-process.js';
import { type NodePlace, type NodePlan, nodeName } from './plan.js';

export interface SupervisorDeps {
  readonly script: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** The current command line for the node at a place. */
  readonly plan: (place: NodePlace) => NodePlan;
  readonly onEvent: (event: DemoEvent) => void;
  /** The command that a user types to start the nodes that are down. */
  readonly startCommand: string;
}

/** A node, as it is printed. */
export interface ShownNode {
  readonly id: number;
  readonly role: string;
  readonly url: string;
  readonly pid: number | undefined;
}

export interface StartRequest {
  /** The start is complete when this many nodes are voters. */
  readonly voters: number;
  /** How long to wait for those voters. */
  readonly patienceMs: number;
}

/** The time between two polls. */
const POLL_MS = 250;
const STATUS_TIMEOUT_MS = 1000;
/** Longer than a node's own drain timeout. */
const STOP_TIMEOUT_MS = 10_000;
/** The time limit for a new node to join. */
const JOIN_TIMEOUT_MS = 30_000;
/** Enough for an election on a busy machine. */
const ELECTION_PATIENCE_MS = 10_000;

interface Slot {
  readonly place: NodePlace;
  /** The node's current id; 0 until it has joined. */
  id: number;
  process: NodeProcess | undefined;
  /** Whether it ended because it was removed from the cluster. */
  isRemoved: boolean;
  /** Whether it answers. */
  isUp: boolean;
  /** Whether it serves requests. */
  isReady: boolean;
  role: string;
}

interface Waiter {
  readonly isDone: () => boolean;
  readonly resolve: () => void;
}

export class Supervisor {
  readonly #deps: SupervisorDeps;
  readonly #slots: Slot[];
  readonly #observer = new ClusterObserver();
  #timer: NodeJS.Timeout | undefined;
  #polling: Promise<void> = Promise.resolve();
  #isClosing = false;
  #waiters: Waiter[] = [];

  constructor(deps: SupervisorDeps, places: readonly NodePlace[]) {
    this.#deps = deps;
    this.#slots = places.map(slotAt);
  }

  get nodes(): readonly ShownNode[] {
    return this.#slots.map(({ id, place, process, role, isUp }) => {
      const isOut = isUp && this.#observer.leader !== undefined && !this.#observer.isMember(id);
      return { id, role: isOut ? 'outside' : role, url: place.url, pid: process?.pid };
    });
  }

  /** All places with the current ids; 0 for a node that was removed. */
  get places(): readonly NodePlace[] {
    return this.#slots.map(({ place, id, isRemoved }) => ({ ...place, nodeId: isRemoved ? 0 : id }));
  }

  /**
   * Starts all nodes. Resolves when each is ready or has ended and the cluster has its voters, or after `patienceMs`.
   */
  async start({ voters, patienceMs }: StartRequest): Promise<void> {
    const starting = this.#slots.map((slot) => this.#spawn(slot, false).ready);
    this.#poll();
    const isThere = (): boolean => this.#haveVoters(voters) && this.#areMembersReady();
    const all = Promise.all(starting).then((ups) =>
      ups.some((id) => id !== undefined) ? this.#until(isThere, patienceMs) : undefined,
    );
    await Promise.race([all, this.#until(() => false, patienceMs)]);
  }

  /** The nodes that are down, without removed ones. */
  get down(): readonly number[] {
    return this.#slots.filter(({ process, isRemoved }) => process === undefined && !isRemoved).map(({ id }) => id);
  }

  /** Starts a node that is down. Resolves with its id when it is ready; the id may have changed. */
  async startNode(id: number): Promise<number> {
    const slot = this.#slotOf(id);
    if (slot.process !== undefined)
      throw new CommandError('failed', `node ${id} is already running`, { code: 'RUNNING' });
    await this.#startOne(slot);
    return slot.id;
  }

  /** Starts a node at a new place. Resolves with its id when it has joined. */
  async addNode(place: NodePlace): Promise<number> {
    const slot = slotAt(place);
    this.#slots.push(slot);
    // While a node is down, a new one is not ready until it has replaced that one.
    const isOneDown = (): boolean => this.#slots.some(({ process, isRemoved }) => process === undefined && !isRemoved);
    const serves = (): boolean => slot.isReady || (slot.role === 'learner' && isOneDown());
    try {
      await this.#startOne(slot);
      if (await this.#until(() => serves() && this.#observer.isMember(slot.id), JOIN_TIMEOUT_MS)) return slot.id;
      throw new CommandError('failed', `the new node did not join within ${JOIN_TIMEOUT_MS} ms; see ${place.logPath}`);
    } catch (error) {
      await slot.process?.stop();
      this.#slots.splice(this.#slots.indexOf(slot), 1);
      throw error;
    }
  }

  /** Stops a node cleanly. Resolves when its process has ended. */
  async stopNode(id: number): Promise<void> {
    await this.#running(id).stop();
  }

  /** Kills a node. Resolves when its process has ended. */
  async killNode(id: number): Promise<void> {
    await this.#running(id).kill();
  }

  /** The leader, after waiting for an election if necessary. Throws at once if too few nodes run for one. */
  async requireLeader(): Promise<number> {
    const find = (): number | undefined =>
      this.#slots.find(({ id, process }) => id === this.#observer.leader && process !== undefined)?.id;
    if (find() === undefined && this.#missingVoters() === 0) {
      await this.#until(() => find() !== undefined, ELECTION_PATIENCE_MS);
    }
    const leader = find();
    if (leader !== undefined) return leader;
    const missing = this.#missingVoters();
    if (missing === 0) {
      throw new CommandError(
        'failed',
        `no leader was elected within ${ELECTION_PATIENCE_MS} ms: see the log files in the directory of the demo`,
        { code: 'NO_LEADER' },
      );
    }
    const down = `${this.down.length} of ${this.#slots.filter(({ isRemoved }) => !isRemoved).length} nodes are down`;
    throw new CommandError('failed', `no leader: ${down}; start at least ${missing} of them`, {
      code: 'NO_LEADER',
      hint: `Start the nodes with: ${this.#deps.startCommand}`,
    });
  }

  /** Stops all nodes cleanly. Idempotent. */
  async close(): Promise<void> {
    this.#isClosing = true;
    clearTimeout(this.#timer);
    await Promise.all(this.#slots.flatMap(({ process }) => (process === undefined ? [] : [process.stop()])));
    await this.#polling;
  }

  /** Kills all nodes. */
  killAll(): void {
    this.#isClosing = true;
    clearTimeout(this.#timer);
    for (const { process } of this.#slots) void process?.kill();
  }

  async #startOne(slot: Slot): Promise<void> {
    const process = this.#spawn(slot, true);
    if ((await process.ready) !== undefined) return;
    const { message, exitCode } = await process.ended;
    throw new CommandError('failed', `${nodeName(slot.id)} could not start: ${message}`, {
      code: 'NODE_FAILED',
      fields: { exitCode },
    });
  }

  /** How many voters must be started to have a majority. */
  #missingVoters(): number {
    const { voters } = this.#observer;
    // Without a leader, the voters may be unknown. Then all nodes count.
    const all = voters.length === 0 ? this.#slots.map(({ id }) => id) : voters;
    const running = this.#slots.filter(({ id, process }) => process !== undefined && all.includes(id));
    return Math.max(0, Math.floor(all.length / 2) + 1 - running.length);
  }

  /** Whether there are this many voters, and the nodes themselves know it. */
  #haveVoters(count: number): boolean {
    const voting = this.#slots.filter(({ role }) => role === 'leader' || role === 'follower');
    return this.#observer.voters.length >= count && voting.length >= count;
  }

  /** Whether there is a leader, and all running members are ready. */
  #areMembersReady(): boolean {
    const { leader } = this.#observer;
    const members = this.#slots.filter(({ id, process }) => process !== undefined && this.#observer.isMember(id));
    return leader !== undefined && members.every(({ isReady }) => isReady);
  }

  #slotOf(id: number): Slot {
    const slot = this.#slots.find((each) => each.id === id);
    if (slot !== undefined) return slot;
    const ids = this.#slots.flatMap((each) => (each.id === 0 ? [] : [each.id])).join(', ');
    throw new CommandError('usage', `no node ${id} in this demo (node ids: ${ids})`, { code: 'INVALID_ARGUMENT' });
  }

  #running(id: number): NodeProcess {
    const { process } = this.#slotOf(id);
    if (process !== undefined) return process;
    throw new CommandError('failed', `node ${id} is not running`, { code: 'NOT_RUNNING' });
  }

  #spawn(slot: Slot, isRestart: boolean): NodeProcess {
    if (this.#isClosing) throw new CommandError('failed', 'the demo is stopping', { code: 'STOPPED' });
    const { script, env, plan, onEvent } = this.#deps;
    const process = new NodeProcess({ plan: plan(slot.place), script, env, stopTimeoutMs: STOP_TIMEOUT_MS });
    slot.process = process;
    slot.isRemoved = false;
    slot.role = 'starting';
    void process.ready.then((id) => {
      if (id === undefined || slot.process !== process) return;
      slot.isUp = true;
      this.#rename(slot, id);
      // New nodes of a new demo have nothing to catch up with.
      if (isRestart) this.#observer.nodeStarted(slot.id);
      onEvent({ event: 'started', node: slot.id });
    });
    void process.ended.then((end) => this.#nodeEnded(slot, end));
    return process;
  }

  #nodeEnded(slot: Slot, { how, exitCode, isRemoved, message }: NodeEnd): void {
    const node = slot.id;
    slot.process = undefined;
    slot.isRemoved = isRemoved;
    slot.isUp = false;
    slot.isReady = false;
    slot.role = how === 'ended' ? 'down' : how;
    this.#observer.nodeEnded(node);
    this.#deps.onEvent(how === 'ended' ? { event: how, node, exitCode, message } : { event: how, node });
    if (this.#isClosing || this.#slots.some(({ process }) => process !== undefined)) return;
    this.#deps.onEvent({ event: 'allDown', startCommand: this.#deps.startCommand });
  }

  /** Polls all nodes, again and again. */
  #poll(): void {
    this.#polling = this.#look().then(() => {
      if (!this.#isClosing) this.#timer = setTimeout(() => this.#poll(), POLL_MS);
    });
  }

  async #look(): Promise<void> {
    const seen = await Promise.all(this.#slots.filter(({ isUp }) => isUp).map((slot) => this.#ask(slot)));
    if (this.#isClosing) return;
    const events = this.#observer.observe(seen.flatMap((each) => each ?? []));
    for (const event of events) this.#deps.onEvent(event);
    const done = this.#waiters.filter(({ isDone }) => isDone());
    this.#waiters = this.#waiters.filter((waiter) => !done.includes(waiter));
    for (const { resolve } of done) resolve();
  }

  /** Resolves with true once a poll shows that `isDone`, or with false after `patienceMs`. */
  #until(isDone: () => boolean, patienceMs: number): Promise<boolean> {
    return new Promise((resolve) => {
      const timer = setTimeout(() => {
        this.#waiters = this.#waiters.filter((each) => each !== waiter);
        resolve(false);
      }, patienceMs);
      timer.unref();
      const waiter = {
        isDone,
        resolve: () => {
          clearTimeout(timer);
          resolve(true);
        },
      };
      this.#waiters.push(waiter);
    });
  }

  async #ask(slot: Slot): Promise<Observation | undefined> {
    const { place, process } = slot;
    try {
      const endpoint = { host: '127.0.0.1', port: place.port, url: place.url };
      const { status } = await fetchStatus(endpoint, STATUS_TIMEOUT_MS).catch(async (error: unknown) => {
        if (!(error instanceof CommandError) || error.exit !== 'denied') throw error;
        // The user has turned rights on.
        return { status: nodeStatus.parse(await process?.status(STATUS_TIMEOUT_MS)) };
      });
      const shard = defaultShard(status);
      if (shard === undefined || slot.process !== process) return undefined;
      slot.isReady = status.isReady;
      this.#rename(slot, status.nodeId);
      const { role, term, commitIndex, appliedIndex } = shard;
      const members = new Map(status.members.map(({ nodeId, membership }) => [nodeId, membership]));
      slot.role = members.get(slot.id) === 'learner' ? 'learner' : role;
      return { node: slot.id, role, term, commitIndex, appliedIndex, members };
    } catch {
      // The node is starting or stopping. If its process ends, that is reported separately.
      return undefined;
    }
  }

  /** A node that was removed or lost its data gets a new id. */
  #rename(slot: Slot, id: number): void {
    const before = slot.id;
    if (id === 0 || id === before) return;
    slot.id = id;
    if (before === 0) return;
    this.#observer.nodeRenumbered(id, before);
    this.#deps.onEvent({ event: 'renumbered', node: id, before });
  }
}

function slotAt(place: NodePlace): Slot {
  const state = { process: undefined, isRemoved: false, isUp: false, isReady: false, role: 'starting' };
  return { place, id: place.nodeId, ...state };
}
