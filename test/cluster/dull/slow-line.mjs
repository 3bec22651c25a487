/**
 * A slow line between the network's bridge and a second one. It delays and drops packets, so TCP behaves as on a real
 * line. The kernel limits the rate, and `wirefilter` adds the delay, because not every kernel has netem.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { mustRun, run } from '../../../scripts/lib/run.mjs';
import { until } from '../../lib/until.mjs';
import { BRIDGE, NETWORK_RANGE } from '../lib/network.mjs';

/** Of each direction. Packets that would wait longer than the `latency` are dropped. */
const RATE = 'rate 4mbit burst 16k latency 200ms';
const DELAY_MS = 100;
const FAR_BRIDGE = 'bridge1';
/** The two ends of the line, each with its bridge. */
const TAPS = { near: BRIDGE, far: FAR_BRIDGE };
const START_MS = 10_000;

/** Why there can be no such line here; undefined if there can. */
export async function slowLineProblem() {
  const { code } = await run('sh', ['-c', 'command -v vde_switch && command -v wirefilter']);
  return code === 0 ? undefined : 'needs vde_switch and wirefilter (Debian: vde-switch, vde-wirefilter)';
}

export class SlowLine {
  #programs = [];

  /** Call it before the `places` have connections. Nothing is behind the line yet. */
  async open(folder, places) {
    // Linux's usual algorithm, which fills the line's queue, whatever this machine's default is.
    const cubic = (device) => ['route', 'change', NETWORK_RANGE, 'dev', device, 'congctl', 'cubic'];
    await mustRun('ip', cubic(BRIDGE));
    for (const place of places) await place.run('ip', cubic('eth0'));
    await type(`ip link add ${FAR_BRIDGE} up type bridge`);
    for (const [tap, bridge] of Object.entries(TAPS)) {
      await type(`ip tuntap add ${tap} mode tap`);
      await type(`ip link set ${tap} master ${bridge} up`);
      await type(`tc qdisc add dev ${tap} root tbf ${RATE}`);
    }
    const hub = join(folder, 'hub');
    this.#start('vde_switch', ['--hub', '--tap', 'near', '--sock', hub]);
    assert.ok(await until(START_MS, () => existsSync(join(hub, 'ctl')) || undefined), 'vde_switch starts');
    this.#start('wirefilter', ['-v', `${hub}:tap://far`, '-d', String(DELAY_MS)]);
  }

  /** During `work`, the line is between these places and everything else. Their connections stay. */
  async before(places, work) {
    await move(places, FAR_BRIDGE);
    return work().finally(() => move(places, BRIDGE));
  }

  /** All that the line has carried from these ends, with the headers of the packets. */
  async bytes(ends = Object.keys(TAPS)) {
    const queues = JSON.parse(await type('tc -json -statistics qdisc show'));
    return queues.reduce((sum, { dev, bytes }) => sum + (ends.includes(dev) ? bytes : 0), 0);
  }

  async close() {
    for (const { child } of this.#programs) child.kill('SIGKILL');
    await Promise.all(this.#programs.map(({ exited }) => exited));
    for (const device of [...Object.keys(TAPS), FAR_BRIDGE]) await run('ip', ['link', 'delete', device]);
  }

  /** Both programs end when their input closes: with this process at the latest. */
  #start(command, args) {
    const child = spawn(command, args, { stdio: ['pipe', 'ignore', 'ignore'] });
    this.#programs.push({ child, exited: once(child, 'exit') });
  }
}

/** The bridges must also forget which places were beyond the line. */
function move(places, bridge) {
  const moves = places.map(({ link }) => `ip link set ${link} master ${bridge}`);
  const flushes = Object.keys(TAPS).map((tap) => `ip link set ${tap} type bridge_slave fdb_flush`);
  return mustRun('sh', ['-c', [...moves, ...flushes].join(' && ')]);
}

function type(line) {
  const [command, ...args] = line.split(' ');
  return mustRun(command, args);
}
