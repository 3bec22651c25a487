/** Decides which nodes a demo has and how they start, from the request and the last run, and saves it for the next. */
import { CommandError } from '../command-error.js';
import { readSavedDemo, type SavedDemo, saveDemo } from './demo-directory.js';
import {
  DASHBOARD_PORT_DEFAULT,
  defaultPorts,
  type DemoOptions,
  DEMO_NODES_MAX,
  DEMO_PORT_DEFAULT,
  firstNodeIds,
  type NodePlace,
  type NodePlan,
  placesOf,
  planNode,
  votersOf,
} from './plan.js';

export interface DemoRequest {
  readonly dir: string;
  /** Default: as in the last run, or 3. */
  readonly nodeCount: number | undefined;
  /** Default: as in the last run, or 30080. */
  readonly port: number | undefined;
  /** Default: derived from `port` if that is set, otherwise as in the last run. */
  readonly peerPort: number | undefined;
  readonly gossipPort: number | undefined;
  readonly isFresh: boolean;
  readonly isJson: boolean;
}

const NODE_COUNT_DEFAULT = 3;

export class DemoSetup {
  readonly #options: DemoOptions;
  /** A place with node id 0 is free, because its node was removed. */
  #places: readonly NodePlace[];
  #isFounded: boolean;
  /** Whether the ports are those of the last run. */
  readonly hasLastPorts: boolean;
  /** 0 for any free port. */
  dashboardPort = 0;

  private constructor(options: DemoOptions, nodeIds: readonly number[], isFounded: boolean, hasLastPorts: boolean) {
    this.#options = options;
    this.hasLastPorts = hasLastPorts;
    this.#places = placesOf(options, nodeIds);
    this.#isFounded = isFounded;
  }

  /** Throws a {@link CommandError} if the request is invalid or does not fit the existing data. */
  static async settle(request: DemoRequest): Promise<DemoSetup> {
    const { dir, nodeCount, isFresh } = request;
    const last = await readSavedDemo(dir, isFresh);
    const saved = isFresh ? undefined : last;
    const savedIds = saved?.format === 2 ? saved.nodeIds : undefined;
    // The command that created the demo also works after a node was removed.
    if (saved !== undefined && nodeCount !== undefined && nodeCount !== saved.nodes && nodeCount !== savedIds?.length)
      throw otherNodes(dir, saved, nodeCount);
    const count = nodeCount ?? saved?.nodes ?? NODE_COUNT_DEFAULT;
    // Also with --fresh, because applications may use them.
    const ports = portsOf(request, last);
    const options = { dir, ...ports, gossipPort: saved?.format === 1 ? undefined : ports.gossipPort };
    const nodeIds = savedIds ?? firstNodeIds(count);
    requirePorts(options, nodeIds.length);
    const isFounded = saved !== undefined && (saved.format === 1 || saved.isFounded);
    const setup = new DemoSetup(options, nodeIds, isFounded, request.port === undefined && last?.port !== undefined);
    if (ports.port === DEMO_PORT_DEFAULT) setup.dashboardPort = DASHBOARD_PORT_DEFAULT;
    else if (ports.port === last?.port) setup.dashboardPort = last.dashboardPort ?? 0;
    return setup;
  }

  /** The places of the nodes that will run. */
  get places(): readonly NodePlace[] {
    return this.#places.filter(({ nodeId }) => nodeId !== 0);
  }

  /** Whether the cluster exists. */
  get isFounded(): boolean {
    return this.#isFounded;
  }

  /** Whether this is a demo of an earlier version, whose nodes are fixed. */
  get isFixed(): boolean {
    return this.#options.gossipPort === undefined;
  }

  /** How many voters a new demo waits for. 0 for an existing one, whose number of voters is unknown. */
  get votersAtStart(): number {
    return this.#isFounded ? 0 : votersOf(this.places.length);
  }

  plan(place: NodePlace): NodePlan {
    return planNode(place, this.places, this.#isFounded);
  }

  async save(): Promise<void> {
    const nodes = this.places.length;
    const nodeIds = this.#places.map(({ nodeId }) => nodeId);
    const { dir, ...ports } = { ...this.#options, dashboardPort: this.dashboardPort };
    await saveDemo(
      dir,
      this.isFixed
        ? { format: 1, nodes, ...ports }
        : { format: 2, nodes, isFounded: this.#isFounded, nodeIds, ...ports },
    );
  }

  /** Call this when the cluster exists. */
  async founded(): Promise<void> {
    if (this.#isFounded) return;
    this.#isFounded = true;
    await this.save();
  }

  /** The place for another node. Throws a {@link CommandError} if there is none. */
  nextPlace(): NodePlace {
    if (this.isFixed) {
      throw new CommandError('failed', 'cannot add nodes: the data of this demo is from an earlier version', {
        code: 'DEMO_FIXED',
        hint: "Start over with: kvorum demo --fresh (deletes the demo's data)",
      });
    }
    const next = placesOf(this.#options, [...this.#places.map(({ nodeId }) => nodeId), 0]).find(
      ({ nodeId }) => nodeId === 0,
    );
    if (next === undefined || next.place > DEMO_NODES_MAX) {
      throw new CommandError('failed', `a demo has at most ${DEMO_NODES_MAX} nodes`, { code: 'DEMO_FULL' });
    }
    return next;
  }

  async added(place: NodePlace): Promise<void> {
    this.#places = this.#places.toSpliced(place.place - 1, 1, place);
    await this.save();
  }

  /** Saves which node runs at each place. */
  async remember(places: readonly NodePlace[]): Promise<void> {
    this.#places = this.#places.map((known) => places.find(({ place }) => place === known.place) ?? known);
    await this.save();
  }
}

/** `--port` moves all ports, because the old ones could overlap with the new. */
function portsOf(asked: DemoRequest, last: SavedDemo | undefined): Required<Omit<DemoOptions, 'dir'>> {
  const port = asked.port ?? last?.port ?? DEMO_PORT_DEFAULT;
  const before = asked.port === undefined ? last : undefined;
  const usual = defaultPorts(port);
  return {
    port,
    peerPort: asked.peerPort ?? before?.peerPort ?? usual.peerPort,
    gossipPort: asked.gossipPort ?? before?.gossipPort ?? usual.gossipPort,
  };
}

function otherNodes(dir: string, saved: SavedDemo, nodeCount: number): CommandError {
  return new CommandError('usage', `the demo in ${dir} has ${saved.nodes} nodes, not ${nodeCount}`, {
    code: 'DEMO_OTHER_NODES',
    hint: "To keep the data, omit --nodes; kvorum demo add adds nodes later. To start over, use --fresh (deletes the demo's data) or another --dir.",
  });
}

/** Checks that the port ranges are valid and don't overlap. */
function requirePorts({ port, peerPort, gossipPort }: DemoOptions, count: number): void {
  const ranges = [
    { flag: '--port', first: port, what: 'HTTP' },
    { flag: '--peer-port', first: peerPort, what: 'peer' },
    ...(gossipPort === undefined ? [] : [{ flag: '--gossip-port', first: gossipPort, what: 'gossip' }]),
  ];
  const most = 65_535 - count + 1;
  for (const [at, { flag, first }] of ranges.entries()) {
    if (first < 1 || first > most) {
      throw wrongPort(
        `${flag}: ${first} is out of range; allowed: 1 to ${most}, because ${count} nodes need ${count} consecutive ports`,
      );
    }
    const other = ranges.slice(0, at).find((before) => Math.abs(before.first - first) < count);
    if (other !== undefined) {
      const taken = count === 1 ? `port ${other.first}` : `ports ${other.first} to ${other.first + count - 1}`;
      const free = Math.max(...ranges.slice(0, at).map((before) => before.first)) + count;
      const advice = free <= most ? `choose another port, for example ${flag} ${free}` : 'choose a lower port';
      throw wrongPort(`${flag}: the demo already uses ${taken} as ${other.what} ports: ${advice}`);
    }
  }
}

function wrongPort(message: string): CommandError {
  return new CommandError('usage', message, { code: 'INVALID_OPTION' });
}
