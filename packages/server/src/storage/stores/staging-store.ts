/** A store that is filled beside the current one, then activated or dropped. */
import { type RevisionStore, StoreError } from '../revision-store.js';
import type { StoreInstall } from './shard-stores.js';

/** A running install. It ensures the order of its steps: start, then activate or abort. */
export class StagingStore implements StoreInstall {
  readonly #create: () => Promise<RevisionStore>;
  readonly #activate: (store: RevisionStore) => Promise<void>;
  readonly #drop: (store: RevisionStore | undefined) => Promise<void>;
  #creating: Promise<RevisionStore> | undefined;
  #store: RevisionStore | undefined;
  #ending: Promise<void> | undefined;

  constructor(
    create: () => Promise<RevisionStore>,
    activate: (store: RevisionStore) => Promise<void>,
    drop: (store: RevisionStore | undefined) => Promise<void>,
  ) {
    this.#create = create;
    this.#activate = activate;
    this.#drop = drop;
  }

  get store(): RevisionStore {
    if (this.#store === undefined || this.#ending !== undefined)
      throw new StoreError('STORE_CLOSED', 'the snapshot is no longer being installed');
    return this.#store;
  }

  async start(): Promise<void> {
    this.#creating = this.#create();
    this.#store = await this.#creating;
  }

  activate(): Promise<void> {
    const activated = this.#activate(this.store);
    // The caller of `activate` gets any failure; a later abort has nothing left to drop.
    this.#ending = activated.catch(() => undefined);
    return activated;
  }

  /** Waits for a running creation or activation. */
  async abort(): Promise<void> {
    this.#ending ??= this.#abort();
    await this.#ending;
  }

  async #abort(): Promise<void> {
    // The caller of the creation has got its failure already.
    const store = await this.#creating?.catch(() => undefined);
    await this.#drop(store);
  }
}
