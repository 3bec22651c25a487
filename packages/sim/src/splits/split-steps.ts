/** Tells when a node reaches a step of a split, so that faults and calls can come exactly then. */
import type { Failpoint } from '@kvorum/server/internal/env/failpoints.js';
import { logEvents } from '@kvorum/server/internal/shard/log-events.js';
import type { Replica } from '@kvorum/server/internal/shard/replica.js';
import type { LoggedEvent, Machine } from '../machine/machine.js';
import type { EventQueue } from '../world/event-queue.js';

const ofCopy = [
  ...(['replicaBeforeFill', 'snapshotBeforeCommit', 'snapshotAfterCommit'] as const),
  ...(['replicaBeforeRecord', 'replicaAfterRecord'] as const),
];
const ofEnd = ['replicaBeforeTombstone', 'replicaAfterTombstone'] as const;

/** Each split reaches all of them. */
export const splitSteps = [
  'start',
  'seal proposed',
  'seal applied',
  'last commit',
  'founded',
  ...ofCopy,
  ...ofEnd,
] as const;
export type SplitStep = (typeof splitSteps)[number];

export interface Reached {
  readonly step: SplitStep;
  readonly machine: Machine;
  readonly parent: number;
}

export class SplitSteps {
  /** By process: the children of each parent that it copies, and the parent that it deletes. */
  readonly #copies = new Map<string, Map<number, readonly number[]>>();
  readonly #deletions = new Map<string, number>();
  readonly #listeners = new Set<(reached: Reached) => void>();
  readonly #queue: EventQueue;

  constructor(queue: EventQueue) {
    this.#queue = queue;
  }

  /** Returns a function that ends it. */
  listen(listener: (reached: Reached) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Undefined unless the node is making this child. */
  parentOf(machine: Machine, child: number): number | undefined {
    return [...this.#copiesOf(machine)].find(([, children]) => children.includes(child))?.[0];
  }

  logged(machine: Machine, { event, shard: parent, text }: LoggedEvent): void {
    if (event === logEvents.splitStarted) {
      const children = /"children":"(.*?)"/.exec(text)?.[1]?.split(',').map(Number) ?? [];
      this.#copies.set(processOf(machine), this.#copiesOf(machine).set(parent, children));
      this.#tellSoon({ step: 'start', machine, parent });
    }
    if (event === logEvents.splitDone || event === logEvents.splitCancelled) this.#copiesOf(machine).delete(parent);
    if (event === logEvents.splitDone) this.#tellSoon({ step: 'founded', machine, parent });
  }

  added(machine: Machine, replica: Replica): void {
    const parent = replica.shard;
    const split = replica.split.bind(replica);
    replica.split = (children) => {
      split(children);
      this.#tellSoon({ step: 'seal proposed', machine, parent });
    };
    const unsubscribe = replica.state.onChange(() => {
      if (replica.machine?.children === undefined) return;
      unsubscribe();
      this.#tellSoon({ step: 'seal applied', machine, parent });
    });
  }

  removed(machine: Machine, { shard, machine: state }: Replica): void {
    if (state?.children === undefined) this.#deletions.delete(processOf(machine));
    else this.#deletions.set(processOf(machine), shard);
  }

  hit(machine: Machine, name: Failpoint): void {
    const step = splitSteps.find((one) => one === name);
    if (step === undefined) return;
    const [copied] = this.#copiesOf(machine).keys();
    const parent = ofEnd.some((one) => one === step) ? this.#deletions.get(processOf(machine)) : copied;
    if (parent === undefined) return;
    const isLast = step === 'snapshotAfterCommit' && machine.shards?.shard(parent)?.machine?.isSealed === true;
    this.#tell({ step: isLast ? 'last commit' : step, machine, parent });
  }

  #copiesOf(machine: Machine): Map<number, readonly number[]> {
    return this.#copies.get(processOf(machine)) ?? new Map<number, readonly number[]>();
  }

  /** Only at a failpoint may a process end within its turn. */
  #tellSoon(reached: Reached): void {
    this.#queue.after(0, () => this.#tell(reached));
  }

  #tell(reached: Reached): void {
    for (const listener of this.#listeners) listener(reached);
  }
}

function processOf({ name, starts }: Machine): string {
  return `${name} ${starts}`;
}
