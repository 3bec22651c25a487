/**
 * What the `Queue` objects of a client share, so that `kv.queue(name)` is cheap, and so that their calls share requests
 * and keep their order. A program may make a new `Queue`, and a new view, for each request.
 */
import type { RecipeDeps } from '../recipe.js';
import { Adder } from './adding/adder.js';
import { GroupRepair } from './groups/group-repair.js';
import { Taker } from './taking/taker.js';
import { TxnAdder } from './adding/txn-adder.js';

/** The parts that all views of the same keys share. */
interface Shared {
  readonly adder: Adder;
  readonly txnAdder: TxnAdder;
  readonly repair: GroupRepair;
}

export interface Parts extends Shared {
  /** Each view has a taker for each timeout. */
  readonly taker: Taker;
}

/** For how many queues a client remembers its parts. */
const REMEMBERED_MAX = 256;

/** The values of each owner, with the most recently used queue last. Forgetting a queue only costs speed. */
type Remembered<Value> = WeakMap<object, Map<string, Value>>;
const partsOfKvs: Remembered<Parts> = new WeakMap();
const sharedOfClients: Remembered<Shared> = new WeakMap();
/** An adder knows the order of the open calls, so it is used again for as long as a call or a `Queue` refers to it. */
const addersOfClients: Remembered<WeakRef<Adder>> = new WeakMap();
const collected = new FinalizationRegistry<() => void>((forget) => forget());

export function partsOf(deps: RecipeDeps, name: string, timeoutMs: number): Parts {
  return recall(partsOfKvs, deps, `${name}/${timeoutMs}`, () => {
    const key = `${deps.prefix.prefix('').join()}/${name}`;
    const shared = recall(sharedOfClients, deps.owner, key, () => {
      const lasting = deps.view?.lasting() ?? deps;
      const [txnAdder, repair] = [new TxnAdder(lasting, name), new GroupRepair(lasting, name)];
      return { adder: adderOf(lasting, name, key), txnAdder, repair };
    });
    return { ...shared, taker: new Taker(deps, name, timeoutMs, shared.repair) };
  });
}

function adderOf(deps: RecipeDeps, name: string, key: string): Adder {
  const adders = mapOf(addersOfClients, deps.owner);
  const known = adders.get(key)?.deref();
  if (known !== undefined) return known;
  const adder = new Adder(deps, name);
  adders.set(key, new WeakRef(adder));
  collected.register(adder, forgetting(adders, key));
  return adder;
}

/** The callback is made in a function of its own, so that its closure keeps no client alive. */
function forgetting(adders: Map<string, WeakRef<Adder>>, key: string): () => void {
  return () => void (adders.get(key)?.deref() ?? adders.delete(key));
}

function recall<Value>(remembered: Remembered<Value>, owner: object, key: string, create: () => Value): Value {
  const queues = mapOf(remembered, owner);
  const value = queues.get(key) ?? create();
  queues.delete(key);
  queues.set(key, value);
  const [oldest = key] = queues.keys();
  if (queues.size > REMEMBERED_MAX) queues.delete(oldest);
  return value;
}

function mapOf<Value>(remembered: Remembered<Value>, owner: object): Map<string, Value> {
  return remembered.getOrInsertComputed(owner, () => new Map());
}
