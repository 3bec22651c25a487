/** Leader election among programs. */
import { checkOptions } from '../base/call-options-check.js';
import type { KeyValue } from '../base/key-value.js';
import { Claim, claim, type ClaimOptions, claimsPrefix, inLine } from './claim.js';
import { liveKeys } from './live-keys.js';
import type { RecipeDeps } from './recipe.js';

export type ElectOptions = ClaimOptions;

/** Held by the program that is the leader. */
export class Leadership extends Claim {
  /** Steps down, so that the next candidate becomes the leader. Succeeds even if the leadership was already lost. */
  resign(): Promise<void> {
    return this.end();
  }
}

/** The leader of an election. */
export interface Leader {
  /** The text that the leader passed to `elect`. */
  readonly value: string;
  readonly token: number;
}

const observeNames: ReadonlySet<string> = new Set(['signal']);

export async function elect(deps: RecipeDeps, name: string, value: string, options: ElectOptions): Promise<Leadership> {
  const wanted = { kind: 'election', name, value } as const;
  const { own, lease } = await claim(deps, wanted, options);
  return new Leadership(wanted, own, lease, deps.prefix);
}

/** Yields the current leader, then every change. Yields undefined when there is no leader. */
export async function* leaders(
  deps: RecipeDeps,
  name: string,
  options: { readonly signal?: AbortSignal | undefined },
): AsyncGenerator<Leader | undefined, undefined, undefined> {
  checkOptions(options, observeNames);
  const prefix = claimsPrefix({ kind: 'election', name });
  let last: KeyValue | undefined;
  let hasReported = false;
  for await (const { rows } of liveKeys(deps, prefix, options.signal)) {
    const [first] = inLine(rows.values(), prefix);
    if (hasReported && first?.createRevision === last?.createRevision && first?.keyText() === last?.keyText()) continue;
    [last, hasReported] = [first, true];
    yield first && { value: first.text(), token: first.createRevision };
  }
  return undefined;
}
