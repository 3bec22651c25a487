/**
 * Finds peers while DNS is down or slow. Every connection to a name starts a lookup, and its answer wins. If it fails
 * or is late, the peer's last good addresses are tried: those of the latest answer, then the other end of its latest
 * connection. They are only in memory.
 *
 * Another process may have such an address by now, and calls have no handshake. So an address is used only after the
 * peer has answered there with its incarnation. A refusal at an old address thus never counts as the peer's end.
 */
import type { Env } from '../env/env.js';
import type { Address } from '../env/network.js';
import { formatAddress } from '../options/address.js';

/** Well below the second after which a node counts as silent, in milliseconds. */
const SLOW_LOOKUP_MS = 250;
const CHECK_AGAIN_MS = 500;
/** Further addresses of a name are not remembered. */
const ADDRESSES_MAX = 4;

interface NamedPeer {
  readonly id: number;
  readonly address: Address | undefined;
  readonly connection: object | undefined;
  /** The IP address at the other end of its latest connection. That may be a proxy's. */
  readonly lastHost: string | undefined;
}

export interface PeerNamesDeps extends Pick<Env, 'clock' | 'log'> {
  /** None once the node stops. */
  peers(): Iterable<NamedPeer>;
  /** Whether this very node answers at the address, within a short time. */
  answersAt(nodeId: number, address: string): Promise<boolean>;
}

type LookupState = 'running' | 'answered' | 'failed';

interface Known {
  readonly name: string;
  answer: readonly string[];
  /** Shared while it runs. A success holds as long as the peer keeps this connection, and DNS says nothing new. */
  check?: { readonly host: Promise<string | undefined>; readonly connection: object | undefined } | undefined;
  isLogged?: boolean;
}

/** One per transport. */
export class PeerNames {
  readonly #deps: PeerNamesDeps;
  readonly #known = new WeakMap<NamedPeer, Known>();

  constructor(deps: PeerNamesDeps) {
    this.#deps = deps;
  }

  /** The IP addresses to connect to. Fails as `lookup` does, unless the peer is found without it. */
  async choose(address: Address, lookup: Promise<readonly string[]>): Promise<readonly string[]> {
    const name = formatAddress(address);
    const peer = this.#peerAt(address);
    if (peer === undefined) return lookup;
    const before = this.#known.get(peer);
    const known: Known = before?.name === name ? before : { name, answer: [] };
    this.#known.set(peer, known);
    const fresh = lookup.then(
      (answer) => remember(known, answer),
      (): LookupState => 'failed',
    );
    let state = await this.#within(SLOW_LOOKUP_MS, fresh);
    if (state === 'answered') known.isLogged = false;
    let host: string | undefined;
    while (state !== 'answered' && this.#peerAt(address) === peer) {
      const check = this.#check(peer, known, address.port);
      host = await Promise.race([fresh.then((end) => (end === 'failed' ? check : undefined)), check]);
      if (host !== undefined) break;
      // The peer may come back long before a lookup that hangs ends.
      state = await this.#within(CHECK_AGAIN_MS, fresh);
      if (state === 'failed') break;
    }
    if (host === undefined) return lookup;
    if (!known.isLogged) {
      const message =
        'the DNS lookup of another node fails or is slow, so its last address is used; check the name servers';
      this.#deps.log.warn(message, { peer: peer.id, peerAddress: name, address: host });
    }
    known.isLogged = true;
    return [host];
  }

  /** A lost node and its replacement can have the same name. The replacement has the higher id. */
  #peerAt({ host, port }: Address): NamedPeer | undefined {
    const named = [...this.#deps.peers()].filter(({ address }) => address?.host === host && address.port === port);
    return named.sort((a, b) => b.id - a.id)[0];
  }

  #within(ms: number, fresh: Promise<LookupState>): Promise<LookupState> {
    return new Promise((resolve) => {
      const timer = this.#deps.clock.setTimer(ms, () => resolve('running'));
      void fresh.then((state) => {
        timer.cancel();
        resolve(state);
      });
    });
  }

  async #check({ id, connection, lastHost }: NamedPeer, known: Known, port: number): Promise<string | undefined> {
    if (known.check !== undefined && known.check.connection === connection) return known.check.host;
    const hosts = new Set(known.answer.concat(lastHost ?? []));
    const check = { connection, host: this.#firstAnswering(id, [...hosts], port) };
    known.check = check;
    const host = await check.host;
    if (known.check === check && (host === undefined || connection === undefined)) known.check = undefined;
    return host;
  }

  /** Asks all at once, and prefers the earlier ones. */
  async #firstAnswering(nodeId: number, hosts: readonly string[], port: number): Promise<string | undefined> {
    const answers = hosts.map((host) => this.#deps.answersAt(nodeId, formatAddress({ host, port })));
    for (const [at, answer] of answers.entries()) if (await answer) return hosts[at];
    return undefined;
  }
}

function remember(known: Known, answer: readonly string[]): LookupState {
  const kept = answer.slice(0, ADDRESSES_MAX);
  if (kept.join() !== known.answer.join()) known.check = undefined;
  known.answer = kept;
  return 'answered';
}
