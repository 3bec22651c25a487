/** Finds out before an import whether the user may write all its keys, with a few requests for any number of keys. */
import type { Client } from '@kvorum/client';
import { keyAfter, prefixEnd } from '@kvorum/protocol';
import { bytesOfField } from '../bytes-text.js';
import type { ConnectionFlags } from '../client/connection.js';
import { askRights, seenRole } from '../client/rights.js';
import type { Terminal } from '../terminal.js';

/** The keys at which the user's grants begin and end, sorted. */
export async function fetchBorders(terminal: Terminal, flags: ConnectionFlags): Promise<readonly Uint8Array[]> {
  const { shown } = await askRights(terminal, flags, { method: 'GET', path: ['me'] }, seenRole.pick({ grants: true }));
  return shown.grants.flatMap(bordersOf).sort((a, b) => Buffer.compare(a, b));
}

/** All keys between two borders have the same rights, so the cluster is asked about one of them. */
export class RightsCheck {
  readonly #borders: readonly Uint8Array[];
  /** By the number of borders up to the key. */
  readonly #samples = new Map<number, Buffer>();

  constructor(borders: readonly Uint8Array[]) {
    this.#borders = borders;
  }

  add(key: Buffer): void {
    let low = 0;
    for (let high = this.#borders.length; low < high;) {
      const middle = (low + high) >>> 1;
      if (key.compare(this.#borders[middle] ?? key) < 0) high = middle;
      else low = middle + 1;
    }
    if (!this.#samples.has(low)) this.#samples.set(low, key);
  }

  /** Throws if a right is missing. Rights are checked for both branches of a transaction, and this one never runs. */
  async refuse(client: Client, needsRead: boolean): Promise<void> {
    for (const key of this.#samples.values()) {
      const unused = client.txn().else().set(key, '');
      await (needsRead ? unused.get(key) : unused).commit();
    }
  }
}

function bordersOf(grant: Readonly<Record<string, string>>): Uint8Array[] {
  const [key, prefix, from, to] = ['key', 'prefix', 'from', 'to'].map((name) => {
    const [text, base64] = [grant[name], grant[`${name}Base64`]];
    return (text ?? base64) === undefined ? undefined : bytesOfField(text, base64);
  });
  return [key, key && keyAfter(key), prefix, prefix && prefixEnd(prefix), from, to].filter((at) => at !== undefined);
}
