/**
 * A separate network for the nodes: each is in its own network namespace, and all are on one bridge in the namespace of
 * this process. The namespaces have no names, so the kernel removes them when their last process ends, for whatever
 * reason. The machine's own network never changes.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { run } from '../../../scripts/lib/run.mjs';

const SUBNET = '10.77.0';
/** The address of the process that opened the network; all places can reach it. */
export const NETWORK_HOST = `${SUBNET}.1`;
export const NETWORK_RANGE = `${SUBNET}.0/24`;
export const BRIDGE = 'bridge0';
/** Without one of its own, a bridge changes its hardware address when links come and go. */
const BRIDGE_ADDRESS = '02:00:00:00:00:01';
/** The last number of the first node's address. */
const FIRST_HOST = 11;

const RESOLVER = fileURLToPath(new URL('resolv.conf', import.meta.url));
const WITH_RESOLVER = ['sh', '-c', 'mount --bind "$0" /etc/resolv.conf && exec "$@"', RESOLVER];
/** Arguments of `unshare` before a command: it gets its own network, whose name server is at {@link NETWORK_HOST}. */
export const OWN_NETWORK = ['--net', '--mount', '--', ...WITH_RESOLVER];

const TOOLS = [
  { command: 'unshare', args: [...OWN_NETWORK, 'true'], pack: 'util-linux' },
  { command: 'ip', args: ['-V'], pack: 'iproute2' },
  { command: 'nft', args: ['--version'], pack: 'nftables' },
];
/** The nftables table and chain for partitions. They may already exist. */
const CUTS = 'add table inet cuts; add chain inet cuts input { type filter hook input priority 0; }';

/** Why such a network is impossible here; undefined if it is possible. */
export async function networkProblem() {
  if (process.platform !== 'linux') return 'needs Linux';
  if (process.getuid() !== 0) return 'needs root';
  for (const { command, args, pack } of TOOLS) {
    const { code } = await run(command, args);
    if (code === 127) return needsTool({ command, pack });
    if (code !== 0) return `${command} ${args.join(' ')} fails here`;
  }
  return undefined;
}

/** Whether installing a program would solve this result of {@link networkProblem}. */
export function isMissingProgram(problem) {
  return TOOLS.some((tool) => problem === needsTool(tool));
}

function needsTool({ command, pack }) {
  return `needs ${command} (Debian: ${pack})`;
}

/** The bytes that have passed between {@link NETWORK_HOST} and all places. */
export async function hostBytes() {
  const [{ stats64 }] = JSON.parse(await must('ip', ['-json', '-statistics', 'link', 'show', BRIDGE]));
  return stats64.rx.bytes + stats64.tx.bytes;
}

export class Network {
  #places = [];

  /** Only for a process that is alone in its network namespace. */
  static async open() {
    await must('ip', ['link', 'set', 'lo', 'up']);
    await must('ip', ['link', 'add', BRIDGE, 'address', BRIDGE_ADDRESS, 'type', 'bridge']);
    await must('ip', ['address', 'add', `${NETWORK_HOST}/24`, 'dev', BRIDGE]);
    await must('ip', ['link', 'set', BRIDGE, 'up']);
    return new Network();
  }

  /** A namespace with the next address, or the given one. */
  async addPlace({ host = `${SUBNET}.${this.#places.length + FIRST_HOST}` } = {}) {
    const link = `node${this.#places.length + FIRST_HOST}`;
    // Keeps the namespace open, and ends when its input closes: with this process at the latest.
    const holder = spawn('unshare', ['--net', 'sh', '-c', 'echo; exec cat'], { stdio: ['pipe', 'pipe', 'inherit'] });
    const place = new Namespace(host, link, holder);
    this.#places.push(place);
    await Promise.race([once(holder.stdout, 'data'), once(holder, 'exit')]);
    const peer = ['name', 'eth0', 'netns', String(holder.pid)];
    await must('ip', ['link', 'add', link, 'type', 'veth', 'peer', ...peer]);
    await must('ip', ['link', 'set', link, 'master', BRIDGE, 'up']);
    await place.run('ip', ['link', 'set', 'lo', 'up']);
    await place.run('ip', ['address', 'add', `${host}/24`, 'dev', 'eth0']);
    await place.run('ip', ['link', 'set', 'eth0', 'up']);
    return place;
  }

  /** Ends the processes that keep the namespaces open; namespaces without a process disappear. */
  async close() {
    await Promise.all(this.#places.splice(0).map((place) => place.close()));
  }
}

/** The place of one node: its address, its link to the bridge, and how to start a program there. */
class Namespace {
  #holder;
  #exited;

  constructor(host, link, holder) {
    this.host = host;
    this.link = link;
    this.#holder = holder;
    this.#exited = once(holder, 'exit');
    /** As `ip link set … netns` takes it. */
    this.namespace = String(holder.pid);
    this.prefix = ['nsenter', `--net=/proc/${holder.pid}/ns/net`, '--'];
  }

  /** Runs a program here, and resolves with its output; rejects if it fails. */
  run(command, args) {
    const [program, ...rest] = [...this.prefix, command, ...args];
    return must(program, rest);
  }

  /** Drops all packets from these places to this one. The other direction stays open. */
  async dropFrom(places) {
    const rules = places.map(({ host }) => `add rule inet cuts input ip saddr ${host} drop`);
    await this.run('nft', [[CUTS, ...rules].join('; ')]);
  }

  /** Removes the partition. */
  heal() {
    return this.run('nft', [`${CUTS}; flush chain inet cuts input`]);
  }

  /** Frees the address: nothing answers there once this place's programs have ended. */
  async close() {
    this.#holder.stdin.end();
    await this.#exited;
  }
}

async function must(command, args) {
  const { code, output } = await run(command, args);
  if (code !== 0) throw new Error(`${command} ${args.join(' ')}: ${output.trim() || `exit code ${code}`}`);
  return output;
}
