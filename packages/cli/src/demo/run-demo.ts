/** Runs a demo, from the first checks until all nodes have stopped. */
import { CommandError } from '../command-error.js';
import { exitCodes } from '../exit-codes.js';
import { makeFolder, removeIfEmpty } from '../make-folder.js';
import type { Terminal } from '../terminal.js';
import { type ControlDone, type ControlRequest, listenControl } from './control.js';
import { DashboardRelay } from './dashboard-relay.js';
import { removeDemoData } from './demo-directory.js';
import { DemoKeyspace } from './demo-keyspace.js';
import type { NodePlace } from './plan.js';
import { type DemoRequest, DemoSetup } from './demo-setup.js';
import { demoCommandLine, DemoScreen } from './demo-screen.js';
import { requireFreePorts } from './ports.js';
import { Supervisor } from './supervisor.js';

/** How long to wait for the first election. Then the table is printed anyway. */
const START_PATIENCE_MS = 30_000;
/** The nodes of a killed demo need time to stop and free their ports. */
const STALE_PATIENCE_MS = 10_000;
/**
 * One Ctrl-C may send two signals: the terminal signals the whole process group, and npm passes its signal on. A second
 * signal this soon is ignored.
 */
const ECHO_MS = 500;
const PARENT_CHECK_MS = 250;

/** What other terminals can control. */
interface RunningDemo {
  readonly setup: DemoSetup;
  readonly supervisor: Supervisor;
  readonly onAdded: (place: NodePlace) => void;
  /** Two new nodes at once would get the same place. */
  isAdding?: boolean;
}

/** Runs until a signal. Resolves with the exit code. */
export async function runDemo(terminal: Terminal, script: string, asked: DemoRequest): Promise<number> {
  terminal.control.outliveReaders();
  const made = await makeFolder(asked.dir);
  try {
    return await runIn(terminal, script, asked);
  } catch (error) {
    // If the demo can't start, leave no directory behind.
    await removeIfEmpty(made);
    throw error;
  }
}

async function runIn(terminal: Terminal, script: string, asked: DemoRequest): Promise<number> {
  const { dir } = asked;
  const running: { demo?: RunningDemo } = {};
  const control = await listenControl(dir, (request) => execute(running.demo, request));
  const stop = listenForSignals(terminal);
  try {
    const setup = await DemoSetup.settle(asked);
    await requireFreePorts(setup.places, control.wasStale ? STALE_PATIENCE_MS : 0);
    if (asked.isFresh) await removeDemoData(dir);
    await setup.save();
    return await follow(terminal, script, asked, setup, stop, running);
  } finally {
    await control.close();
    stop.close();
  }
}

async function follow(
  terminal: Terminal,
  script: string,
  { dir, isJson }: DemoRequest,
  setup: DemoSetup,
  stop: DemoStop,
  running: { demo?: RunningDemo },
): Promise<number> {
  const { stdout, env, commandName } = terminal;
  const { places, hasLastPorts, isFixed } = setup;
  const screen = new DemoScreen(stdout, { isJson, commandName, dir, isFixed });
  screen.starting(places, hasLastPorts);
  const supervisor = new Supervisor(
    {
      ...{ script, env, startCommand: `${demoCommandLine('kvorum', dir)} start` },
      plan: (place) => setup.plan(place),
      onEvent: (event) => screen.event(event),
    },
    places,
  );
  const relay = new DashboardRelay(() =>
    supervisor.nodes.flatMap(({ pid, url }) => (pid === undefined ? [] : Number(new URL(url).port))),
  );
  const ending = new AbortController();
  const keyspace = new DemoKeyspace(terminal, screen, ending.signal);
  running.demo = { setup, supervisor, onAdded: (place) => void keyspace.followMoves(place) };
  stop.second.then(
    () => supervisor.killAll(),
    () => undefined,
  );
  try {
    const request = { voters: setup.votersAtStart, patienceMs: START_PATIENCE_MS };
    const start = supervisor.start(request).then(() => true);
    const isStarted = await Promise.race([start, stop.first.then(() => false)]);
    if (isStarted && supervisor.nodes.every(({ pid }) => pid === undefined)) {
      throw new CommandError('cannotStart', 'no node could start', { hint: `See ${dir}/node-1.log.` });
    }
    if (isStarted) {
      await setup.founded();
      const dashboard = await relay.listen(setup.dashboardPort);
      setup.dashboardPort = Number(new URL(dashboard).port);
      await setup.save();
      screen.ready(supervisor.nodes, dashboard);
      if (!isFixed) void keyspace.prepare(places);
    }
    await stop.first;
    screen.note('stopping all nodes (press Ctrl-C again to kill them)');
  } finally {
    ending.abort();
    relay.close();
    await supervisor.close();
    await setup.remember(supervisor.places);
  }
  return stop.isInterrupted() ? exitCodes.interrupted.code : exitCodes.ok.code;
}

/** Handles a request from another terminal. */
async function execute(demo: RunningDemo | undefined, { command, node }: ControlRequest): Promise<ControlDone> {
  if (command === 'info') return { ok: true, message: `process ${process.pid}` };
  if (demo === undefined)
    throw new CommandError('failed', 'the demo is still starting; try again in a moment', { code: 'STARTING' });
  const { supervisor } = demo;
  if (command === 'add') {
    if (demo.isAdding)
      throw new CommandError('failed', 'another node is being added; wait until it has joined', { code: 'STARTING' });
    demo.isAdding = true;
    return add(demo).finally(() => (demo.isAdding = false));
  }
  if (node === undefined && command === 'start') return startAll(supervisor);
  if (node === undefined) throw new CommandError('usage', 'NODE is missing: add the number of a node, or "leader"');
  const id = node === 'leader' ? await supervisor.requireLeader() : node;
  switch (command) {
    case 'start':
      return start(supervisor, id);
    case 'stop':
      await supervisor.stopNode(id);
      return { ok: true, node: id, message: `node ${id} stopped` };
    case 'kill':
      await supervisor.killNode(id);
      return { ok: true, node: id, message: `node ${id} was killed` };
  }
}

async function start(supervisor: Supervisor, id: number): Promise<ControlDone & { readonly node: number }> {
  const now = await supervisor.startNode(id);
  const news = now === id ? '' : `; node ${id} was no longer a member, so it joined with this new id`;
  return { ok: true, node: now, message: `node ${now} started${news}` };
}

/** At the same time, because a node may need the others to start. */
async function startAll(supervisor: Supervisor): Promise<ControlDone> {
  const started = await Promise.all(supervisor.down.map((id) => start(supervisor, id)));
  const message = started.map((each) => each.message).join('\n') || 'all nodes are running';
  return { ok: true, nodes: started.map(({ node }) => node), message };
}

async function add({ setup, supervisor, onAdded }: RunningDemo): Promise<ControlDone> {
  const place = setup.nextPlace();
  await requireFreePorts([place], 0);
  const id = await supervisor.addNode(place);
  await setup.added({ ...place, nodeId: id });
  onAdded({ ...place, nodeId: id });
  return { ok: true, node: id, message: `node ${id} joined, at ${place.url}` };
}

interface DemoStop {
  readonly first: Promise<void>;
  readonly second: Promise<void>;
  isInterrupted(): boolean;
  close(): void;
}

function listenForSignals({ control, env }: Terminal): DemoStop {
  const first = Promise.withResolvers<void>();
  const second = Promise.withResolvers<void>();
  let firstMs: number | undefined;
  let isInterrupted = false;
  const onSignal = (): void => {
    const nowMs = performance.now();
    firstMs ??= nowMs;
    first.resolve();
    if (nowMs - firstMs < ECHO_MS) return;
    isInterrupted = true;
    second.resolve();
  };
  const ends = [control.onSignal(onSignal), onEndOfNpm(env, () => first.resolve())];
  const close = (): void => ends.forEach((end) => end());
  return { first: first.promise, second: second.promise, isInterrupted: () => isInterrupted, close };
}

/**
 * Calls `run` when npm exits. `npx` and `npm start` run the demo in a shell, and a SIGTERM to npm ends that shell
 * without reaching the demo. Stops checking after a SIGHUP: the terminal was closed, and a demo under `nohup` must keep
 * running.
 */
function onEndOfNpm(env: Terminal['env'], run: () => void): () => void {
  if (env['npm_lifecycle_event'] !== 'npx' && env['npm_package_name'] !== 'kvorum') return () => undefined;
  const parent = process.ppid;
  const timer = setInterval(() => {
    if (process.ppid !== parent) run();
  }, PARENT_CHECK_MS);
  const end = (): void => clearInterval(timer);
  process.once('SIGHUP', end);
  return () => {
    end();
    process.off('SIGHUP', end);
  };
}
