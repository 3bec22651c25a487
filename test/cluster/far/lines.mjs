/**
 * A line of its own for each pair of hosts, with a delay and a limited rate. Its routes take the place of those through
 * the bridge. As in `dull/slow-line.mjs`, the kernel limits the rate, and `wirefilter` adds the delay.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { mustRun, run } from '../../../scripts/lib/run.mjs';
import { requireSoon } from '../../lib/until.mjs';
import { NETWORK_HOST } from '../lib/network.mjs';

const START = { timeoutMs: 20_000 };
/** Both ends of a line have it, so no packet waits for ARP. */
const HARDWARE_ADDRESS = '02:00:00:00:00:02';
/** The place of this process, and so of all clients. */
const here = { host: NETWORK_HOST, namespace: String(process.pid), run: mustRun };

export class Lines {
  #folder;
  #programs = [];

  constructor(folder) {
    this.#folder = folder;
  }

  /**
   * Call it before the `places` have connections. `lineOf(a, b)` returns `{ roundTripMs, mbit }` for two hosts, with
   * a < b: 0 is this process, and the places count from 1. Without `mbit`, the rate has no limit.
   */
  async connect(places, lineOf) {
    const hosts = [here, ...places];
    const pairs = hosts.flatMap((_, b) => hosts.slice(0, b).map((__, a) => [a, b]));
    await Promise.all(pairs.map(([a, b]) => this.#open(hosts[a], hosts[b], lineOf(a, b))));
  }

  /** The devices and their routes end with the programs. */
  async [Symbol.asyncDispose]() {
    for (const { child } of this.#programs) child.kill('SIGKILL');
    await Promise.all(this.#programs.map(({ exited }) => exited));
  }

  async #open(a, b, { roundTripMs, mbit }) {
    const hub = mkdtempSync(join(this.#folder, 'line-'));
    this.#start('vde_switch', ['--hub', '--tap', deviceOf(a, b), '--sock', hub]);
    await requireSoon(() => existsSync(join(hub, 'ctl')), 'vde_switch', START);
    this.#start('wirefilter', ['-v', `${hub}:tap://${deviceOf(b, a)}`, '-d', String(roundTripMs / 2)]);
    await Promise.all([setUpEnd(a, b, mbit), setUpEnd(b, a, mbit)]);
  }

  /** Both programs end when their input closes: with this process at the latest. */
  #start(command, args) {
    const child = spawn(command, args, { stdio: ['pipe', 'ignore', 'ignore'] });
    this.#programs.push({ child, exited: once(child, 'exit') });
  }
}

/** The quickest of a few connections to a node's client port. `wirefilter` rounds its delays up. */
export async function roundTripTo({ host, ports }) {
  const times = [];
  while (times.length < 5) {
    const sinceMs = performance.now();
    const socket = connect(ports.client, host);
    await once(socket, 'connect');
    times.push(performance.now() - sinceMs);
    socket.destroy();
  }
  return Math.min(...times);
}

async function setUpEnd(from, to, mbit) {
  const device = deviceOf(from, to);
  const move = async () => (await run('ip', ['link', 'set', device, 'netns', from.namespace])).code === 0;
  await requireSoon(move, `the device ${device}`, START);
  const commands = [
    `ip link set ${device} address ${HARDWARE_ADDRESS} arp off up`,
    // Linux's usual algorithm, which fills the line's queue, whatever this machine's default is.
    `ip route add ${to.host} dev ${device} src ${from.host} congctl cubic`,
    ...(mbit === undefined ? [] : [`tc qdisc add dev ${device} root tbf rate ${mbit}mbit burst 16k latency 100ms`]),
  ];
  await from.run('sh', ['-c', commands.join(' && ')]);
}

function deviceOf(from, to) {
  return `line${from.host.split('.').at(-1)}to${to.host.split('.').at(-1)}`;
}
